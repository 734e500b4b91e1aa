//! Compares the model with the real state, record by record.

use super::applications::Application;
use super::keeping::Booking;
use super::records::{Destination, HeldLeg, RefundPart};
use super::{Aid, Bond, HoldState, Human, Leg, Model, PaymentRecord, Phase, Pocket, by_date, fen, owes};
use ledger::stamp::{Day, Month};
use ledger::state::{
    self, Account, AliasRecord, ApplicationRecord, AreaRecord, BookingName, BookingRecord, Counter, Direct,
    InvoiceRecord, LedgerRecord, Life, MergerRecord, MoveRecord, ObligationRecord, OfferState, PersonRecord,
    ProvinceRecord, RelationRecord, RelationState, Spent, State, TallyRecord, TariffRecord, Use,
};
use ledger::{
    ApplicationId, Area, CaseId, HoldId, Institution, OfferId, PaymentId, Person, Position, Reference,
    RefundId, RelationId, Sum,
};
use std::collections::BTreeSet;
use std::fmt::Debug;

/// Compares the expected and the real records with these keys.
fn same<K: Copy + Debug, R: PartialEq + Debug>(
    table: &str,
    keys: Vec<K>,
    is: impl Fn(K) -> Option<R>,
    should: impl Fn(K) -> Option<R>,
) -> Result<(), String> {
    for key in keys {
        let is = is(key);
        let should = should(key);
        if is != should {
            return Err(format!("{table} {key:?}\n  is        {is:?}\n  should be {should:?}"));
        }
    }
    Ok(())
}

