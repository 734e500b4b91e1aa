//! Compares the answers of queries with the sums of the simple model.

use super::{CheckResult, Checker};
use crate::model::{ObligationSums, Obligations, PaymentRecord, Relation, RelationPhase, Tally, total_owed};
use ledger::query::accounts::{self, Keeper};
use ledger::query::clearing::{self, Obligation, ProvincePosition};
use ledger::query::history;
use ledger::query::movements::{self, PageLimits};
use ledger::query::reconcile::{self, Reconciler};
use ledger::query::relations;
use ledger::query::statistics::{Figure, ReportLine, report};
use ledger::state::{ObligationRecord, RelationNo, Scope, Selection, Use};
use ledger::{Area, Month, PaymentId, Position, Province, Sum};
use std::collections::BTreeSet;

/// The number of months, up to the current one, whose queries are compared.
const MONTHS_COMPARED: usize = 4;

pub(super) fn expect_equal<T: PartialEq + std::fmt::Debug>(
    what: &str,
    actual: T,
    expected: T,
) -> CheckResult {
    if actual == expected {
        Ok(())
    } else {
        Err(format!("{what}\n  is        {actual:?}\n  should be {expected:?}"))
    }
}

/// Reads all rows of a list, page by page.
fn paged<T, K>(page: impl Fn(Option<K>) -> Vec<T>, key: impl Fn(&T) -> K) -> Vec<T> {
    let mut all = page(None);
    while let Some(last) = all.last() {
        let more = page(Some(key(last)));
        if more.is_empty() {
            break;
        }
        all.extend(more);
    }
    all
}

impl Checker {
    /// Checks all queries for the last months and for today.
    pub(super) fn compare_queries(&self) -> CheckResult {
        let mut month = self.model.now.month();
        for _ in 0..MONTHS_COMPARED {
            self.obligations(month)?;
            self.positions(month)?;
            self.movements(month)?;
            self.report(month)?;
            month = month.previous();
        }
        self.movements_of_debts()?;
        self.money_of_relations()?;
        self.lists_of_bills()?;
        self.recommended()?;
        self.relations()?;
        self.areas()?;
        self.histories()?;
        self.accounts()?;
        self.last_payments()?;
        [110_100, 320_100, 320_500, 410_100, 440_300]
            .into_iter()
            .filter_map(Area::new)
            .try_for_each(|area| self.day(area))
    }

