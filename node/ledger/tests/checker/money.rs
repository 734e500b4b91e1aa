//! Compares what the queries say about the money of relations and bills with the simple model.

use super::queries::expect_equal;
use super::{CheckResult, Checker};
use crate::model::{Model, PaymentRecord, Pocket};
use ledger::query::movements::{self, Movement, MovementKind, PageLimits, Sources};
use ledger::query::{bills, history, relations};
use ledger::state::{PaymentNo, Selection};
use ledger::{Month, PaymentId, Person, RelationId, Stamp, Sum};
use std::collections::{BTreeMap, BTreeSet};

/// What is frozen for a relation outside its quota: each amount, and the moment at which it is free.
fn frozen_amounts(model: &Model, id: RelationId) -> Vec<(u64, Stamp)> {
    let retained = model.retained(model.first_id(model.relations[&id].donor));
    let retained =
        retained.filter(|part| part.relation == Some(id)).map(|part| (part.in_account, part.until));
    let delayed =
        model.delays.get(&id).filter(|delay| delay.waits).map(|delay| (delay.amount, delay.returns));
    retained.chain(delayed).filter(|(amount, _)| *amount > 0).collect()
}

/// True if the ledger can tell the delayed returns of a donor apart. It cannot below level 10, nor after one
/// was moved because time was set back.
fn knows_delays(model: &Model, donor: Person) -> bool {
    let mut own = model.delays.iter().filter(|(id, _)| model.first_id(model.relations[id].donor) == donor);
    own.all(|(id, delay)| {
        let end = model.ends[id].filter(|end| end.delayed.is_some());
        end.is_some_and(|end| end.at.month().next().next().start() == delay.returns)
    })
}

impl Checker {
    /// Checks the third law of money: all that a relation was given is paid, returned, unused, held or frozen
    /// (rule `quota-money`).
    pub(super) fn money_of_relations(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let mut spent: BTreeMap<RelationId, u64> = BTreeMap::new();
        for (pocket, amount) in &model.pockets {
            if let Pocket::Spent(_, Some(relation)) = pocket {
                *spent.entry(*relation).or_default() += amount;
            }
        }

        for (&id, relation) in &model.relations {
            let money = relations::money(state, state.relations.find(id).ok_or("a relation is missing")?);
            let what = |part| format!("{part} of {id:?} in {money:?}");
            let [unused, held] = [money.unused, money.held].map(Sum::from);
            let parts = [money.paid, money.returned, unused, held, money.frozen].map(Sum::get);
            expect_equal(&what("the sum of the parts"), parts.iter().sum(), money.granted.get())?;

            let in_use =
                [spent.get(&id).copied().unwrap_or(0), model.unused(id), model.held(id)].map(u128::from);
            expect_equal(&what("the money in use"), [money.paid, unused, held].map(Sum::get), in_use)?;
            // Direct aid has no grants, and the rules below level 9 could pay more than was granted.
            let in_use: u128 = in_use.iter().sum();
            let granted = in_use.max(model.granted(id).into());
            expect_equal(&what("the grants"), money.granted.get(), granted)?;

            if knows_delays(model, model.first_id(relation.donor)) {
                let amounts = frozen_amounts(model, id);
                let frozen =
                    amounts.iter().map(|(amount, _)| u128::from(*amount)).sum::<u128>().min(granted - in_use);
                let until = amounts.iter().map(|(_, until)| *until).max().filter(|_| frozen > 0);
                expect_equal(
                    &what("the frozen money"),
                    (money.frozen.get(), money.frozen_until),
                    (frozen, until),
                )?;
            }
        }
        Ok(())
    }

    /// Checks that each bill is one row for its patient, and one for each of its donors.
    pub(super) fn lists_of_bills(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let rows: Vec<_> = model.payments.iter().map(|(id, payment)| (payment, model.row_of(*id))).collect();
        let expected = |counts: &dyn Fn(&PaymentRecord) -> bool| {
            let own = rows.iter().filter(|(payment, _)| counts(payment)).map(|(_, row)| *row);
            Vec::from_iter(BTreeSet::from_iter(own))
        };
        let listed = |payments: &mut dyn Iterator<Item = PaymentNo>| {
            let mut rows = Vec::from_iter(
                payments.map(|payment| state.payments.key(bills::last_payment(state, payment))),
            );
            rows.sort();
            rows
        };

        for person in state.persons.numbers().filter(|person| state.owner(*person) == *person) {
            let id = state.persons.key(person);
            let is_last = |payment: &PaymentNo| bills::last_payment(state, *payment) == *payment;
            expect_equal(
                "the bills of a patient",
                listed(&mut history::payments(state, person, None).filter(is_last)),
                expected(&|payment| model.first_id(payment.beneficiary) == id),
            )?;
            let is_last = |payment: &PaymentNo| bills::is_donors_last_payment(state, *payment, person);
            expect_equal(
                "the bills of a donor",
                listed(&mut history::aid(state, person, None).filter(is_last)),
                expected(&|payment| payment.legs.iter().any(|leg| model.first_id(leg.donor) == id)),
            )?;
        }
        expected(&|_| true).into_iter().try_for_each(|row| self.row_of_bill(row))
    }