impl Model {
    /// Compares with a state: everything, or only the changes of its last entry.
    pub fn compare(&self, state: &State, whole: bool) -> Result<(), String> {
        macro_rules! same {
            ($table:ident, $number:expr, $should:expr) => {
                same!($table, $number, $should, Clone::clone)
            };
            ($table:ident, $number:expr, $should:expr, $part:expr) => {{
                let name = stringify!($table);
                let table = &state.$table;
                let keys = match whole {
                    true => table.iter().map(|(key, _)| *key).collect(),
                    false => table.changed().collect(),
                };
                same(name, keys, |key| table.get(key).map($part), $should)?;
                if whole && table.len() != $number {
                    return Err(format!("{} {name}, and there should be {}", table.len(), $number));
                }
            }};
        }
        macro_rules! same_on_shelf {
            ($table:ident, $number:expr, $should:expr) => {{
                let name = stringify!($table);
                let table = &state.$table;
                let keys: Vec<_> = match whole {
                    true => table.iter().map(|(key, _)| key).collect(),
                    false => table.changed().collect(),
                };
                if whole && keys.len() != $number {
                    return Err(format!("{} {name}, and there should be {}", keys.len(), $number));
                }
                same(name, keys, |key| table.get(key), $should)?;
            }};
        }
        let ledger = |()| {
            let &Model {
                cluster, now, clearing, day, accepted, edge: forgotten_before_ms, rule_level, ..
            } = self;
            let begun = self.begun?;
            Some(LedgerRecord {
                cluster,
                now,
                begun,
                clearing,
                day,
                accepted,
                forgotten_before_ms,
                rule_level,
            })
        };
        same("ledger", vec![()], |()| state.ledger.clone(), ledger)?;
        same("past", vec![()], |()| Some(&state.past), |()| Some(&self.past))?;
        same("policies", vec![()], |()| Some(state.policies.clone()), |()| Some(by_date(&self.policies)))?;

        same!(provinces, self.provinces.len(), |province| {
            let terms = self.province_terms.get(&province).map_or(vec![], |terms| by_date(terms));
            let keeping = self.keepers.get(&province).map(|keepers| by_date(keepers));
            Some(ProvinceRecord { scopes: by_date(self.provinces.get(&province)?), terms, keeping })
        });
        same!(areas, self.areas.len(), |area| {
            let terms = self.area_terms.get(&area).map_or(vec![], |terms| by_date(terms));
            Some(AreaRecord { openings: by_date(self.areas.get(&area)?), terms })
        });
        same!(institutions, self.shops.len(), |shop| self.shops.get(&shop).cloned());
        same!(persons, self.people.len(), |id| Some(self.person_in(state, id, self.people.get(&id)?)));
        same!(relations, self.bonds.len(), |id| self.relation_in(state, id, self.bonds.get(&id)?));
        same!(offers, self.offers.len(), |id| self.offer_in(state, id));
        same!(holds, self.holds.len(), |id| self.hold_in(state, id));
        same!(payments, self.bills.len(), |id| self.payment_in(state, id));
        same!(refunds, self.refunds.len(), |id| self.refund_in(state, id));
        same!(cases, self.cases.len(), |id| self.case_in(state, id));
        same!(returns, self.returning().count(), |(at, donor)| {
            let amount = self.pocket(Pocket::Returning(at, state.persons.key(donor)));
            (amount > 0).then(|| fen(amount))
        });
        same!(invoices, self.invoiced().len(), |(shop, name)| self.invoice_in(state, shop, name));
        same!(portability, self.portability.len(), |at| self.posted_in(state, at));
        same_on_shelf!(premiums, self.premiums.len(), |(person, premium, year)| {
            let payment = self.premiums.get(&(state.persons.key(person), premium, year))?;
            state.payments.find(*payment)
        });
        same!(calendars, self.calendars.len(), |year| self.calendars.get(&year).cloned());
        same!(tariffs, self.tariffs.len(), |key| {
            Some(TariffRecord { versions: by_date(self.tariffs.get(&key)?) })
        });
        let pairs: BTreeSet<_> =
            self.books.keys().map(|(month, payer, payee, _)| (month, payer, payee)).collect();
        same!(obligations, pairs.len(), |(month, payer, payee)| {
            let debts = Use::ALL.map(|usage| self.books.get(&(month, payer, payee, usage)));
            let record = |&(charged, refunded): &(u128, u128)| ObligationRecord {
                charged: Sum::new(charged),
                refunded: Sum::new(refunded),
            };
            debts.iter().any(Option::is_some).then(|| debts.map(|sums| sums.map(record).unwrap_or_default()))
        });
        let months: BTreeSet<_> = self.books.keys().map(|(month, ..)| *month).collect();
        let debtors = |month: &Month| {
            let debts = self.debts(*month, &[]).into_keys();
            debts.map(|(payer, _)| payer).collect::<BTreeSet<_>>().len()
        };
        same!(usages, months.iter().map(debtors).sum::<usize>(), |(month, province)| {
            let owed = owes(&self.debts(month, &[]), province);
            (owed > 0).then(|| Sum::new(owed))
        });
        same!(tallies, self.tallies.len(), |key| {
            let [paid, refunded, count, back] = *self.tallies.get(&key)?;
            let paid = Sum::new(paid);
            let refunded = Sum::new(refunded);
            Some(TallyRecord { paid, refunded, count: count as u64, count_back: back as u64 })
        });
        same!(periods, self.periods.len(), |month| self.periods.get(&month).cloned());
        same_on_shelf!(lines, self.lines.len(), |line| self.lines.get(&line).cloned());
        same!(funds, self.funds.len(), |province| self.funds.get(&province).copied());
        same!(grants, self.grants.len(), |at| self.grant_in(state, at));
        same!(bookings, self.bookings.len(), |(area, name)| self.booking_in(state, area, name));
        same!(applications, self.applications.len(), |id| self.application_in(state, id));
        same!(moves, self.moves.len(), |at| {
            let (person, left) = *self.moves.get(&at)?;
            let previous = self.move_before(at, person).and_then(|at| state.moves.find(at));
            Some(MoveRecord { person: state.persons.find(person)?, left, previous })
        });
        same!(aliases, self.aliases.len(), |id| Some(AliasRecord {
            person: state.persons.find(*self.aliases.get(&id)?)?
        }));
        same!(mergers, self.mergers.len(), |area| self
            .mergers
            .get(&area)
            .map(|&(pool, month)| MergerRecord { pool, month }));
        same!(days, self.days.len(), |day| self.days.get(&day).copied());
        // The model does not calculate fingerprints.
        let memory = |id| self.memory.get(&id).map(|memo| (memo.first.clone(), memo.at));
        same!(requests, self.memory.len(), memory, |record| (record.first(), record.at));
        Ok(())
    }

    // The expected records, with the numbers of the real state in place of ids.

    fn person_in(&self, state: &State, id: Person, human: &Human) -> PersonRecord {
        let story = &human.story;
        let raises_on = |day: Day| (day, human.raises.iter().filter(|one| **one == day).count() as u16);
        let last = human.raises.last().copied().filter(|_| story.joined_to.is_none());
        let (raised_on, raises) = raises_on(last.unwrap_or(Day(0)));
        let life = Life {
            ids: story.ids.clone(),
            joined: story.joined.iter().filter_map(|id| state.persons.find(*id)).collect(),
            raises: story.days.iter().copied().map(raises_on).collect(),
            joined_to: story.joined_to.and_then(|(at, id)| Some((at, state.persons.find(id)?))),
            termination: story.termination,
            death: story.death,
        };
        let offers = self.offers.values().filter(|offer| offer.state == OfferState::Open);
        let offers = offers.filter(|offer| self.bonds[&offer.relation].donor == id).count() as u16;
        let account = human.filed.1.map(|area| Account {
            area,
            available: fen(self.available(id)),
            reserved: fen(self.reserved(id)),
            held: fen(self.held_own(id)),
            credited: fen(self.credited(id)),
            paid_out: fen(self.pocket(Pocket::PaidOut(id))),
            raised_on,
            raises,
            offers,
            debited: Some(fen(self.pocket(Pocket::Debited(id)))).filter(|sum| !sum.is_zero()),
        });
        let moved = self.move_before(Position { index: u64::MAX, offset: 0 }, id);
        PersonRecord {
            insurance: human.insurance,
            area: human.filed.0,
            status: human.status,
            retired: human.retired,
            wallet_active: human.wallet,
            wallet_closed: human.shut,
            suspended: human.suspended.map(Box::new),
            transfer: human.transfer.and_then(|case| state.cases.find(case)),
            failed_transfer: human.failed.and_then(|case| state.cases.find(case)),
            releasing: human.releasing,
            holds: self.party_to_holds(id),
            account,
            donors: self.donors(id).into_iter().filter_map(|id| state.relations.find(id)).collect(),
            last: self.last_in(state, id),
            moved: moved.and_then(|at| state.moves.find(at)),
            life: (life != Life::default()).then(|| Box::new(life)),
        }
    }

