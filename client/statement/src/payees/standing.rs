//! What the ledger says today about the payees of a month: their accounts, their lowered bills, and whether
//! they can be paid.

use crate::PAGE_ROWS;
use crate::data::Owner;
use crate::error::{BuildError, invalid};
use client::Client;
use ledger::query::disbursements::PayeeKey;
use ledger::{Area, Institution, Month};
use proto::v1::{self, DisbursementState, MovementKind, RunState};
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::iter::successors;

/// The present state of the payees of a month.
#[derive(Clone, Debug, Default)]
pub struct Standing {
    /// The areas that pay.
    pub areas: BTreeMap<Area, AreaRuns>,
    pub(super) accounts: BTreeMap<PayeeKey, Account>,
    institutions: BTreeMap<String, v1::Institution>,
    /// The disbursements of the month's runs.
    pub disbursements: Vec<v1::Disbursement>,
}

/// Whether an area can have a payment run for the month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AreaRuns {
    pub state: RunState,
    /// The month whose run must come first, or else the latest one that has had a run.
    pub other_month: Option<Month>,
    /// True if it has never had a run.
    pub is_first: bool,
}

/// An institution's account with an area, and what has happened to its bills. Amounts are in fen.
#[derive(Clone, Copy, Debug, Default)]
pub struct Account {
    /// What the ledger's account has unpaid, without the due of this month.
    pub(super) unpaid: i128,
    /// True if the ledger's account has this month.
    pub has_month: bool,
    /// The number of its last disbursement.
    pub ordinal: u32,
    /// How much less stands for its bills now than at the end of the month.
    pub reduced: i128,
    /// The recoveries among that.
    pub recovered_since: i128,
    /// How much more stands for its other bills. That is paid with a later month, but lowers a debt at once.
    raised: i128,
    /// The recovered aid that it has stopped claiming within the month.
    pub waived: i128,
    /// What the month's runs have paid it or have ordered, less what it has repaid.
    pub paid: i128,
}

/// How the balance of an institution divides. At most one of the amounts is above zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Balance {
    pub to_pay: i128,
    /// What is held back while it is suspended.
    pub held: i128,
    /// What it owes the area.
    pub debt: i128,
}

fn fen(amount: &str) -> Result<i128, BuildError> {
    yuan::parse(amount).ok_or_else(|| invalid("an invalid amount"))
}

fn area_of(area: &str) -> Result<Area, BuildError> {
    wire::area_from_proto("area", area).map_err(invalid)
}

/// Reads the area and the institution of a message.
pub fn payee_key(area: &str, institution: &str) -> Result<PayeeKey, BuildError> {
    Ok((area_of(area)?, wire::institution_from_proto("institution", institution).map_err(invalid)?))
}

impl Standing {
    /// Reads it from the nodes.
    ///
    /// # Errors
    /// The nodes do not answer, or refuse the reader.
    pub async fn read(client: &Client, month: Month, owner: Owner) -> Result<Standing, BuildError> {
        let name = wire::format_month(month);
        let office = owner.to_string();
        let mut standing = Standing::default();
        for run in client.payment_runs(&name).paid_by(&office).page_size(PAGE_ROWS).all().await? {
            standing.areas.insert(area_of(&run.area)?, AreaRuns::read(client, month, &run).await?);
        }

        for stored in client.payee_accounts(&name).paid_by(&office).page_size(PAGE_ROWS).all().await? {
            let account = standing.account_mut(&stored.paying_area, &stored.institution)?;
            account.unpaid += fen(&stored.unpaid)?;
            if stored.area == stored.paying_area {
                account.ordinal = stored.ordinal;
                account.has_month = stored.month == name;
                account.unpaid -= if account.has_month { fen(&stored.month_due)? } else { 0 };
            }
        }

        let disbursements = client.disbursements(&name).paid_by(&office).page_size(PAGE_ROWS).all().await?;
        for disbursement in &disbursements {
            let sign = match disbursement.state() {
                DisbursementState::Ordered | DisbursementState::Paid => 1,
                DisbursementState::Repaid => -1,
                _ => 0,
            };
            let account = standing.account_mut(&disbursement.area, &disbursement.institution)?;
            account.paid += sign * fen(&disbursement.amount)?;
        }
        standing.disbursements = disbursements;

        let lowered = client.reductions(&name).paid_by(&office).page_size(PAGE_ROWS).all().await?;
        let lowered: BTreeMap<&str, _> = lowered.iter().map(|bill| (bill.payment.as_str(), bill)).collect();
        for bill in lowered.into_values() {
            let account = standing.account_mut(&bill.area, &bill.institution)?;
            account.reduced += fen(&bill.reduced)?;
            account.raised += fen(&bill.raised)?;
            account.recovered_since += fen(&bill.recovered)?;
            account.waived += fen(&bill.waived)?;
        }

        let institutions = client.institutions(owner.province.to_string()).page_size(PAGE_ROWS).all().await?;
        standing.institutions = institutions.into_iter().map(|one| (one.institution.clone(), one)).collect();
        Ok(standing)
    }

