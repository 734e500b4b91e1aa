//! Redacts a payment, a hold or a refund to the shares of the donors whose data a viewer may read.
//!
//! A donor binds a relative unilaterally, so the relative has never agreed to show the bill. The donor sees
//! the day, the institution and the donor's own amount. The area whose accounts have paid also sees what its
//! statement has: the reference, the number of the bill, the fee and the case of a recovery. A viewer who may
//! read the patient's or the payee's data sees everything.
//!
//! A redacted record is built from the fields that may be shown, so a new field stays hidden until it is
//! listed here. Its amounts still add up: the amount is the sum of its legs, and all other parts are zero.

use super::authorization::{Parties, Viewer};
use ::ledger::decision::{LegRefunded, Skipped};
use ::ledger::query::bills;
use ::ledger::state::{HoldNo, Payee, PaymentNo, PersonNo, RefundNo, RelationNo};
use ::ledger::{Area, Event, Fen, Institution, RelationId, State};
use proto::v1::{self as pb, PaymentState, event::Kind};

/// The value of redacted amounts.
const REDACTED_AMOUNT: &str = "0.00";

/// The parties of a payment or a hold.
#[derive(Clone)]
pub(super) struct BillParties {
    beneficiary: PersonNo,
    institution: Option<Institution>,
    /// The areas of the payee and of the patient.
    areas: Vec<Area>,
    sources: Vec<PaymentSource>,
}

/// A relation that has paid, or was skipped.
#[derive(Clone, Copy)]
struct PaymentSource {
    relation: RelationNo,
    /// The area that owes this relation's share. None for a hold, and for a skipped relation.
    payer: Option<Area>,
}

/// How much of a bill a viewer sees.
pub(super) enum Disclosure {
    Whole,
    Parts(VisibleShares),
}

/// The parts of a bill that a viewer sees.
pub(super) struct VisibleShares {
    relations: Vec<RelationId>,
    /// True if the viewer acts for an area that owes a share, whose statement shows the bill's details
    /// anyway.
    has_invoice: bool,
}

impl BillParties {
    pub(super) fn of_payment(state: &State, payment: PaymentNo) -> BillParties {
        let record = &state.payments[payment];
        let institution = match record.payee {
            Payee::Institution(institution, _) => Some(institution),
            Payee::Premium(..) => None,
        };
        let legs =
            record.legs.iter().map(|leg| PaymentSource { relation: leg.relation, payer: Some(leg.area) });
        BillParties {
            beneficiary: record.beneficiary,
            institution,
            areas: vec![record.area, record.home, record.own.area],
            sources: legs.chain(skipped_sources(state, record.skipped.as_deref())).collect(),
        }
    }

    pub(super) fn of_hold(state: &State, hold: HoldNo) -> BillParties {
        let record = &state.holds[hold];
        let legs = record.legs.iter().map(|leg| PaymentSource { relation: leg.relation, payer: None });
        BillParties {
            beneficiary: record.beneficiary,
            institution: Some(record.institution),
            areas: vec![record.area],
            sources: legs.chain(skipped_sources(state, record.skipped.as_deref())).collect(),
        }
    }

    /// The bill that one of a transaction's events is about.
    pub(super) fn of_event(state: &State, events: &[Event], number: usize) -> Option<BillParties> {
        match *events.get(number)? {
            Event::SpendAuthorised { hold, .. } | Event::HoldReleased { hold, .. } => {
                Some(BillParties::of_hold(state, state.holds.find(hold)?))
            }
            Event::Settled { payment, .. }
            | Event::Refunded { payment, .. }
            | Event::RefundUndone { payment, .. }
            | Event::PaymentReversed { payment, .. }
            | Event::Recovered { payment, .. }
            | Event::DebtSet { payment, .. } => {
                Some(BillParties::of_payment(state, state.payments.find(payment)?))
            }
            // The preceding event identifies what was reversed.
            Event::Reversed { .. } => BillParties::of_event(state, events, number.checked_sub(1)?),
            _ => None,
        }
    }

    /// What a query shows to a viewer, by the areas that the persons have now.
    pub(super) fn disclosure(&self, state: &State, viewer: &Viewer) -> Disclosure {
        let reads_payee = |code| viewer.is_party(state, &Parties::institution(code));
        if viewer.may_see(state, self.beneficiary) || self.institution.is_some_and(reads_payee) {
            return Disclosure::Whole;
        }
        let reads_area = |area| viewer.is_party(state, &Parties::area(area));
        self.disclosure_to_third_party(state, reads_area, |relation| {
            viewer.may_see(state, state.relations[relation].donor)
        })
    }

    /// The disclosure for a viewer who may read neither the patient's nor the institution's data.
    pub(super) fn disclosure_to_third_party(
        &self,
        state: &State,
        reads_area: impl Fn(Area) -> bool,
        reads_donor: impl Fn(RelationNo) -> bool,
    ) -> Disclosure {
        if self.areas.iter().copied().any(&reads_area) {
            return Disclosure::Whole;
        }
        let owes = |source: &PaymentSource| source.payer.is_some_and(&reads_area);
        let own = self.sources.iter().filter(|source| owes(source) || reads_donor(source.relation));
        Disclosure::Parts(VisibleShares {
            relations: own.map(|source| state.relations.key(source.relation)).collect(),
            has_invoice: self.sources.iter().any(owes),
        })
    }
}