    fn booking_in(&self, state: &State, area: Area, name: BookingName) -> Option<BookingRecord> {
        let is_it = |(at, booking): &(&Position, &Booking)| {
            booking.area == area
                && name == booking.reference.map_or(BookingName::Position(**at), BookingName::Reference)
        };
        let (&position, &Booking { person, booked, amount, at, .. }) = self.bookings.iter().find(is_it)?;
        Some(BookingRecord { person: state.persons.find(person)?, booked, amount: fen(amount), position, at })
    }

    fn application_in(&self, state: &State, id: ApplicationId) -> Option<ApplicationRecord> {
        let Application { relation, amount, expiry, made, lapses, state: standing, agency } =
            *self.applications.get(&id)?;
        let relation = state.relations.find(relation)?;
        let amount = fen(amount);
        Some(ApplicationRecord { relation, amount, expiry, made, lapses, state: standing, agency })
    }

    fn relation_in(&self, state: &State, id: RelationId, bond: &Bond) -> Option<RelationRecord> {
        let standing = match bond.phase {
            Phase::Waiting => {
                RelationState::Proposed { by_donor: bond.by == bond.donor, lapses: bond.lapses }
            }
            Phase::Living => RelationState::Active,
            Phase::Dropped => RelationState::Closed,
            Phase::Over(cause) => RelationState::Released { cause },
        };
        let held = self.held(id);
        let unused = self.unused(id);
        let limit = bond.used + held + unused;
        Some(RelationRecord {
            donor: state.persons.find(bond.donor)?,
            beneficiary: state.persons.find(bond.beneficiary)?,
            kinship: bond.kin,
            state: standing,
            sequence: bond.number,
            limit: fen(limit),
            used: fen(bond.used),
            held: fen(held),
            unused: fen(unused),
            imported: bond.imported.map(fen),
            historic_until: fen(bond.historic_until),
            returned: Sum::new(if bond.aid.is_some() { 0 } else { self.granted(id) - limit }.into()),
            expires: bond.expires,
            swept: bond.swept,
            offers: self.open_offers(id).into_iter().filter_map(|id| state.offers.find(id)).collect(),
            raised: bond.raised,
            direct: bond.aid.map(|Aid { limits, month }| {
                let others = bond.months.iter().map(|month| (*month, fen(self.drawn(id, *month))));
                let others = (!bond.months.is_empty()).then(|| others.collect());
                Box::new(Direct { limits, month, spent: fen(self.drawn(id, month)), others })
            }),
            counter: (bond.counter != Counter::default()).then(|| Box::new(bond.counter)),
            end: self.ends.get(&id).copied().flatten().map(Box::new),
        })
    }

    fn offer_in(&self, state: &State, id: OfferId) -> Option<state::OfferRecord> {
        let &super::OfferRecord { relation, amount, expiry, made, returns, state: standing } =
            self.offers.get(&id)?;
        let relation = state.relations.find(relation)?;
        Some(state::OfferRecord { relation, amount, expiry, made, returns, state: standing })
    }

    fn hold_in(&self, state: &State, id: HoldId) -> Option<state::HoldRecord> {
        let record = self.holds.get(&id)?;
        let leg = |&HeldLeg { relation, amount, .. }: &HeldLeg| {
            Some(state::HeldLeg { relation: state.relations.find(relation)?, amount })
        };
        Some(state::HoldRecord {
            beneficiary: state.persons.find(record.beneficiary)?,
            institution: record.institution,
            med_type: record.med_type,
            area: record.area,
            usage: record.usage,
            at: record.at,
            expires: record.expires,
            amount: record.amount,
            own: record.own,
            legs: record.legs.iter().map(leg).collect::<Option<_>>()?,
            cash: record.cash,
            own_first: record.own_first,
            state: match record.state {
                HoldState::Held => state::HoldState::Held,
                HoldState::Confirmed(payment) => state::HoldState::Confirmed(state.payments.find(payment)?),
                HoldState::Voided => state::HoldState::Voided,
                HoldState::TimedOut => state::HoldState::TimedOut,
            },
            invoice: record.invoice.clone(),
            skipped: (!record.skipped.is_empty()).then(|| record.skipped.as_slice().into()),
            own_skipped: record.own_skipped,
        })
    }

