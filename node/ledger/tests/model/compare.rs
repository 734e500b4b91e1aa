//! Compares the model with the real state, record by record.

use super::applications::Application;
use super::keeping::Booking;
use super::records::{Destination, HeldLeg, RefundPart};
use super::{
    DirectAid, HoldState, Insured, Leg, LifeFacts, Model, ObligationSums, PaymentRecord, Pocket, Relation,
    RelationPhase, Tally, by_date, fen, total_owed,
};
use ledger::stamp::{Day, Month};
use ledger::state::{
    self, Account, AliasRecord, ApplicationRecord, AreaRecord, BookingKey, BookingRecord, Counter, Direct,
    InvoiceRecord, LedgerRecord, MergerRecord, MoveRecord, ObligationRecord, OfferState, OptionalDetails,
    PersonRecord, ProvinceRecord, RelationRecord, RelationState, Spent, State, TallyRecord, TariffRecord,
    Use,
};
use ledger::{
    ApplicationId, Area, CaseId, HoldId, Institution, OfferId, PaymentId, Person, Position, Reference,
    RefundId, RelationId, Sum,
};
use std::collections::BTreeSet;
use std::fmt::Debug;

/// Compares the expected and the real records with these keys.
fn compare_records<K: Copy + Debug, R: PartialEq + Debug>(
    table: &str,
    keys: Vec<K>,
    actual: impl Fn(K) -> Option<R>,
    expected: impl Fn(K) -> Option<R>,
) -> Result<(), String> {
    for key in keys {
        let actual = actual(key);
        let expected = expected(key);
        if actual != expected {
            return Err(format!("{table} {key:?}\n  is        {actual:?}\n  should be {expected:?}"));
        }
    }
    Ok(())
}

fn expected_retentions(state: &State, life: &LifeFacts) -> Option<Vec<state::Retention>> {
    let retentions = life.retained.iter().map(|retained| {
        Some(state::Retention {
            refund: state.refunds.find(retained.refund)?,
            relation: retained.relation.and_then(|id| state.relations.find(id)),
            in_quota: fen(retained.in_quota),
            in_account: fen(retained.in_account),
            until: retained.until,
            unanswered: retained.unanswered,
        })
    });
    retentions.collect::<Option<Vec<_>>>().filter(|retentions| !retentions.is_empty())
}

fn expected_id_history(state: &State, life: &LifeFacts) -> Option<Box<state::IdHistory>> {
    let separations = life.undone_joins.iter().map(|join| {
        let absorbed = state.persons.find(join.absorbed)?;
        let survivor = state.persons.find(join.survivor)?;
        Some(state::UndoneJoin { absorbed, survivor, joined: join.joined, undone: join.undone })
    });
    let history = state::IdHistory {
        first_id: life.enrolled_as,
        is_key_freed: life.is_key_freed,
        lost: life.lost.clone(),
        separations: separations.collect::<Option<_>>()?,
    };
    (history != state::IdHistory::default()).then(|| Box::new(history))
}

