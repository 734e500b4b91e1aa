//! A row of balances: a credit whose reference follows from the person.

use super::agency::{Agency, describe_refusal, run_concurrently};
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
    const LAYOUTS: &[&[&str]] =
        &[&["certno", "balance"], &["person", "balance"], &["certno", "amount"], &["person", "amount"]];
    const AMOUNT_COLUMNS: &[&str] = &["balance", "amount"];
    const MAX_BATCHES_IN_FLIGHT: usize = 4;

    fn read(rows: &BookRows) -> Result<BalanceRow, String> {
        let column = rows.first_of(Self::AMOUNT_COLUMNS).expect("each table has one");
        Ok(BalanceRow { person: rows.person(PERSON)?, fen: rows.non_negative_fen(column)? })
    }

    fn key(&self) -> u128 {
        self.person.as_u128()
    }

    fn loaded_before(fen: i64) -> Verdict {
        if fen == 0 { Verdict::Zero } else { Verdict::AlreadyPresent(String::new()) }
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
        agency.load_known_persons(rows, |account| yuan::parse(&account.credited) != Some(0)).await
    }

    async fn load(agency: &Agency, rows: &[BalanceRow]) -> Result<Vec<Verdict>, CliError> {
        let lookups = rows.iter().map(|row| row.verdict_from_ledger(agency, agency.may_know(row.person)));
        let mut verdicts = run_concurrently(lookups).await?;
        let pending = rows.iter().enumerate().filter(|(index, _)| verdicts[*index].is_none());
        let mut already_booked = Vec::new();
        for (index, answer) in
            agency.submit(pending.map(|(index, row)| (index, row.credit())).collect()).await?
        {
            verdicts[index] = Some(match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) if refused.reason == Reason::NotPermitted => Verdict::Rejected(tr!(
                    "the ledger has no such person in {}: load the persons first, with the same key",
                    agency.scope.0
                )),
                Err(refused) => {
                    already_booked.extend((refused.reason == Reason::ReferenceUsed).then_some(index));
                    Verdict::Rejected(describe_refusal(&refused))
                }
            });
        }
        let found = run_concurrently(
            already_booked.iter().map(|index| rows[*index].verdict_from_ledger(agency, true)),
        )
        .await?;
        for (index, verdict) in already_booked.into_iter().zip(found).filter(|(_, verdict)| verdict.is_some())
        {
            verdicts[index] = verdict;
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
    async fn verdict_from_ledger(
        &self,
        agency: &Agency,
        may_have_credits: bool,
    ) -> Result<Option<Verdict>, CliError> {
        let zero = (self.fen == 0).then_some(Verdict::Zero);
        let person = if may_have_credits { agency.person(self.person).await? } else { None };
        let account = person.and_then(|person| person.account);
        let is_credited = |account: &v1::Account| yuan::parse(&account.credited) != Some(0);
        let Some(account) =
            account.filter(|account| agency.scope.contains(&account.area) && is_credited(account))
        else {
            return Ok(zero);
        };
        let mut booking = agency.booking(&account.area, &self.reference()).await?;
        if booking.is_none() && agency.is_reference_used(self.credit()).await? {
            // The person has moved within the province.
            let others = areas().map(|(area, _)| area).filter(|area| agency.scope.contains(area));
            let reference = self.reference();
            booking = run_concurrently(others.map(|area| agency.booking(area, &reference)))
                .await?
                .into_iter()
                .flatten()
                .next();
        }
        Ok(match booking.filter(|booking| booking.person == self.person.to_string()) {
            Some(booking) if yuan::parse(&booking.amount) == Some(self.fen.into()) => {
                Some(Verdict::AlreadyPresent(booking.person))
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