    fn account_mut(&mut self, area: &str, institution: &str) -> Result<&mut Account, BuildError> {
        Ok(self.accounts.entry(payee_key(area, institution)?).or_default())
    }

    pub fn account(&self, payee: PayeeKey) -> Account {
        self.accounts.get(&payee).copied().unwrap_or_default()
    }

    /// The name of an institution. It is empty if the province has given none.
    pub fn name(&self, institution: &str) -> &str {
        self.institutions.get(institution).map_or("", v1::Institution::name)
    }

    /// The case number of an institution's suspension.
    pub fn suspension(&self, institution: Institution) -> Option<&str> {
        Some(&self.institutions.get(institution.as_str())?.suspension.as_ref()?.file)
    }

    /// The balance of an institution that has this due for the month (rule `disbursement-amount`). None if
    /// its area can have no run.
    pub fn balance(&self, payee @ (area, institution): PayeeKey, due: i128) -> Option<Balance> {
        self.areas.get(&area).filter(|runs| runs.state == RunState::Possible)?;
        let account = self.account(payee);
        let balance = account.unpaid + due - account.reduced;
        Some(match balance {
            ..=0 => Balance { debt: (-balance - account.raised).max(0), ..Balance::default() },
            _ if self.suspension(institution).is_some() => Balance { held: balance, ..Balance::default() },
            _ => Balance { to_pay: balance, ..Balance::default() },
        })
    }
}

impl AreaRuns {
    /// Once an area has begun with runs, it may skip no month that has a payee. Such a month would count as
    /// paid, and its deductions as collected.
    async fn read(client: &Client, month: Month, run: &v1::PaymentRun) -> Result<AreaRuns, BuildError> {
        let last = run.last_month.as_deref().map(|last| wire::month_from_proto("last_month", last));
        let last = last.transpose().map_err(invalid)?;
        let runs = AreaRuns { state: run.state(), other_month: last, is_first: last.is_none() };
        if runs.state != RunState::Possible {
            return Ok(runs);
        }
        let later = successors(last.map(|last| last.next()), |month| Some(month.next()));
        for skipped in later.take_while(|skipped| *skipped < month) {
            if has_payee(client, skipped, &run.area).await? {
                return Ok(AreaRuns {
                    state: RunState::EarlierIncomplete,
                    other_month: Some(skipped),
                    ..runs
                });
            }
        }
        Ok(runs)
    }
}

/// True if an institution of the area has a movement in the month.
async fn has_payee(client: &Client, month: Month, area: &str) -> Result<bool, BuildError> {
    let mut pages = client.movements(wire::format_month(month)).area(area).with_local().page_size(PAGE_ROWS);
    let is_paid = |row: &v1::Movement| {
        row.payee == area && !row.institution.is_empty() && row.kind() != MovementKind::Portability
    };
    while let Some(page) = pages.next().await? {
        if page.value.iter().any(is_paid) {
            return Ok(true);
        }
    }
    Ok(false)
}
