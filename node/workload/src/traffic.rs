//! The random workload of a country: bills, payments, refunds, holds, and changes of relations and quotas.

use crate::bills::{Bills, Revision};
use crate::sample::remember;
use crate::{
    Family, Request, accept, credit, hospital, person, pharmacy, propose, reduce_quota, refund, release,
    set_quota, settle, yuan,
};
use client::v1::set_quota::Expiry;
use client::v1::{self, transaction::Call};
use client::{Caller, Premium, Reason, Yuan};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The kind of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The first revision of a bill is sent.
    Bill,
    /// A later revision lowers a bill, or cancels it.
    Revise,
    /// A later revision undoes the last one.
    Undo,
    /// A revision arrives after a higher one.
    LateRevision,
    /// A revision is sent again, with a new request id.
    RepeatedRevision,
    /// A province funds quota from an account that it holds.
    FundQuota,
    /// A patient's out-of-pocket share is paid.
    Settle,
    /// A settlement is undone, in part or whole.
    Refund,
    /// The money for a payment is set aside.
    Hold,
    /// A hold is confirmed or voided.
    Confirm,
    /// The premium of the next year is paid.
    PayPremium,
    /// An account gets money.
    Credit,
    /// A donor proposes a relation, mostly to a person of another family.
    Propose,
    Accept,
    Release,
    SetQuota,
    ReduceQuota,
    /// A beneficiary accepts an offer of quota.
    AcceptOffer,
    /// A beneficiary clears the priority order of the donors.
    SetPriority,
}

/// The weight of each kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestMix(pub Vec<(Kind, u32)>);

/// The shape of a workload.
#[derive(Clone, Debug)]
pub struct TrafficProfile {
    pub mix: RequestMix,
    /// The largest amount, in fen.
    pub max_amount: u64,
    /// The share of payments that ask for all or nothing.
    pub all_or_nothing_ratio: f64,
    /// The share of unusual requests: payments without the own account or in another area, bills that
    /// are not exact, quotas that expire soon, and requests about new relations.
    pub unusual_ratio: f64,
}

/// A payment that can be refunded.
#[derive(Clone, Debug)]
pub struct RefundablePayment {
    pub payment: String,
    /// The institution, or the person who has paid a premium.
    pub refunder: Caller,
    /// Its amount, in fen.
    pub fen: u64,
    /// The part for which no refund was requested yet, in fen.
    refundable: u64,
}

/// A hold that can be confirmed or voided.
#[derive(Clone, Debug)]
struct Hold {
    id: String,
    institution: String,
}

/// A quota that the beneficiary may have to accept.
#[derive(Clone, Debug)]
struct Offer {
    id: String,
    relation: String,
}

/// The record that a request creates if it succeeds, with the data that later requests need.
#[derive(Clone, Debug)]
pub enum CreatedRecord {
    Payment { refunder: Caller, fen: u64 },
    Hold { institution: String },
    Offer { relation: String },
    Relation { donor: String, beneficiary: String },
    Nothing,
}

impl CreatedRecord {
    pub fn of(transaction: v1::Transaction) -> CreatedRecord {
        let paid = |refunder, amount: &str| CreatedRecord::Payment {
            refunder,
            fen: amount.parse().map_or(0, Yuan::fen),
        };
        match transaction.call {
            Some(Call::Settle(call)) => paid(Caller::Institution(call.institution), &call.amount),
            Some(Call::PayPremium(call)) => paid(Caller::Person(call.beneficiary), &call.amount),
            Some(Call::AuthoriseSpend(call)) => CreatedRecord::Hold { institution: call.institution },
            Some(Call::SetQuota(call)) => CreatedRecord::Offer { relation: call.relation },
            Some(Call::FundQuota(call)) => CreatedRecord::Offer { relation: call.relation },
            Some(Call::ProposeRelation(call)) => {
                CreatedRecord::Relation { donor: call.donor, beneficiary: call.beneficiary }
            }
            _ => CreatedRecord::Nothing,
        }
    }
}

/// The maximum number of new relations, of holds and of offers that are remembered.
const MAX_RECENT_RECORDS: usize = 16;

/// Generates random requests from a seed, and from the records that earlier requests have created.
#[derive(Clone, Debug)]
pub struct Traffic {
    pub families: Arc<[Family]>,
    pub rng: SmallRng,
    profile: TrafficProfile,
    payments: Vec<RefundablePayment>,
    bills: Bills,
    /// Relations between people of different families.
    new_relations: VecDeque<Family>,
    holds: VecDeque<Hold>,
    offers: VecDeque<Offer>,
}