/// True for the events of transactions that may have a bill's details, or the amount of a refund.
pub(super) fn reveals_bill(event: &Event) -> bool {
    matches!(
        event,
        Event::SpendAuthorised { .. }
            | Event::Settled { .. }
            | Event::Refunded { .. }
            | Event::RefundUndone { .. }
            | Event::PaymentReversed { .. }
            | Event::Recovered { .. }
            | Event::DebtSet { .. }
    )
}

fn skipped_sources<'a>(
    state: &'a State,
    skipped: Option<&'a [Skipped]>,
) -> impl Iterator<Item = PaymentSource> + 'a {
    let relations = skipped.into_iter().flatten().filter_map(|entry| state.relations.find(entry.relation));
    relations.map(|relation| PaymentSource { relation, payer: None })
}

fn sum(amounts: impl Iterator<Item = Fen>) -> i128 {
    amounts.map(|amount| i128::from(amount.get())).sum()
}

impl VisibleShares {
    pub(super) fn has(&self, state: &State, relation: RelationNo) -> bool {
        self.relations.contains(&state.relations.key(relation))
    }

    /// The same as `has`, for the id in a message.
    fn includes_relation_id(&self, relation: &str) -> bool {
        wire::relation_from_proto("relation", relation).is_ok_and(|id| self.relations.contains(&id))
    }

    /// Keeps only the items whose relation the viewer may see.
    fn retain_visible<T>(&self, mut items: Vec<T>, relation: impl Fn(&T) -> &String) -> Vec<T> {
        items.retain(|item| self.includes_relation_id(relation(item)));
        items
    }

    /// True if the viewer may know the payment's reference and the number of its bill.
    pub(super) fn may_see_bill_number(&self) -> bool {
        self.has_invoice
    }

    /// The viewer's part of a payment, without its refunds and its shares in the clearing.
    pub(super) fn payment(&self, state: &State, payment: PaymentNo, whole: pb::Payment) -> pb::Payment {
        let record = &state.payments[payment];
        let legs = || record.legs.iter().filter(|leg| self.has(state, leg.relation));
        let amount = sum(legs().map(|leg| leg.amount));
        let refunded = sum(legs().map(|leg| leg.refunded));
        let payment_state = match refunded {
            _ if record.reversed => PaymentState::Reversed,
            0 => PaymentState::Paid,
            _ if refunded == amount => PaymentState::Refunded,
            _ => PaymentState::PartlyRefunded,
        };
        let part = pb::Payment {
            partial: true,
            payment: whole.payment,
            beneficiary: whole.beneficiary,
            institution: whole.institution,
            area: whole.area,
            at: whole.at,
            authorised_at: whole.authorised_at,
            usage: whole.usage,
            premium: whole.premium,
            premium_year: whole.premium_year,
            amount: wire::format_signed_yuan(amount),
            aid: wire::format_signed_yuan(amount),
            refunded: wire::format_signed_yuan(refunded),
            legs: self.retain_visible(whole.legs, |leg| &leg.relation),
            own: Some(pb::OwnPart {
                area: String::new(),
                amount: REDACTED_AMOUNT.into(),
                refunded: REDACTED_AMOUNT.into(),
            }),
            cash: REDACTED_AMOUNT.into(),
            cash_refunded: REDACTED_AMOUNT.into(),
            reversed: whole.reversed,
            state: payment_state.into(),
            skipped: self.retain_visible(whole.skipped, |entry| &entry.relation),
            obstacles: self.retain_visible(whole.obstacles, |obstacle| &obstacle.relation),
            ..Default::default()
        };
        if !self.has_invoice {
            return part;
        }
        pb::Payment {
            reference: whole.reference,
            bill: whole.bill,
            total: whole.total,
            fund: whole.fund,
            ..part
        }
    }

    /// Redacts the row of a bill to the viewer's share of `payment`.
    pub(super) fn bill(
        &self,
        state: &State,
        payment: PaymentNo,
        row: &bills::Row,
        whole: pb::BillRow,
    ) -> pb::BillRow {
        let mut parts = bills::parts(state, payment);
        parts.retain(|part| self.has(state, part.relation));
        let plus = |sum: Fen, amount| sum.checked_add(amount).expect("no more than the personal share");
        let recovered = parts.iter().map(|part| part.recovered).fold(Fen::ZERO, plus).min(row.recovered);
        let aid = parts.iter().map(|part| part.paying).fold(recovered, plus);
        let paid = wire::payment_to_proto(state, payment);
        pb::BillRow {
            partial: true,
            payment: paid.payment,
            at: paid.at,
            beneficiary: whole.beneficiary,
            institution: whole.institution,
            area: whole.area,
            premium: whole.premium,
            premium_year: whole.premium_year,
            bill: if self.has_invoice { whole.bill } else { String::new() },
            amount: wire::format_yuan(aid),
            aid: wire::format_yuan(aid),
            recovered: wire::format_yuan(recovered),
            own: REDACTED_AMOUNT.into(),
            debt: REDACTED_AMOUNT.into(),
            state: wire::bill_state(aid, recovered).into(),
            obstacles: self.retain_visible(whole.obstacles, |obstacle| &obstacle.relation),
            payers: wire::payers_to_proto(state, &parts),
            ..Default::default()
        }
    }

