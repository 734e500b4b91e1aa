//! `confirm-id`: the operator confirms that the book maps a freed id to its new holder, or to nobody.

use super::account::IdState;
use super::cursor::Cursor;
use super::database::Connection;
use super::store::Batch;
use crate::call::UNKNOWN_PERSON;
use crate::error::{BridgeError, Exit, Result};
use crate::settings::{DatabaseSettings, Settings};
use program::tr;
use proto::text;

/// Lets the calls with a freed id be made. The service finds those that wait in its next round.
pub async fn confirm_id(settings: &Settings, server: &DatabaseSettings, person: &str) -> Result<String> {
    let not_freed = || {
        BridgeError::new(Exit::WrongState, text!("the bridge has read of no such freed id"))
            .next("SELECT person FROM gongji_accounts WHERE id_state = 'freed'")
    };
    let person = person.trim().to_ascii_lowercase();
    if person.len() != UNKNOWN_PERSON.len() || !person.is_ascii() {
        return Err(not_freed());
    }

    let mut database = Connection::open(server).await?;
    let province = settings.province.to_string();
    Cursor::read(&mut database, &province).await?;
    let cursor = Cursor::lock(&mut database, &province).await?;
    let mut batch = Batch::load(&mut database, &[], &[&person]).await?;
    let account = batch.plan.account(&person);
    if account.id_state == IdState::Usual {
        return Err(not_freed());
    }
    account.id_state = IdState::Confirmed;
    batch.save(&mut database).await?;
    cursor.commit(&mut database).await?;
    Ok(tr!("confirmed: the bridge calls the book with this id again"))
}
