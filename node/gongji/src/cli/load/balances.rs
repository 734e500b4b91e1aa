//! A row of balances: a credit whose reference follows from the person.

use super::agency::{Agency, each, explained};
use super::row::{LoadRow, Verdict};
use crate::book::BookRows;
use crate::book::cells::PERSON;
use crate::cli_error::{CliError, Exit};
use crate::provinces::areas;
use crate::yuan;
use client::v1::transaction::Call;
use client::{Reason, v1};
use uuid::Uuid;

pub struct BalanceRow {
    person: Uuid,
    fen: i64,
}

impl LoadRow for BalanceRow {
    const NAME: &str = "balances";
    const TABLES: &[&[&str]] =
        &[&["certno", "balance"], &["person", "balance"], &["certno", "amount"], &["person", "amount"]];
    const AMOUNTS: &[&str] = &["balance", "amount"];
    const IN_FLIGHT: usize = 4;

    fn read(rows: &BookRows) -> Result<BalanceRow, String> {
        let column = rows.first_of(Self::AMOUNTS).expect("each table has one");
        Ok(BalanceRow { person: rows.person(PERSON)?, fen: rows.money(column)? })
    }

    fn key(&self) -> u128 {
        self.person.as_u128()
    }

    fn loaded_before(fen: i64) -> Verdict {
        if fen == 0 { Verdict::Zero } else { Verdict::There(String::new()) }
    }

    async fn prepare(agency: &mut Agency, rows: u64) -> Result<(), CliError> {
        if agency.is_outside {
            let what = tr!(
                "province {} keeps its accounts in its own book; nothing was sent",
                agency.scope.province()
            );
            return Err(CliError::new(Exit::Refused, what)
                .because(tr!("the ledger gets no balances from it, only the money that is frozen for quotas"))
                .next("gongji load bindings --help"));
        }
        agency.list_known(rows, |account| yuan::parse(&account.credited) != Some(0)).await
    }

    async fn load(agency: &Agency, rows: &[BalanceRow]) -> Result<Vec<Verdict>, CliError> {
        let looks = rows.iter().map(|row| row.known(agency, agency.may_know(row.person)));
        let mut verdicts = each(looks).await?;
        let open = rows.iter().enumerate().filter(|(place, _)| verdicts[*place].is_none());
        let mut booked = Vec::new();
        for (place, answer) in agency.submit(open.map(|(place, row)| (place, row.credit())).collect()).await?
        {
            verdicts[place] = Some(match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) if refused.reason == Reason::NotPermitted => Verdict::Rejected(tr!(
                    "the ledger has no such person in {}: load the persons first, with the same key",
                    agency.scope.0
                )),
                Err(refused) => {
                    booked.extend((refused.reason == Reason::ReferenceUsed).then_some(place));
                    Verdict::Rejected(explained(&refused))
                }
            });
        }
        let found = each(booked.iter().map(|place| rows[*place].known(agency, true))).await?;
        for (place, verdict) in booked.into_iter().zip(found).filter(|(_, verdict)| verdict.is_some()) {
            verdicts[place] = verdict;
        }
        Ok(verdicts.into_iter().map(|verdict| verdict.expect("it was answered")).collect())
    }
}

impl BalanceRow {
    /// The reference of the person's opening balance. It must never change.
    fn reference(&self) -> String {
        format!("opening/{}", self.person)
    }

    fn credit(&self) -> Call {
        Call::BookCredit(v1::BookCredit {
            person: self.person.to_string(),
            amount: yuan::text(self.fen.into()),
            kind: v1::CreditKind::OpeningBalance.into(),
            reference: self.reference(),
            period: None,
        })
    }

    /// The verdict, if the row must not be sent. `look` is true if the account may have had credits.
    async fn known(&self, agency: &Agency, look: bool) -> Result<Option<Verdict>, CliError> {
        let zero = (self.fen == 0).then_some(Verdict::Zero);
        let person = if look { agency.person(self.person).await? } else { None };
        let account = person.and_then(|person| person.account);
        let is_credited = |account: &v1::Account| yuan::parse(&account.credited) != Some(0);
        let Some(account) = account.filter(|account| agency.scope.has(&account.area) && is_credited(account))
        else {
            return Ok(zero);
        };
        let mut booking = agency.booking(&account.area, &self.reference()).await?;
        if booking.is_none() && agency.is_used(self.credit()).await? {
            // The person has moved within the province.
            let others = areas().map(|(area, _)| area).filter(|area| agency.scope.has(area));
            let reference = self.reference();
            booking =
                each(others.map(|area| agency.booking(area, &reference))).await?.into_iter().flatten().next();
        }
        Ok(match booking.filter(|booking| booking.person == self.person.to_string()) {
            Some(booking) if yuan::parse(&booking.amount) == Some(self.fen.into()) => {
                Some(Verdict::There(booking.person))
            }
            Some(booking) => Some(Verdict::Rejected(tr!(
                "the person has another opening balance in the ledger: {} yuan. Book the difference as a correction",
                booking.amount
            ))),
            None if zero.is_some() || agency.allow_credited => zero,
            // The balance may have come by a transfer, or as a credit without a reference.
            None => Some(Verdict::Rejected(tr!(
                "the account has had credits, perhaps this very balance. If not, load it with \
                 --allow-credited"
            ))),
        })
    }
}
