//! Turns steps into transactions, and remembers those that were sent.

use super::world::{PERSON_COUNT, amount, area, institution, person, policy, prelude};
use super::{RequestPlan, TransactionType};
use crate::model::{Model, RelationPhase, is_sent_at_counter, map_persons};
use ledger::command::{InsuranceStatus, Policy};
use ledger::rules::Reverse;
use ledger::stamp::{DAY_MS, HOUR_MS};
use ledger::{Call, Caller, Fen, Person, Position, RelationId, RequestId, Stamp, Transaction};

pub struct Sender {
    pub stamp: u64,
    pub focus: Option<Person>,
    request_count: u64,
    sent: Vec<Transaction>,
    /// Ids that were reversed before they were sent. Some of them are sent later.
    tombstones: Vec<(RequestId, Caller)>,
}

/// Effective dates, relative to now.
const EFFECTIVE_OFFSETS_MS: [i64; 6] = [0, 0, 0, HOUR_MS as i64, DAY_MS as i64, -1];

impl Sender {
    /// The clock starts on 2026-03-01 08:00 in +08:00.
    pub fn new() -> Sender {
        Sender { stamp: 1_772_323_200_000, focus: None, request_count: 0, sent: vec![], tombstones: vec![] }
    }

    /// A new id with this time. It is a UUIDv7, as clients require.
    fn new_request_id(&mut self, time: u64) -> RequestId {
        self.request_count += 1;
        let mut id = RequestId::earliest_at(time);
        id.0[6] = 0x70;
        id.0[8..].copy_from_slice(&(1 << 63 | self.request_count).to_be_bytes());
        id
    }

    pub fn new_transaction(&mut self, caller: Caller, call: Call) -> Transaction {
        let request = self.new_request_id(self.stamp);
        self.send(Transaction { request, caller, not_after: None, signature: vec![], call })
    }

    fn send(&mut self, transaction: Transaction) -> Transaction {
        if self.sent.len() > 400 {
            self.sent.drain(..200);
        }
        self.sent.push(transaction.clone());
        transaction
    }

    /// The transactions of the first entry, which has this log index.
    pub fn prelude(&mut self, first_policy: u8, index: u64) -> Vec<Transaction> {
        let calls = prelude(Stamp(self.stamp), first_policy, index);
        calls.into_iter().map(|(caller, call)| self.new_transaction(caller, call)).collect()
    }

    pub fn activation(&mut self, level: u16) -> Transaction {
        self.new_transaction(Caller::National, ledger::rules::ActivateRules { level }.into())
    }

    fn any_caller(&self, number: u8, pick: u8) -> Caller {
        match number % 8 {
            0 => Caller::National,
            1 => Caller::Province(area(pick).province()),
            2 => Caller::Agency(area(pick)),
            3 => Caller::Institution(institution(pick)),
            4 | 5 => Caller::Person(person(pick)),
            6 => Caller::Auditor,
            _ => Caller::Node,
        }
    }

    /// Usually a living person, and often the one in focus. Sometimes an unknown one.
    pub(super) fn pick_person(&self, model: &Model, pick: u8) -> Person {
        if let Some(focus) = self.focus
            && pick < 70
        {
            return focus;
        }
        if pick >= 240 || model.persons.is_empty() {
            return person(pick);
        }
        self.pick_person_where(model, pick, |model, id| model.insured(id).status != InsuranceStatus::Deceased)
            .unwrap_or(person(pick))
    }

    /// A random person of those for whom the condition holds.
    pub(super) fn pick_person_where(
        &self,
        model: &Model,
        pick: u8,
        condition: impl Fn(&Model, Person) -> bool,
    ) -> Option<Person> {
        let fitting: Vec<Person> = (0..PERSON_COUNT)
            .map(person)
            .filter(|id| model.persons.contains_key(id) && condition(model, *id))
            .collect();
        (!fitting.is_empty()).then(|| fitting[usize::from(pick) % fitting.len()])
    }