    /// The viewer's part of a hold.
    pub(super) fn hold(&self, state: &State, hold: HoldNo) -> pb::Hold {
        let whole = wire::hold_to_proto(state, hold);
        let legs = state.holds[hold].legs.iter().filter(|leg| self.has(state, leg.relation));
        pb::Hold {
            partial: true,
            hold: whole.hold,
            beneficiary: whole.beneficiary,
            institution: whole.institution,
            area: whole.area,
            usage: whole.usage,
            at: whole.at,
            expires_at: whole.expires_at,
            amount: wire::format_signed_yuan(sum(legs.map(|leg| leg.amount))),
            legs: self.retain_visible(whole.legs, |leg| &leg.relation),
            own: REDACTED_AMOUNT.into(),
            cash: REDACTED_AMOUNT.into(),
            state: whole.state,
            payment: whole.payment,
            skipped: self.retain_visible(whole.skipped, |entry| &entry.relation),
            ..Default::default()
        }
    }

    /// The viewer's part of a refund. None if the refund has returned only the money of others.
    pub(super) fn refund(&self, state: &State, refund: RefundNo) -> Option<pb::RefundRecord> {
        let record = &state.refunds[refund];
        let whole = wire::refund_to_proto(state, refund);
        let paid = state.payments[record.payment].legs.iter().enumerate();
        let places: Vec<usize> =
            paid.filter(|(_, leg)| self.has(state, leg.relation)).map(|(place, _)| place).collect();

        // Renumbers the legs to match their positions in the redacted payment.
        let parts = record.legs.iter().zip(whole.legs).filter_map(|(part, message)| {
            let (leg, _) = (0..).zip(&places).find(|(_, place)| **place == usize::from(part.place))?;
            Some((part.amount, pb::RefundPart { leg, ..message }))
        });
        let (amounts, legs): (Vec<Fen>, Vec<pb::RefundPart>) = parts.unzip();
        (!legs.is_empty()).then(|| pb::RefundRecord {
            partial: true,
            refund: whole.refund,
            payment: whole.payment,
            at: whole.at,
            amount: wire::format_signed_yuan(sum(amounts.into_iter())),
            cash: REDACTED_AMOUNT.into(),
            legs,
            undoes: whole.undoes,
            undone: whole.undone,
            recovered_by: whole.recovered_by,
            file: whole.file.filter(|_| self.has_invoice),
            ..Default::default()
        })
    }

    /// The viewer's part of an event about a bill. None if it has returned only the money of others.
    pub(super) fn event(&self, event: &Event, mut message: pb::FeedEvent) -> Option<pb::FeedEvent> {
        let returned: &[LegRefunded] = match event {
            Event::HoldReleased { legs, .. }
            | Event::Refunded { legs, .. }
            | Event::RefundUndone { legs, .. } => legs,
            _ => &[],
        };
        let returned = returned.iter().filter(|leg| self.relations.contains(&leg.relation));
        let returned = sum(returned.map(|leg| leg.amount));

        message
            .parties
            .retain(|party| party.relation.is_empty() || self.includes_relation_id(&party.relation));
        let kind = message.event.as_mut()?.kind.as_mut()?;
        if let Kind::Settled(pb::Settled { own, cash, .. })
        | Kind::SpendAuthorised(pb::SpendAuthorised { own, cash, .. })
        | Kind::Refunded(pb::Refunded { own, cash, .. })
        | Kind::RefundUndone(pb::RefundUndone { own, cash, .. }) = kind
        {
            *own = REDACTED_AMOUNT.into();
            *cash = REDACTED_AMOUNT.into();
        }
        match kind {
            Kind::Settled(pb::Settled { legs, skipped, own_skipped, .. })
            | Kind::SpendAuthorised(pb::SpendAuthorised { legs, skipped, own_skipped, .. }) => {
                legs.retain(|leg| self.includes_relation_id(&leg.relation));
                skipped.retain(|entry| self.includes_relation_id(&entry.relation));
                *own_skipped = None;
            }
            Kind::HoldReleased(pb::HoldReleased { amount, own, legs, .. })
            | Kind::Refunded(pb::Refunded { amount, own, legs, .. })
            | Kind::RefundUndone(pb::RefundUndone { amount, own, legs, .. }) => {
                legs.retain(|leg| self.includes_relation_id(&leg.relation));
                if legs.is_empty() {
                    return None;
                }
                *amount = wire::format_signed_yuan(returned);
                *own = REDACTED_AMOUNT.into();
            }
            Kind::Recovered(recovered) if !self.has_invoice => recovered.file.clear(),
            // The debt is between the payee and its area.
            Kind::DebtSet(_) => return None,
            _ => {}
        }
        Some(message)
    }
}