impl Traffic {
    pub fn new(families: Arc<[Family]>, profile: TrafficProfile, seed: u64) -> Traffic {
        Traffic {
            families,
            rng: SmallRng::seed_from_u64(seed),
            profile,
            payments: Vec::new(),
            bills: Bills::default(),
            new_relations: VecDeque::new(),
            holds: VecDeque::new(),
            offers: VecDeque::new(),
        }
    }

    /// The next request. If there is nothing to revise, refund, confirm or accept, it is a new bill or
    /// payment.
    pub fn next_request(&mut self, now: SystemTime) -> Request {
        let Traffic { families, rng, profile, payments, bills, new_relations, holds, offers } = self;
        let RequestMix(weights) = &profile.mix;
        let (kind, _) =
            *weights.choose_weighted(rng, |(_, weight)| *weight).expect("a mix has a weight above 0");
        let [family, stranger] =
            [(); 2].map(|()| families.choose(rng).expect("a country has at least one family"));
        let is_unusual = |rng: &mut SmallRng| rng.random_bool(profile.unusual_ratio);
        let newest =
            if is_unusual(rng) { new_relations.get(rng.random_range(0..MAX_RECENT_RECORDS)) } else { None };
        let family = newest.unwrap_or(family);
        let Family { donor, beneficiary, relation, .. } = family;
        let fen = rng.random_range(1..=profile.max_amount);

        match kind {
            // The family has no relation yet, so propose one first.
            Kind::Accept | Kind::Release | Kind::SetQuota | Kind::ReduceQuota | Kind::FundQuota
                if relation.is_empty() =>
            {
                family.propose()
            }
            Kind::FundQuota => family.fund_quota(fen, unique_reference(rng, now)),
            Kind::Revise if let Some(lowered) = bills.refund_or_cancel(rng) => lowered.into_request(),
            Kind::Undo if let Some(undoing) = bills.undo() => undoing.into_request(),
            Kind::LateRevision if let Some(late) = bills.outdated() => late.into_request(),
            Kind::RepeatedRevision if let Some(again) = bills.latest(rng) => again.into_request(),
            Kind::Bill | Kind::Revise | Kind::Undo | Kind::LateRevision | Kind::RepeatedRevision => {
                let institution = if rng.random() { hospital(family.area) } else { pharmacy(family.area) };
                let mut first = Revision::first(beneficiary, institution, unique_reference(rng, now), fen);
                first.exact = !is_unusual(rng);
                bills.issue(first, rng).into_request()
            }
            Kind::Propose => propose(donor, donor, &stranger.beneficiary),
            Kind::Accept => accept(beneficiary, relation),
            Kind::Release => release(if rng.random() { donor } else { beneficiary }, relation),
            Kind::SetQuota => {
                let seconds = [1, 10, 18_000][rng.random_range(0..3)];
                let soon = Expiry::ExpiresAt((now + Duration::from_secs(seconds)).into());
                set_quota(donor, relation, fen, is_unusual(rng).then_some(soon))
            }
            Kind::ReduceQuota => reduce_quota(donor, relation, fen),
            Kind::AcceptOffer if !offers.is_empty() => {
                let Offer { id: offer, relation } =
                    offers.pop_front().expect("an offer is accepted only while one is pending");
                let family =
                    new_relations.iter().chain(&families[..]).find(|family| family.relation == relation);
                let beneficiary = &family.unwrap_or(stranger).beneficiary;
                (Caller::person(beneficiary), Call::AcceptOffer(v1::AcceptOffer { offer }))
            }
            Kind::SetPriority => {
                let order = v1::SetPriority { beneficiary: beneficiary.clone(), order: Vec::new() };
                (Caller::person(beneficiary), Call::SetPriority(order))
            }
            Kind::Credit => credit(donor, family.donor_area, fen, now),
            Kind::PayPremium => {
                let premium = Premium::Resident.into();
                let amount = yuan(crate::RESIDENT_PREMIUM_FEN).to_string();
                let beneficiary = beneficiary.clone();
                // The insured may refund only the premium of a year that has not begun.
                let year = crate::next_year(now);
                let call = v1::PayPremium { beneficiary, premium, year, amount, ..Default::default() };
                (Caller::person(&call.beneficiary), Call::PayPremium(call))
            }
            Kind::Refund if !payments.is_empty() => {
                let index = rng.random_range(0..payments.len());
                let paid = &mut payments[index];
                // Half of the refunds are partial.
                let fen = if rng.random() { paid.refundable } else { rng.random_range(1..=paid.refundable) };
                paid.refundable -= fen;
                let request = refund(paid, fen);
                if paid.refundable == 0 {
                    payments.swap_remove(index);
                }
                request
            }
            Kind::Confirm if !holds.is_empty() => {
                let Hold { id: hold, institution } = holds[rng.random_range(0..holds.len())].clone();
                let amount = rng.random_bool(0.3).then(|| yuan(fen).to_string());
                let call = match rng.random_range(0..3) {
                    0 => Call::VoidSpend(v1::VoidSpend { hold }),
                    _ => Call::ConfirmSpend(v1::ConfirmSpend { hold, amount }),
                };
                (Caller::Institution(institution), call)
            }
            Kind::Settle | Kind::Hold | Kind::Refund | Kind::Confirm | Kind::AcceptOffer => {
                let area = if is_unusual(rng) { stranger.area } else { family.area };
                let institution = if rng.random() { hospital(area) } else { pharmacy(area) };
                let caller = Caller::institution(&institution);
                let amount = yuan(fen).to_string();
                let beneficiary = beneficiary.clone();
                let use_own_account = is_unusual(rng).then_some(false);
                let all_or_nothing = rng.random_bool(profile.all_or_nothing_ratio);
                let call = match kind {
                    Kind::Hold => Call::AuthoriseSpend(v1::AuthoriseSpend {
                        beneficiary,
                        institution,
                        amount,
                        use_own_account,
                        all_or_nothing,
                        ..Default::default()
                    }),
                    _ => Call::Settle(v1::Settle {
                        beneficiary,
                        institution,
                        amount,
                        use_own_account,
                        all_or_nothing,
                        ..Default::default()
                    }),
                };
                (caller, call)
            }
        }
    }