    /// Usually an active relation, or else a recent one. Sometimes one that does not exist.
    pub(super) fn pick_relation(&self, model: &Model, pick: u8) -> RelationId {
        let all = &model.relations;
        let active =
            all.iter().filter(|(_, relation)| relation.phase == RelationPhase::Active).map(|(id, _)| *id);
        let mine = |id: &RelationId| {
            let relation = &all[id];
            self.focus.is_none_or(|focus| relation.donor == focus || relation.beneficiary == focus)
        };
        let active: Vec<RelationId> = match pick {
            0..80 => active.filter(mine).collect(),
            _ => active.collect(),
        };
        match pick {
            0..170 if !active.is_empty() => active[usize::from(pick) % active.len()],
            0..247 if !all.is_empty() => {
                let back = usize::from(pick) % all.len().min(12);
                *all.keys().rev().nth(back).expect("within the list")
            }
            0..252 => RelationId(Position { index: u64::MAX, offset: 0 }),
            252.. => RelationId(Position { index: 0, offset: 0 }),
        }
    }

    pub(super) fn pick_moment(&self, pick: u8) -> Stamp {
        Stamp(
            self.stamp
                .saturating_add_signed(EFFECTIVE_OFFSETS_MS[usize::from(pick) % EFFECTIVE_OFFSETS_MS.len()]),
        )
    }

    /// One of the policies with a few changes. Rarely one that is out of range.
    pub(super) fn policy(&self, picks: [u8; 8]) -> Policy {
        let [
            base_pick,
            window_pick,
            donors_pick,
            proposal_pick,
            order_pick,
            stopped_pick,
            release_pick,
            flaw,
        ] = picks;
        let windows = [DAY_MS, DAY_MS, 3 * DAY_MS, HOUR_MS, DAY_MS];
        let donors = [256, 256, 3, 2, 1];
        let mut policy = Policy {
            request_window_ms: windows[usize::from(window_pick) % 5],
            donors_max: donors[usize::from(donors_pick) % 5],
            proposal_days: [30, 30, 1, 20][usize::from(proposal_pick) % 4],
            own_account_first: !order_pick.is_multiple_of(3),
            stopped_may_offer: stopped_pick.is_multiple_of(4),
            change_releases: release_pick.is_multiple_of(2),
            ..policy(base_pick)
        };
        match flaw {
            0..6 => policy.request_window_ms = 999,
            6..10 => policy.proposal_days = 0,
            10..14 => policy.donors_max = 257,
            14..18 => policy.hold_ms = 0,
            18..22 => policy.closed_until_minute = 1_440,
            22..26 => policy.red_percent = policy.yellow_percent - 1,
            26..30 => policy.source_days = policy.transfer_days + 1,
            30..34 => policy.prepayment_percent = 0,
            34..38 => policy.prepayment_months = 61,
            38..42 => policy.hold_ms = 30 * DAY_MS + 1,
            42.. => {}
        }
        policy
    }

    /// A part of a sum, or a slightly wrong one.
    pub(super) fn pick_part(&self, total: u64, pick: u8) -> Fen {
        let parts = [total, total / 2, total.saturating_sub(1), total + 1, 1, 0, total / 3];
        let chosen = parts[usize::from(pick) % parts.len()];
        if pick < 200 { Fen::new(chosen).unwrap_or(Fen::MAX) } else { amount(pick) }
    }

    /// An earlier request, usually one that can be reversed.
    pub(super) fn pick_original(&mut self, model: &Model, picks: [u8; 8]) -> (Caller, RequestId) {
        let [original_kind_pick, original_pick, caller_pick, ..] = picks;
        let undoable = |sent: &&Transaction| {
            use TransactionType::{AuthoriseSpend, ConfirmSpend, PayPremium, Recover, Refund, Settle};
            let kinds = [Settle, PayPremium, ConfirmSpend, AuthoriseSpend, Refund, Recover];
            kinds.contains(&TransactionType::of(&sent.call))
                && model.remembered.contains_key(&(sent.request, sent.caller))
        };
        let recent = self.sent.iter().rev().take(120);
        let found: Vec<&Transaction> = if original_kind_pick < 200 {
            recent.filter(undoable).take(20).collect()
        } else {
            recent.take(20).collect()
        };
        if original_kind_pick < 244 && !found.is_empty() {
            let sent = found[usize::from(original_pick) % found.len()];
            let caller =
                if caller_pick < 245 { sent.caller } else { self.any_caller(caller_pick, original_pick) };
            return (caller, sent.request);
        }
        let age_ms = [0, 0, 0, 25 * HOUR_MS, 100 * DAY_MS][usize::from(original_pick) % 5];
        let future_ms = if original_pick == 77 || original_pick == 78 { 2 * HOUR_MS } else { 0 };
        let id = self.new_request_id(self.stamp - age_ms + future_ms);
        let caller = if caller_pick < 128 {
            Caller::Institution(institution(caller_pick % 6))
        } else {
            Caller::Person(person(caller_pick))
        };
        self.tombstones.push((id, caller));
        (caller, id)
    }

