//! Staff and items for tests.

use crate::draft;
use crate::item::Item;
use crate::staff::{Clerk, Role};
use client::RequestId;
use client::trust::Office;
use serde_json::json;
use std::time::{Duration, SystemTime};

/// A clerk at a counter in Suzhou.
pub fn clerk(login: &str) -> Clerk {
    let office = Office::Area(320_500);
    Clerk {
        login: login.into(),
        name: login.into(),
        office,
        roles: [Role::Counter].into(),
        common_name: login.into(),
    }
}

/// The draft of a death with its day, made some time ago.
pub fn death(maker: &Clerk, age: Duration) -> Item {
    let person = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
    let date = json!({"person": person, "day": "2026-10-03", "file": "YB-1"});
    let typed = json!({"transactions": [{"register_death": {"person": person}}, {"date_death": date}]});
    let item = draft::parse(maker, serde_json::from_value(typed).expect("a request")).expect("an item");
    let made_at = SystemTime::now() - age;
    Item { id: RequestId::at(made_at).uuid(), made_at, ..item }
}