impl Model {
    /// Compares with a state: everything, or only the changes of its last entry.
    pub fn compare(&self, state: &State, compare_all: bool) -> Result<(), String> {
        macro_rules! same {
            ($table:ident, $number:expr, $should:expr) => {
                same!($table, $number, $should, Clone::clone)
            };
            ($table:ident, $number:expr, $should:expr, $part:expr) => {{
                let name = stringify!($table);
                let table = &state.$table;
                let keys = match compare_all {
                    true => table.iter().map(|(key, _)| *key).collect(),
                    false => table.changed().collect(),
                };
                compare_records(name, keys, |key| table.get(key).map($part), $should)?;
                if compare_all && table.len() != $number {
                    return Err(format!("{} {name}, and there should be {}", table.len(), $number));
                }
            }};
        }
        macro_rules! same_on_shelf {
            ($table:ident, $number:expr, $should:expr) => {{
                let name = stringify!($table);
                let table = &state.$table;
                let keys: Vec<_> = match compare_all {
                    true => table.iter().map(|(key, _)| key).collect(),
                    false => table.changed().collect(),
                };
                if compare_all && keys.len() != $number {
                    return Err(format!("{} {name}, and there should be {}", keys.len(), $number));
                }
                compare_records(name, keys, |key| table.get(key), $should)?;
            }};
        }
        let ledger = |()| {
            let &Model {
                cluster,
                now,
                first_open_month: clearing,
                day,
                accepted_count: accepted,
                request_cutoff_ms: forgotten_before_ms,
                rule_level,
                ..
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
        compare_records("ledger", vec![()], |()| state.ledger.clone(), ledger)?;
        compare_records("past", vec![()], |()| Some(&state.past), |()| Some(&self.past))?;
        compare_records(
            "policies",
            vec![()],
            |()| Some(state.policies.clone()),
            |()| Some(by_date(&self.policies)),
        )?;

        same!(provinces, self.provinces.len(), |province| {
            let terms = self.province_terms.get(&province).map_or(vec![], |terms| by_date(terms));
            let keeping = self.account_keeping.get(&province).map(|keepers| by_date(keepers));
            let direct_sweep = self.direct_sweeps.get(&province).copied();
            Some(ProvinceRecord {
                scopes: by_date(self.provinces.get(&province)?),
                terms,
                keeping,
                catch_up: self.catch_up.get(&province).copied(),
                direct_sweep,
            })
        });
        same!(areas, self.areas.len(), |area| {
            let terms = self.area_terms.get(&area).map_or(vec![], |terms| by_date(terms));
            Some(AreaRecord {
                openings: by_date(self.areas.get(&area)?),
                terms,
                payment_run: self.payment_run(area),
            })
        });
        same!(institutions, self.institutions.len(), |institution| self
            .institutions
            .get(&institution)
            .cloned());
        same!(persons, self.persons.len(), |id| Some(self.expected_person(
            state,
            id,
            self.persons.get(&id)?
        )));
        same!(relations, self.relations.len(), |id| self.expected_relation(
            state,
            id,
            self.relations.get(&id)?
        ));
        same!(offers, self.offers.len(), |id| self.expected_offer(state, id));
        same!(holds, self.holds.len(), |id| self.expected_hold(state, id));
        same!(payments, self.payments.len(), |id| self.expected_payment(state, id));
        same!(refunds, self.refunds.len(), |id| self.expected_refund(state, id));
        same!(cases, self.cases.len(), |id| self.expected_case(state, id));
        same!(returns, self.returning().count(), |(at, donor)| {
            let amount = self.pocket(Pocket::Returning(at, state.persons.key(donor)));
            (amount > 0).then(|| fen(amount))
        });
        same!(invoices, self.invoiced().len(), |(institution, name)| self.expected_invoice(
            state,
            institution,
            name
        ));
        same!(revisions, self.revisions.len(), |key| {
            let (last, payment) = self.revisions.get(&key)?;
            let payment = payment.and_then(|payment| state.payments.find(payment));
            Some(ledger::state::RevisionRecord {
                revision: last.revision,
                amount: last.amount,
                payment,
                replaced: self.replaced_recoveries.get(&key).copied(),
            })
        });
        same_on_shelf!(shortfalls, self.shortfalls.len(), |key| {
            let super::revisions::Shortfall { revision, position, patient, reasons } =
                self.shortfalls.get(&key)?.clone();
            Some(state::Shortfall {
                revision,
                position,
                beneficiary: state.persons.find(patient)?,
                skipped: reasons,
            })
        });
        let claim = |payment| {
            let id = state.payments.key(payment);
            self.claims.get(&id).map(|claim| (claim.withdrawn, self.debt(id), claim.file))
        };
        same!(debts, self.claims.len(), claim, |debt| (debt.withdrawn.get(), debt.owed.get(), debt.file));
        same!(debt_changes, self.debt_bookings.len(), |position| {
            let super::withdrawals::DebtBooking { payment, at, from, to, file } =
                *self.debt_bookings.get(&position)?;
            Some(state::DebtChange {
                payment: state.payments.find(payment)?,
                at,
                from: fen(from),
                to: fen(to),
                file,
            })
        });
        same!(waivers, self.waivers.len(), |position| {
            let super::disbursements::Waiver { payment, at, from, to } = *self.waivers.get(&position)?;
            Some(state::Waiver { payment: state.payments.find(payment)?, at, from: fen(from), to: fen(to) })
        });
        same_on_shelf!(disbursements, self.disbursements.len(), |key| {
            self.disbursements.iter().find(|row| row.key == key).map(|row| row.record)
        });
        same_on_shelf!(institution_names, self.institution_names.len(), |code| {
            self.institution_names.get(&code).cloned()
        });
        same!(exports, self.exports.len(), |office| self.exports.get(&office).copied());
        same!(export_files, self.export_files.len(), |file| self.export_files.get(&file).copied());
        same!(export_reports, self.export_reports.len(), |key| self.export_reports.get(&key).copied());
        same!(activations, self.activations.len(), |level| self.activations.get(&level).copied());
        same!(person_keys, self.person_keys.iter().count(), |()| self.person_keys.clone());
        same!(program_reports, self.program_reports.len(), |key| self.program_reports.get(&key).copied());
        same_on_shelf!(sums_reports, self.sums_reports.len(), |code| self.sums_reports.get(&code).cloned());
        same_on_shelf!(lost_bills, self.lost_bills.len(), |bill| self.lost_bills.get(&bill).copied());
        same!(portability, self.portability.len(), |at| self.expected_portability(state, at));
        same_on_shelf!(premiums, self.premiums.len(), |(person, premium, year)| {
            let payment = self.premiums.get(&(state.persons.key(person), premium, year))?;
            state.payments.find(*payment)
        });
        same_on_shelf!(further_premiums, self.further_premiums.len(), |(person, premium, year)| {
            let payments = self.further_premiums.get(&(state.persons.key(person), premium, year))?;
            payments.iter().map(|payment| state.payments.find(*payment)).collect::<Option<Vec<_>>>()
        });
        same!(calendars, self.calendars.len(), |year| self.calendars.get(&year).cloned());
        same!(restrictions, self.restrictions.len().min(1), |()| {
            let (_, _, last) = self.restrictions.last()?;
            let unset = Default::default();
            let newest_first = || self.restrictions.iter().rev().chain([&unset]);
            Some(ledger::state::RestrictionsRecord {
                seals_from: last.seals_from,
                seals_set_in: newest_first().take_while(|set| set.2.seals_from == last.seals_from).last()?.0,
                removed_nodes: last.removed_nodes.clone(),
                revocation_lists: last.revocation_lists.clone(),
                lists_set_at: newest_first()
                    .take_while(|set| set.2.revocation_lists == last.revocation_lists)
                    .last()?
                    .1,
            })
        });
        same!(tariffs, self.tariffs.len(), |key| {
            Some(TariffRecord { versions: by_date(self.tariffs.get(&key)?) })
        });
        let pairs: BTreeSet<_> =
            self.obligations.keys().map(|(month, payer, payee, _)| (month, payer, payee)).collect();
        same!(obligations, pairs.len(), |(month, payer, payee)| {
            let debts = Use::ALL.map(|usage| self.obligations.get(&(month, payer, payee, usage)));
            let record = |&ObligationSums { charged, refunded }: &ObligationSums| ObligationRecord {
                charged: Sum::new(charged),
                refunded: Sum::new(refunded),
            };
            debts.iter().any(Option::is_some).then(|| debts.map(|sums| sums.map(record).unwrap_or_default()))
        });
        let months: BTreeSet<_> = self.obligations.keys().map(|(month, ..)| *month).collect();
        let debtors = |month: &Month| {
            let debts = self.debts(*month, &[]).into_keys();
            debts.map(|(payer, _)| payer).collect::<BTreeSet<_>>().len()
        };
        same!(usages, months.iter().map(debtors).sum::<usize>(), |(month, province)| {
            let owed = total_owed(&self.debts(month, &[]), province);
            (owed > 0).then(|| Sum::new(owed))
        });
        same!(tallies, self.tallies.len(), |key| {
            let Tally { paid, refunded, count, count_back } = *self.tallies.get(&key)?;
            let paid = Sum::new(paid);
            let refunded = Sum::new(refunded);
            Some(TallyRecord { paid, refunded, count, count_back })
        });
        same!(periods, self.periods.len(), |month| self.periods.get(&month).cloned());
        same_on_shelf!(lines, self.lines.len(), |line| self.lines.get(&line).cloned());
        same!(funds, self.funds.len(), |province| self.funds.get(&province).copied());
        same!(grants, self.grants.len(), |at| self.expected_grant(state, at));
        same!(bookings, self.bookings.len(), |(area, name)| self.expected_booking(state, area, name));
        same!(applications, self.applications.len(), |id| self.expected_application(state, id));
        let moving_transactions = self.moves.chunk_by(|first, next| first.0 == next.0).count();
        same!(moves, moving_transactions, |at| self.expected_move(state, at));
        same!(aliases, self.aliases.len(), |id| Some(AliasRecord {
            person: state.persons.find(*self.aliases.get(&id)?)?,
            holders: self.holders.get(&id).map(|holders| {
                holders
                    .iter()
                    .map(|(at, holder)| (*at, holder.and_then(|id| state.persons.find(id))))
                    .collect()
            }),
        }));
        same!(mergers, self.mergers.len(), |area| self
            .mergers
            .get(&area)
            .map(|&(pool, month)| MergerRecord { pool, month }));
        same!(days, self.days.len(), |day| self.days.get(&day).copied());
        // The model does not calculate fingerprints.
        let memory =
            |id| self.remembered.get(&id).map(|remembered| (remembered.first.clone(), remembered.at));
        same!(requests, self.remembered.len(), memory, |record| (record.first(), record.at));
        Ok(())
    }

    // The expected records, with the numbers of the real state in place of ids.

    fn expected_person(&self, state: &State, id: Person, insured: &Insured) -> PersonRecord {
        let life_facts = &insured.life;
        let raises_on = |day: Day| {
            (day, insured.raises.iter().filter(|raised| **raised == day && day != Day(0)).count() as u16)
        };
        let last = insured.raises.last().copied();
        let (raised_on, raises) = raises_on(last.unwrap_or(Day(0)));
        let life = OptionalDetails {
            ids: life_facts.ids.clone(),
            joined: life_facts.joined.iter().filter_map(|id| state.persons.find(*id)).collect(),
            raises: life_facts.days.iter().copied().map(raises_on).collect(),
            joined_to: life_facts.joined_to.and_then(|(at, id)| Some((at, state.persons.find(id)?))),
            termination: life_facts.termination,
            death: life_facts.death,
            uncovered: life_facts.uncovered,
            provisional: life_facts.provisional,
            retentions: expected_retentions(state, life_facts),
            id_history: expected_id_history(state, life_facts),
            gap_since: life_facts.gap_since,
            account_stop: life_facts.account_stop.map(Box::new),
        };
        let offers = self.offers.values().filter(|offer| offer.state == OfferState::Open);
        let offers = offers.filter(|offer| self.relations[&offer.relation].donor == id).count() as u16;
        let account = insured.recorded_areas.account.map(|area| Account {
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
            insurance: insured.insurance,
            area: insured.recorded_areas.insurance,
            status: insured.status,
            retired: insured.retired,
            wallet_active: insured.wallet_active,
            wallet_closed: insured.wallet_closed,
            suspended: insured.suspended.map(Box::new),
            transfer: insured.transfer.and_then(|case| state.cases.find(case)),
            failed_transfer: insured.failed_transfer.and_then(|case| state.cases.find(case)),
            releasing: insured.releasing,
            holds: self.party_to_holds(id),
            account,
            donors: self.donors(id).into_iter().filter_map(|id| state.relations.find(id)).collect(),
            last: self.expected_last(state, id),
            moved: moved.and_then(|at| state.moves.find(at)),
            life: (life != OptionalDetails::default()).then(|| Box::new(life)),
        }
    }

    /// The moves of a transaction, that of a donor first.
    fn expected_move(&self, state: &State, at: Position) -> Option<MoveRecord> {
        let donor = self.relations.get(&RelationId(at)).map(|relation| relation.donor);
        let mut moves: Vec<_> = self.moves.iter().filter(|(moved, _)| *moved == at).collect();
        moves.sort_by_key(|(_, (person, _))| Some(*person) == donor);
        moves.into_iter().fold(None, |second, &(_, (person, left))| {
            let previous = self.move_before(at, person).and_then(|at| state.moves.find(at));
            Some(MoveRecord {
                person: state.persons.find(person)?,
                left,
                previous,
                second: second.map(Box::new),
                at: self.move_times.get(&at).copied(),
            })
        })
    }

    fn expected_booking(&self, state: &State, area: Area, name: BookingKey) -> Option<BookingRecord> {
        let mut named = self.bookings.iter().filter(|(at, booking)| {
            booking.area == area
                && match name {
                    BookingKey::Reference(reference) => booking.reference == Some(reference),
                    BookingKey::Position(made) | BookingKey::Second(made) => {
                        booking.reference.is_none() && made == *at
                    }
                }
        });
        let &(position, Booking { person, booked, amount, at, .. }) =
            named.nth(usize::from(matches!(name, BookingKey::Second(_))))?;
        Some(BookingRecord { person: state.persons.find(person)?, booked, amount: fen(amount), position, at })
    }

    fn expected_application(&self, state: &State, id: ApplicationId) -> Option<ApplicationRecord> {
        let Application { relation, amount, expiry, made, lapses, state: current_state, agency } =
            *self.applications.get(&id)?;
        let relation = state.relations.find(relation)?;
        let amount = fen(amount);
        Some(ApplicationRecord { relation, amount, expiry, made, lapses, state: current_state, agency })
    }

    fn expected_relation(
        &self,
        state: &State,
        id: RelationId,
        relation: &Relation,
    ) -> Option<RelationRecord> {
        let current_state = match relation.phase {
            RelationPhase::Proposed => RelationState::Proposed {
                by_donor: relation.proposer == relation.donor,
                lapses: relation.lapses,
            },
            RelationPhase::Active => RelationState::Active,
            RelationPhase::Closed => RelationState::Closed,
            RelationPhase::Released(cause) => RelationState::Released { cause },
        };
        let held = self.held(id);
        let unused = self.unused(id);
        let limit = relation.used + held + unused;
        Some(RelationRecord {
            donor: state.persons.find(relation.donor)?,
            beneficiary: state.persons.find(relation.beneficiary)?,
            kinship: relation.kinship,
            state: current_state,
            sequence: relation.number,
            limit: fen(limit),
            used: fen(relation.used),
            held: fen(held),
            unused: fen(unused),
            imported: relation.imported.map(fen),
            historic_until: fen(relation.historic_until),
            returned: Sum::new(if relation.direct.is_some() { 0 } else { self.granted(id) - limit }.into()),
            expires: relation.expires,
            swept: relation.swept,
            offers: self.open_offers(id).into_iter().filter_map(|id| state.offers.find(id)).collect(),
            raised: relation.raised,
            direct: relation.direct.clone().map(|DirectAid { limits, month, highest }| {
                let bounds = highest.iter().map(|&(month, highest)| state::MonthlyLimitUsage {
                    month,
                    highest: fen(highest),
                    spent: fen(self.drawn_in_month(id, month)),
                });
                let bounds = (!highest.is_empty()).then(|| bounds.collect());
                let others =
                    relation.months.iter().map(|month| (*month, fen(self.drawn_in_month(id, *month))));
                let others = (!relation.months.is_empty()).then(|| others.collect());
                Box::new(Direct { limits, month, spent: fen(self.drawn_in_month(id, month)), others, bounds })
            }),
            counter: (relation.counter != Counter::default()).then(|| Box::new(relation.counter)),
            end: self.ends.get(&id).copied().flatten().map(Box::new),
            reclaimable: relation.reclaimable.map(|sum| Box::new(Sum::new(sum.into()))),
        })
    }

    fn expected_offer(&self, state: &State, id: OfferId) -> Option<state::OfferRecord> {
        let &super::OfferRecord { relation, amount, expiry, made, returns, state: current_state } =
            self.offers.get(&id)?;
        let relation = state.relations.find(relation)?;
        Some(state::OfferRecord { relation, amount, expiry, made, returns, state: current_state })
    }

    fn expected_hold(&self, state: &State, id: HoldId) -> Option<state::HoldRecord> {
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

    fn expected_payment(&self, state: &State, id: PaymentId) -> Option<state::PaymentRecord> {
        let record = self.payments.get(&id)?;
        let find = |id: Option<PaymentId>| id.and_then(|id| state.payments.find(id));
        let leg = |&Leg { relation, donor, area, amount, refunded }: &Leg| {
            let shares = |payment: &PaymentRecord| payment.legs.iter().any(|leg| leg.donor == donor);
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
            previous: find(self.payment_before(id, |payment| payment.beneficiary == record.beneficiary)),
            last_refund: self.refund_before(state, id, None),
        })
    }

    fn expected_invoice(
        &self,
        state: &State,
        institution: Institution,
        name: Reference,
    ) -> Option<InvoiceRecord> {
        let spent = |at: &Position| match state.holds.find(HoldId(*at)) {
            Some(hold) => Some(Spent::Held(hold)),
            None => state.payments.find(PaymentId(*at)).map(Spent::Paid),
        };
        Some(InvoiceRecord {
            billed: self.billed.get(&(institution, name)).and_then(spent),
            payments: self
                .payments_with_reference(institution, name)
                .iter()
                .filter_map(|id| Some((state.payments.find(*id)?, self.requests[&id.0])))
                .collect(),
        })
    }

    fn expected_refund(&self, state: &State, id: RefundId) -> Option<state::RefundRecord> {
        let record = self.refunds.get(&id)?;
        let part = |&RefundPart { leg_index, amount, to }: &RefundPart| {
            let to = match to {
                Destination::Quota(area) => state::Destination::Quota(area),
                Destination::Account(area) => state::Destination::Account(area),
                Destination::Transit(case) => state::Destination::Transit(state.cases.find(case)?),
            };
            Some(state::RefundPart { place: leg_index, amount, to })
        };
        Some(state::RefundRecord {
            whole: self.whole_refunds.contains(&id).then_some(()),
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

    fn expected_case(&self, state: &State, id: CaseId) -> Option<state::CaseRecord> {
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
            kept_status: record.kept_status,
        })
    }

    fn expected_portability(&self, state: &State, at: Position) -> Option<state::PortabilityRecord> {
        let super::PortabilityRecord { case, at, to, lines } = self.portability.get(&at)?.clone();
        Some(state::PortabilityRecord { case: state.cases.find(case)?, at, to, lines })
    }
}
