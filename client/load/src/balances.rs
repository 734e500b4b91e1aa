//! Books opening balances as credits, with a reference per person.

use crate::agency::{Agency, describe_refusal, run_concurrently};
use crate::kinds::{self, PERSON};
use crate::row::{LoadRow, ReadRow, Verdict};
use crate::table::{Rows, Table};
use client::v1::transaction::Call;
use client::{Reason, v1};
use program::{CliError, Exit};
use proto::provinces::areas;
use spreadsheet::Kind;
use spreadsheet::yuan;
use uuid::Uuid;

/// The opening balance of a person's account.
pub struct BalanceRow {
    person: Uuid,
    fen: i64,
}

impl ReadRow for BalanceRow {
    const KIND: &Kind<'_> = &kinds::BALANCES;

    fn read(rows: &Rows) -> Result<BalanceRow, String> {
        Ok(BalanceRow { person: rows.person(PERSON)?, fen: rows.non_negative_fen(rows.filled("balance")?)? })
    }
}

impl LoadRow for BalanceRow {
    const NAME: &str = "balances";
    const TABLE: v1::ExportTable = v1::ExportTable::Balances;
    const MAX_BATCHES_IN_FLIGHT: usize = 4;

    fn loaded_before(fen: i64) -> Verdict {
        if fen == 0 { Verdict::Zero } else { Verdict::AlreadyPresent(String::new()) }
    }

    async fn prepare(agency: &mut Agency, table: &Table) -> Result<(), CliError> {
        if agency.is_externally_held {
            let what = tr!(
                "province {} keeps its accounts in its own book; nothing was sent",
                agency.scope.province()
            );
            return Err(CliError::new(Exit::Refused, what)
                .because(tr!("the ledger gets no balances from it, only the money that is frozen for quotas"))
                .next("gongji load bindings --help"));
        }
        agency.load_known_persons(table.count(), |account| yuan::parse(&account.credited) != Some(0)).await
    }

    async fn load(agency: &Agency, rows: &[BalanceRow]) -> Result<Vec<Verdict>, CliError> {
        let lookups = rows.iter().map(|row| row.precheck_verdict(agency));
        let mut verdicts = run_concurrently(lookups).await?;

        let pending = (0..rows.len()).filter(|index| verdicts[*index].is_none());
        let credits = pending.map(|index| (index, rows[index].credit())).collect();
        let mut already_booked = Vec::new();
        for (index, answer) in agency.submit(credits).await? {
            verdicts[index] = Some(match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) if refused.reason == Reason::NotPermitted => Verdict::Rejected(tr!(
                    "the ledger has no such person in {}: load the persons first, with the same key",
                    agency.scope.code
                )),
                Err(refused) => {
                    if refused.reason == Reason::ReferenceUsed {
                        already_booked.push(index);
                    }
                    Verdict::Rejected(describe_refusal(&refused))
                }
            });
        }

        // A used reference is no error if its booking is this very balance.
        let lookups = already_booked.iter().map(|index| rows[*index].verdict_from_ledger(agency));
        let found = run_concurrently(lookups).await?;
        for (index, verdict) in already_booked.into_iter().zip(found) {
            if verdict.is_some() {
                verdicts[index] = verdict;
            }
        }
        Ok(verdicts
            .into_iter()
            .map(|verdict| verdict.expect("every row has a verdict from its lookup or from its credit"))
            .collect())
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

    /// Returns a verdict if the row must not be sent. The ledger is asked only if the account may have
    /// credits.
    async fn precheck_verdict(&self, agency: &Agency) -> Result<Option<Verdict>, CliError> {
        if agency.may_be_known_person(self.person) {
            self.verdict_from_ledger(agency).await
        } else {
            Ok(self.verdict_without_credits())
        }
    }

    /// The verdict for an account that has had no credits: `Zero` for a zero balance, and otherwise none, so
    /// that the row is sent.
    fn verdict_without_credits(&self) -> Option<Verdict> {
        (self.fen == 0).then_some(Verdict::Zero)
    }

    /// Looks the account up in the ledger, and returns a verdict if the row must not be sent.
    async fn verdict_from_ledger(&self, agency: &Agency) -> Result<Option<Verdict>, CliError> {
        let person = agency.person(self.person).await?;
        let account = match person.and_then(|person| person.account) {
            Some(account)
                if (agency.scope.contains(&account.area) || agency.scope.contains(&account.office))
                    && yuan::parse(&account.credited) != Some(0) =>
            {
                account
            }
            _ => return Ok(self.verdict_without_credits()),
        };

        Ok(match self.opening_booking(agency, &account.area).await? {
            Some(booking) if yuan::parse(&booking.amount) == Some(self.fen.into()) => {
                Some(Verdict::AlreadyPresent(booking.person))
            }
            Some(booking) => Some(Verdict::Rejected(tr!(
                "the person has another opening balance in the ledger: {} yuan. Book the difference as a correction",
                booking.amount
            ))),
            None if self.fen == 0 || agency.allow_credited => self.verdict_without_credits(),
            // The balance may have come by a transfer, or as a credit without a reference.
            None => Some(Verdict::Rejected(tr!(
                "the account has had credits, perhaps this very balance. If not, load it with \
                 --allow-credited"
            ))),
        })
    }

    /// The booking of the person's opening balance, if there is one. `area` keeps the account now.
    async fn opening_booking(&self, agency: &Agency, area: &str) -> Result<Option<v1::Booking>, CliError> {
        let reference = self.reference();
        let mut booking = agency.booking(area, &reference).await?;
        if booking.is_none() && agency.is_reference_used(self.credit()).await? {
            // The person has moved within the province, so another area has the booking.
            let others = areas().map(|(area, _)| area).filter(|area| agency.scope.contains(area));
            let found = run_concurrently(others.map(|area| agency.booking(area, &reference))).await?;
            booking = found.into_iter().flatten().next();
        }
        Ok(booking.filter(|booking| booking.person == self.person.to_string()))
    }
}