    /// A request that must be refused, and the reason.
    pub fn invalid_request(&mut self, now: SystemTime) -> (Request, Reason) {
        let Traffic { families, rng, payments, .. } = self;
        let family = families.choose(rng).expect("a country has at least one family");
        let institution = pharmacy(family.area);
        let unknown_person = person(rng);
        let other_area = families.iter().find(|other| other.donor_area != family.donor_area);
        let other_area = other_area.map_or(family.area, |other| other.donor_area);

        match (rng.random_range(0..5), payments.choose(rng)) {
            (0, Some(paid)) => (refund(paid, paid.fen + 1), Reason::RefundExceedsPayment),
            (1, _) => (settle(&unknown_person, &institution, 1), Reason::PersonUnknown),
            (2, _) if !family.relation.is_empty() => {
                (set_quota(&family.beneficiary, &family.relation, 1, None), Reason::NotPermitted)
            }
            (3, _) => (credit(&family.donor, other_area, 1, now), Reason::NotPermitted),
            _ => (settle(&family.beneficiary, &institution, 0), Reason::AmountZero),
        }
    }

    /// Remembers the record that a successful request has created. The record's id is the request's position
    /// in the log.
    pub fn record_done(&mut self, transaction: &v1::Transaction, index: u64, offset: u32) {
        self.record_creation(CreatedRecord::of(transaction.clone()), index, offset);
    }

    /// Like [`Traffic::record_done`], for a caller that has not kept the transaction.
    pub fn record_creation(&mut self, creation: CreatedRecord, index: u64, offset: u32) {
        let id = [itoa::Buffer::new().format(index), "-", itoa::Buffer::new().format(offset)].concat();
        match creation {
            CreatedRecord::Payment { refunder, fen } => {
                let payment = RefundablePayment { payment: id, refunder, fen, refundable: fen };
                remember(&mut self.payments, payment, &mut self.rng)
            }
            CreatedRecord::Hold { institution } => push_recent(&mut self.holds, Hold { id, institution }),
            CreatedRecord::Offer { relation } => push_recent(&mut self.offers, Offer { id, relation }),
            CreatedRecord::Relation { donor, beneficiary } => {
                let mut of_donor =
                    Arc::make_mut(&mut self.families).iter_mut().filter(|family| family.donor == donor);
                let Some(family) = of_donor.next() else { return };
                if family.beneficiary == beneficiary {
                    family.relation = id;
                } else {
                    let stranger = Family { beneficiary, relation: id, ..family.clone() };
                    push_recent(&mut self.new_relations, stranger);
                }
            }
            CreatedRecord::Nothing => {}
        }
    }
}

/// A reference for a bill or a freeze. It includes the time, so that it differs from those of an earlier run
/// with the same seed.
pub fn unique_reference(rng: &mut SmallRng, now: SystemTime) -> String {
    let millis = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
    format!("{millis:x}{:016x}", rng.random::<u64>())
}

/// Adds an item at the front, and evicts the oldest beyond [`MAX_RECENT_RECORDS`].
fn push_recent<T>(recent: &mut VecDeque<T>, newest: T) {
    recent.truncate(MAX_RECENT_RECORDS - 1);
    recent.push_front(newest);
}