    fn payment_in(&self, state: &State, id: PaymentId) -> Option<state::PaymentRecord> {
        let record = self.bills.get(&id)?;
        let find = |id: Option<PaymentId>| id.and_then(|id| state.payments.find(id));
        let leg = |&Leg { relation, donor, area, amount, refunded }: &Leg| {
            let shares = |bill: &PaymentRecord| bill.legs.iter().any(|leg| leg.donor == donor);
            let previous = find(self.payment_before(id, shares));
            Some(state::Leg { relation: state.relations.find(relation)?, area, amount, refunded, previous })
        };
        Some(state::PaymentRecord {
            beneficiary: state.persons.find(record.beneficiary)?,
            insurance: record.insurance,
            home: record.home,
            payee: record.payee,
            area: record.area,
            at: record.at,
            authorised: record.authorised,
            usage: record.usage,
            amount: record.amount,
            own: record.own,
            legs: record.legs.iter().map(leg).collect::<Option<_>>()?,
            cash: record.cash,
            cash_refunded: record.cash_refunded,
            own_first: record.own_first,
            reinstated: record.reinstated,
            reversed: record.reversed,
            invoice: record.invoice.clone(),
            skipped: (!record.skipped.is_empty()).then(|| record.skipped.as_slice().into()),
            own_skipped: record.own_skipped,
            cancellations: (!record.cancellations.is_empty()).then(|| {
                let refund = record.cancelled_by.and_then(|refund| state.refunds.find(refund));
                Box::new(state::Cancellations { refund, all: record.cancellations.iter().copied().collect() })
            }),
            previous: find(self.payment_before(id, |bill| bill.beneficiary == record.beneficiary)),
            last_refund: self.refund_before(state, id, None),
        })
    }

    fn invoice_in(&self, state: &State, shop: Institution, name: Reference) -> Option<InvoiceRecord> {
        let spent = |at: &Position| match state.holds.find(HoldId(*at)) {
            Some(hold) => Some(Spent::Held(hold)),
            None => state.payments.find(PaymentId(*at)).map(Spent::Paid),
        };
        Some(InvoiceRecord {
            billed: self.claims.get(&(shop, name)).and_then(spent),
            payments: self
                .referred(shop, name)
                .iter()
                .filter_map(|id| Some((state.payments.find(*id)?, self.requests[&id.0])))
                .collect(),
        })
    }

    fn refund_in(&self, state: &State, id: RefundId) -> Option<state::RefundRecord> {
        let record = self.refunds.get(&id)?;
        let part = |&RefundPart { place, amount, to }: &RefundPart| {
            let to = match to {
                Destination::Quota(area) => state::Destination::Quota(area),
                Destination::Account(area) => state::Destination::Account(area),
                Destination::Transit(case) => state::Destination::Transit(state.cases.find(case)?),
            };
            Some(state::RefundPart { place, amount, to })
        };
        Some(state::RefundRecord {
            payment: state.payments.find(record.payment)?,
            at: record.at,
            amount: record.amount,
            cash: record.cash,
            own: record.own.as_ref().and_then(part),
            legs: record.legs.iter().map(part).collect::<Option<_>>()?,
            undoes: record.undoes.and_then(|id| state.refunds.find(id)),
            undone: record.undone,
            recovery: record.recovery.map(Box::new),
            previous: self.refund_before(state, record.payment, Some(id)),
        })
    }

    fn case_in(&self, state: &State, id: CaseId) -> Option<state::CaseRecord> {
        let record = self.cases.get(&id)?;
        Some(state::CaseRecord {
            person: state.persons.find(record.person)?,
            from: record.from,
            to: record.to,
            state: record.state,
            balance: fen(self.pocket(Pocket::Transit(id))),
            applied: record.applied,
            accepted: record.accepted,
            source_due: record.source_due,
            due: record.due,
            ended: record.ended,
            overdue: record.overdue,
            waiting: record.waiting.clone(),
        })
    }

    fn posted_in(&self, state: &State, at: Position) -> Option<state::PortabilityRecord> {
        let super::PortabilityRecord { case, at, to, lines } = self.portability.get(&at)?.clone();
        Some(state::PortabilityRecord { case: state.cases.find(case)?, at, to, lines })
    }
}