    fn row_of_bill(&self, id: PaymentId) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let payment = &model.payments[&id];
        let number = state.payments.find(id).ok_or("a payment is missing")?;
        let row = bills::row(state, number);
        let what = |part| format!("{part} of {id:?} in {row:?}");

        let net = model.aid(Some(id));
        let own = model.pocket(Pocket::Spent(id, None));
        let paying = bills::parts(state, number).iter().map(|part| part.paying.get()).sum();
        expect_equal(
            &what("the payers"),
            [row.aid.get() - row.recovered.get(), paying, row.own.get(), row.debt.get()],
            [net, net, own, model.debt(id)],
        )?;
        if !row.debt.is_zero() {
            expect_equal(
                &what("whether the amount covers them"),
                net + own + row.debt.get() <= row.amount.get(),
                true,
            )?;
        }

        let key = model.revised_bill(id).filter(|key| model.revisions[key].1 == Some(id));
        let revision = key.map(|key| &model.revisions[&key].0);
        expect_equal(&what("the revision"), row.revision, revision.map_or(0, |revision| revision.revision))?;
        let amount = match revision {
            _ if model.is_taken_back(id) => 0,
            Some(revision) => revision.amount.get(),
            None => payment.amount.get() - model.refunded_by_payee(id),
        };
        expect_equal(&what("the amount"), row.amount.get(), amount.max(net))?;
        if let Some(key) = key.filter(|key| model.last_payment(*key) == Some(id)) {
            expect_equal(&what("the aid"), row.aid.get(), model.stated(key).min(row.amount.get()))?;
        }

        // What a refund or a recovery has taken needs no reason.
        let shortfall = key.and_then(|key| model.shortfalls.get(&key));
        let fell_short =
            !payment.cash.is_zero() || shortfall.is_some_and(|found| found.revision == row.revision);
        let is_covered = row.aid.get() + own >= row.amount.get();
        if is_covered || fell_short {
            expect_equal(
                &what("the absence of reasons"),
                bills::obstacles(state, &row).is_empty(),
                is_covered,
            )?;
        }
        Ok(())
    }

    /// Checks that the statements of all months show each change of a debt once, and alike for the nation and
    /// for its province.
    pub(super) fn movements_of_debts(&self) -> CheckResult {
        let state = &self.plain.state;
        let model = &self.model;
        let read = |month: Month, selection: &Selection, is_wanted: &dyn Fn(&Movement) -> bool| {
            let limits = PageLimits { transactions: 5, rows: 2 };
            let is_wanted = |row: &Movement| row.kind == MovementKind::Debt && is_wanted(row);
            let page =
                |after| movements::page_of(state, month, selection, Sources::All, is_wanted, after, limits);
            let pages =
                std::iter::successors(Some(page(None)), |last| last.next.map(|next| page(Some(next))));
            Vec::from_iter(pages.flat_map(|page| page.rows))
        };

        let mut all = vec![];
        for month in BTreeSet::from_iter(model.debt_bookings.values().map(|booking| booking.at.month())) {
            let rows = read(month, &Selection::All, &|_| true);
            for province in BTreeSet::from_iter(rows.iter().map(|row| row.payer.province())) {
                let selection = state.select_areas(|area| area.province() == province);
                let own = rows.iter().filter(|row| row.concerns(province)).cloned().collect();
                expect_equal(
                    "the debts of a province",
                    read(month, &selection, &|row| row.concerns(province)),
                    own,
                )?;
            }
            all.extend(rows.iter().map(|row| (row.position, row.payment, row.fen)));
        }
        all.sort();

        let debts = state.payments.numbers().map(|payment| state.debt_of(payment).get().cast_signed());
        expect_equal(
            "the sum of the movements of debts",
            all.iter().map(|(.., fen)| fen).sum::<i64>(),
            debts.sum(),
        )?;
        let expected = model.debt_bookings.iter().map(|(position, booking)| {
            (*position, Some(booking.payment), booking.to.cast_signed() - booking.from.cast_signed())
        });
        expect_equal("the movements of debts", all, expected.collect())
    }
}