    /// The transaction of a step, in the present state of the ledger.
    pub fn transaction(&mut self, model: &Model, plan: &RequestPlan) -> Transaction {
        let anomaly = plan.id.saturating_sub(210);
        let old = (!self.sent.is_empty()).then(|| {
            let back = usize::from(plan.picks[7]) % self.sent.len().min(40);
            self.sent[self.sent.len() - 1 - back].clone()
        });
        if let Some(old) = &old
            && (1..=10).contains(&anomaly)
        {
            return old.clone();
        }
        let (usual, mut call) = self.call(model, plan);
        // Below level 5 no agency acts for others, so it is tried rarely.
        let is_agency = plan.caller >= if model.rule_level < 5 { 234 } else { 190 };
        let mut caller = match plan.caller {
            0..238 if is_agency => agency(model, usual, &call, plan.caller),
            0..238 => usual,
            number => self.any_caller(number, plan.picks[7]),
        };
        // The office of a merged area goes on working.
        if model.rule_level >= ledger::level::MERGERS_KEEP_OFFICES && plan.id.is_multiple_of(3) {
            let merged = model.mergers.keys().find(|area| caller == Caller::Agency(model.counts_as(**area)));
            caller = merged.map_or(caller, |area| Caller::Agency(*area));
        }
        if plan.deadline.is_multiple_of(2) {
            map_persons(&mut caller, &mut call, |id| model.current_id(id));
        }
        let tombstone = self.tombstones.iter().rev().take(6).find(|(_, by)| *by == caller).copied();
        let (request, caller) = match (anomaly, old, tombstone) {
            (11..=13, Some(Transaction { request, caller: Caller::Person(id), .. }), _) => {
                (request, Caller::Person(model.current_id(model.leads_to(id))))
            }
            (11..=18, Some(old), _) => (old.request, old.caller),
            (19..=22, ..) => (self.new_request_id(self.stamp - 25 * HOUR_MS), caller),
            (23..=25, ..) => (self.new_request_id(self.stamp + 61 * 60_000), caller),
            (26..=29, ..) => (self.new_request_id(self.stamp - 2 * HOUR_MS), caller),
            (30.., _, Some(tombstone)) => tombstone,
            _ => (self.new_request_id(self.stamp), caller),
        };
        if let Call::Reverse(Reverse { original }) = &mut call
            && plan.picks[3] >= 250
        {
            *original = request; // itself
        }
        let not_after = match plan.deadline {
            0..220 => None,
            220..250 => Some(Stamp(self.stamp)),
            250.. => Some(Stamp(self.stamp - 1)),
        };
        let signature = vec![plan.picks[6] % 2; usize::from(plan.deadline % 8 == 1)];
        self.send(Transaction { request, caller, not_after, signature, call })
    }
}

/// The agency that acts in the place of the usual caller from level 5 on, or else that caller.
fn agency(model: &Model, usual: Caller, call: &Call, pick: u8) -> Caller {
    match usual {
        Caller::Person(person) if is_sent_at_counter(call) => {
            let home_area = model.persons.get(&person).map_or(area(pick), |insured| insured.area);
            if pick.is_multiple_of(2) {
                Caller::Agency(home_area)
            } else {
                Caller::Province(home_area.province())
            }
        }
        _ if matches!(call, Call::EnrolPerson(_)) => Caller::National,
        _ => usual,
    }
}