    fn obligations(&self, month: Month) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let of_month = model.obligations.iter().filter(|((of, ..), _)| *of == month);
        let expected = of_month.map(|(&(_, payer, payee, usage), &ObligationSums { charged, refunded })| {
            let record = ObligationRecord { charged: Sum::new(charged), refunded: Sum::new(refunded) };
            Obligation { payer, payee, usage, record }
        });
        let actual = paged(
            |after| clearing::obligations(state, month, after, 3),
            |row| (row.payer, row.payee, row.usage),
        );
        expect_equal("obligations", actual, expected.collect())?;
        let closed = model.periods.get(&month).is_some_and(|period| period.closed.is_some());
        let of_month = model.lines.iter().filter(|((of, ..), _)| closed && *of == month);
        let expected = of_month.map(|(&(_, payer, payee), record)| clearing::ClearingLine {
            payer,
            payee,
            record: record.clone(),
        });
        let actual = paged(|after| clearing::lines(state, month, after, 3), |row| (row.payer, row.payee));
        expect_equal("lines", actual, expected.collect())
    }

    /// Checks the debts between provinces, and the usage of their funds.
    fn positions(&self, month: Month) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let debts = model.debts(month, &[]);
        let mut expected = vec![];
        for province in Province::ALL.into_iter().filter_map(Province::new) {
            let owed: u128 =
                debts.iter().filter(|((_, payee), _)| *payee == province).map(|(_, owed)| owed).sum();
            let owes = total_owed(&debts, province);
            if owes + owed > 0 {
                expected.push(ProvincePosition { province, owes: Sum::new(owes), owed: Sum::new(owed) });
            }
            let usage = clearing::fund_usage(state, month, province);
            let fund = model.funds.get(&province).copied().unwrap_or_default();
            let (percent, level) = model.fund_usage(month, province, owes);
            let actual = (usage.used.get(), usage.fund, usage.percent, usage.level);
            expect_equal("the use of a fund", actual, (owes, fund, percent, level))?;
        }
        let lines = clearing::province_lines(state, month).into_iter();
        expect_equal("province lines", lines.map(|(pair, line)| (pair, line.amount.get())).collect(), debts)?;
        expect_equal("positions", clearing::positions(state, month).provinces, expected)
    }

    fn recommended(&self) -> CheckResult {
        let model = &self.model;
        if model.begun.is_none() {
            return Ok(());
        }
        let policy = model.policy();
        let closed = model.periods.iter().rev().filter(|(_, period)| period.closed.is_some());
        let months: Vec<Month> =
            closed.map(|(month, _)| *month).take(policy.prepayment_months.into()).collect();
        for province in Province::ALL.into_iter().filter_map(Province::new) {
            let cleared: u128 =
                months.iter().map(|month| total_owed(&model.debts(*month, &[]), province)).sum();
            let parts = 200 * months.len() as u128;
            let doubled = 2 * cleared * u128::from(policy.prepayment_percent) + parts / 2;
            let actual = clearing::recommended_fund(&self.plain.state, province);
            let actual = (usize::from(actual.months), actual.cleared.get(), actual.size.get());
            expect_equal(
                "a recommended fund",
                actual,
                (months.len(), cleared, doubled.checked_div(parts).unwrap_or(0)),
            )?;
        }
        Ok(())
    }

    /// Checks that movements add up to the obligations, and that small pages show the same as a
    /// large one, also for a single province.
    fn movements(&self, month: Month) -> CheckResult {
        let read = |province: Option<Province>, limits: PageLimits| {
            let mut rows = vec![];
            let mut after = None;
            loop {
                let page = movements::page(&self.plain.state, month, province, after, limits);
                rows.extend(page.rows);
                after = page.next;
                if after.is_none() {
                    return rows;
                }
            }
        };
        let small = PageLimits { transactions: 7, rows: 5 };
        let rows = read(None, small);
        expect_equal(
            "pages of movements",
            &rows,
            &read(None, PageLimits { transactions: usize::MAX, rows: usize::MAX }),
        )?;
        for province in [11, 32, 41, 44].into_iter().filter_map(Province::new) {
            let own = rows.iter().filter(|row| row.concerns(province)).cloned().collect();
            expect_equal("the movements of a province", read(Some(province), small), own)?;
        }
        let mut sums = Obligations::new();
        for row in rows {
            let ObligationSums { charged, refunded } =
                sums.entry((month, row.payer, row.payee, row.usage)).or_default();
            *(if row.fen > 0 { charged } else { refunded }) += u128::from(row.fen.unsigned_abs());
        }
        let mut expected = self.model.obligations.clone();
        expected.retain(|(of, ..), _| *of == month);
        expect_equal("the sums of movements", sums, expected)
    }

    fn report(&self, until: Month) -> CheckResult {
        let sum = |counts: &dyn Fn(Province, Scope, Use) -> bool| {
            let mut line = ReportLine::default();
            for (&(month, donor_province, _, scope, usage), &Tally { paid, refunded, count, count_back }) in
                &self.model.tallies
            {
                if month.year == until.year && month <= until && counts(donor_province, scope, usage) {
                    let sum = Figure {
                        count: count as i128 - count_back as i128,
                        fen: paid as i128 - refunded as i128,
                    };
                    line += ReportLine { sum, growth: if month == until { sum } else { Figure::default() } };
                }
            }
            line
        };
        let report = report(&self.plain.state, until);
        let by_scope = [report.same_area, report.in_province, report.cross_province];
        let scopes = [Scope::SameArea, Scope::InProvince, Scope::CrossProvince];
        expect_equal("the report by scopes", by_scope, scopes.map(|of| sum(&|_, scope, _| scope == of)))?;
        let by_use = [report.institution, report.pharmacy, report.premium, report.other];
        let uses = [
            &[Use::Institution][..],
            &[Use::Pharmacy],
            &[Use::ResidentPremium, Use::CarePremium],
            &[Use::Other],
        ];
        expect_equal("the report by uses", by_use, uses.map(|of| sum(&|_, _, usage| of.contains(&usage))))?;
        for (province, line) in report.provinces {
            expect_equal(
                "the report of a province",
                line,
                sum(&|donor_province, _, _| donor_province == province),
            )?;
        }
        expect_equal(
            "the whole report",
            (report.total, report.residual),
            (sum(&|_, _, _| true), ReportLine::default()),
        )
    }

    /// Checks the active relations and proposals of each person.
    fn relations(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        for person in state.persons.numbers() {
            let id = state.persons.key(person);
            let is_open = |relation: &Relation| {
                matches!(relation.phase, RelationPhase::Proposed | RelationPhase::Active)
            };
            let given = |relation: &Relation| relation.donor == id && is_open(relation);
            let proposed =
                |relation: &Relation| relation.beneficiary == id && relation.phase == RelationPhase::Proposed;
            let of = |counts: &dyn Fn(&Relation) -> bool| -> Vec<RelationNo> {
                let matching = model.relations.iter().filter(|(_, relation)| counts(relation));
                matching.filter_map(|(id, _)| state.relations.find(*id)).collect()
            };
            let given = of(&given);
            let proposed = of(&proposed);
            expect_equal("relations given", relations::given(state, person, None).collect(), given.clone())?;
            expect_equal("proposals", relations::proposed(state, person, None).collect(), proposed)?;
            if let Some(second) = given.get(1) {
                let later_relations = relations::given(state, person, Some(*second)).collect();
                expect_equal("relations given from the second on", later_relations, given[1..].to_vec())?;
            }
        }
        Ok(())
    }

    /// Checks the areas of everybody who has moved: at the beginning, and before and after each move.
    fn areas(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        for (at, (id, _)) in &model.moves {
            let person = state.persons.find(*id).ok_or("a person who has moved is missing")?;
            for at in [Position { index: 0, offset: 0 }, *at, at.next()] {
                expect_equal(
                    "the areas of a moment",
                    state.areas_before(person, at),
                    model.areas_before(*id, at),
                )?;
            }
        }
        Ok(())
    }

    /// Checks that the pages of each province have the accounts that a scan of all persons finds.
    fn accounts(&self) -> CheckResult {
        let state = &self.plain.state;
        for (&province, _) in state.provinces.iter() {
            let mut listed = Vec::new();
            let mut next = 0;
            while next < state.persons.len() {
                let page = accounts::page(state, Keeper::Province(province), next, 2);
                listed.extend(page.rows.into_iter().map(|(person, _)| person));
                next = page.next;
            }
            let kept = state.persons.numbers().filter(|person| {
                let record = &state.persons[*person];
                record.life().joined_to.is_none()
                    && record.account.is_some_and(|account| account.area.province() == province)
            });
            expect_equal("accounts", listed, kept.map(|person| state.current_id(person)).collect())?;
        }
        Ok(())
    }

    /// Checks that an area's payments are the same from either end.
    fn last_payments(&self) -> CheckResult {
        let state = &self.plain.state;
        let always = Position::default()..Position::MAX;
        for (&area, _) in state.areas.iter() {
            let selection = Selection::Areas(vec![area]);
            let all = state.select_payments(&selection, always.clone(), usize::MAX);
            for limit in [1, 3] {
                let last = state.select_last_payments(&selection, always.clone(), limit);
                expect_equal("the last payments", last, all.iter().rev().take(limit).copied().collect())?;
            }
        }
        Ok(())
    }

    /// Checks that a person who was joined from several has the payments of all, page by page.
    fn histories(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        for (id, _) in model
            .persons
            .iter()
            .filter(|(id, insured)| !insured.life.joined.is_empty() && model.first_id(**id) == **id)
        {
            let person = state.persons.find(*id).ok_or("a person is missing")?;
            let expected = |counts: &dyn Fn(&PaymentRecord) -> bool| -> Vec<PaymentId> {
                model
                    .payments
                    .iter()
                    .rev()
                    .filter(|(_, payment)| counts(payment))
                    .map(|(id, _)| *id)
                    .collect()
            };
            let key = |payment| state.payments.key(payment);
            let actual =
                paged(|after| history::payments(state, person, after).take(2).map(key).collect(), |id| *id);
            expect_equal(
                "joined payments",
                actual,
                expected(&|payment| model.first_id(payment.beneficiary) == *id),
            )?;
            let actual =
                paged(|after| history::aid(state, person, after).take(2).map(key).collect(), |id| *id);
            expect_equal(
                "joined aid",
                actual,
                expected(&|payment| payment.legs.iter().any(|leg| model.first_id(leg.donor) == *id)),
            )?;
        }
        Ok(())
    }

    /// Checks the payments and refunds of the last day with any.
    fn day(&self, area: Area) -> CheckResult {
        let model = &self.model;
        let Some((day, first)) = model.days.last_key_value() else { return Ok(()) };
        // A revision may have a refund and then a payment.
        let mut expected: BTreeSet<(Position, i128)> = Default::default();
        for (id, payment) in
            model.payments.iter().filter(|(id, payment)| id.0.index >= *first && payment.area == area)
        {
            expected.insert((id.0, payment.amount.get().into()));
        }
        for (id, refund) in model.refunds.iter().filter(|(id, _)| id.0.index >= *first) {
            if self.plain.state.effective_area_in(model.payments[&refund.payment].area, refund.at.month())
                == area
            {
                let count_back = i128::from(refund.amount.get());
                expected.insert((id.0, if refund.undoes.is_none() { -count_back } else { count_back }));
            }
        }
        let mut actual = vec![];
        reconcile::reconcile(&self.plain.state, Reconciler::Area(area), *day, 3, |row| {
            actual.push((row.position, row.parts.amount))
        });
        expect_equal("a day's payments", actual, expected.into_iter().collect())
    }
}
