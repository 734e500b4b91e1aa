//! A state with a record in every table. Its values are all different, so it is not consistent.

use super::names::*;
use ledger::codec::{decode, encode};
use ledger::command::{
    DebitReason, DeclineReason, DirectLimits, DisputeReason, Expiry, InstitutionKind, Insurance,
    InsuranceStatus, Kinship, KinshipScope, Policy, Premium, SuspensionReason, Tariff,
};
use ledger::decision::{LegPaid, Outcome, Refusal, ReleaseCause, Skipped};
use ledger::digest::Digest;
use ledger::stamp::{Day, Month};
use ledger::state::*;
use ledger::{ApplicationId, Caller, Event, MedType, Person, Position, Reference, SenderKey, Stamp};

const MONTH: Month = Month { year: 2026, month: 3 };

pub fn state() -> State {
    let mut state = State::new();
    state.position = Position { index: 300, offset: 2 };
    state.digest = [0xaa; 32];
    registers(&mut state);
    let (donor, beneficiary) = persons(&mut state);
    let relation = relation(&mut state, donor, beneficiary);
    let case = case(&mut state, donor);
    let person = &mut state.persons[donor];
    person.transfer = Some(case);
    person.donors.push(relation);
    spending(&mut state, beneficiary, relation, case);
    clearing(&mut state);
    books(&mut state, donor, relation);
    senders(&mut state);
    bills(&mut state, beneficiary);
    state.requests.set((REQUEST, Caller::Institution(hospital())), request());
    state
}

fn suspension() -> Suspension {
    Suspension { reason: SuspensionReason::Impersonation, file: file(), since: AT, by: None }
}

fn registers(state: &mut State) {
    let area = area(320_500);
    state.ledger = Some(LedgerRecord {
        cluster: [7; 16],
        now: AT,
        begun: Stamp(1),
        clearing: MONTH,
        day: Day(20_513),
        accepted: 9,
        forgotten_before_ms: 3,
        rule_level: 1,
    });
    state.past = TimeSetBackRecord { forgotten_until_ms: 1, latest: AT, since: 2 };
    state.policies.push((AT, Policy::PILOT_2024));
    let record = state.provinces.get_or_default(province(32));
    record.scopes.push((AT, KinshipScope::Wide));
    record.terms.push((AT, province_terms()));
    let openings = vec![(Stamp(1), None), (Stamp(2), Some(Stamp(3)))];
    state.areas.set(area, AreaRecord { openings, terms: vec![(AT, area_terms())], payment_run: None });
    let kind = InstitutionKind::Pharmacy;
    let suspended = Some(suspension());
    state.institutions.add(
        hospital(),
        InstitutionRecord { kind, area, wallet_open: true, suspended, lineage: None, caught_up: None },
    );
    state.calendars.get_or_default(2026).holidays.push(Day(1));
    let versions = vec![(AT, Tariff::NotOffered), (AT, Tariff::Exactly(fen(1)))];
    state.tariffs.set((area, Premium::Care, 2026), TariffRecord { versions });
    state.days.set(Day(20_513), 258);
}

/// Two persons: one with all fields set, one with none.
fn persons(state: &mut State) -> (PersonNo, PersonNo) {
    let account = Account {
        area: area(320_700),
        available: fen(1),
        reserved: fen(2),
        held: fen(3),
        credited: fen(515),
        paid_out: fen(4),
        raised_on: Day(5),
        raises: 6,
        offers: 7,
        debited: None,
    };
    let donor = PersonRecord {
        insurance: Insurance::Resident,
        area: area(320_500),
        status: InsuranceStatus::Stopped,
        retired: true,
        wallet_active: true,
        wallet_closed: true,
        suspended: Some(Box::new(suspension())),
        transfer: None,
        failed_transfer: None,
        releasing: Some(ReleaseCause::Transfer),
        holds: 2,
        account: Some(account),
        donors: Default::default(),
        last: Default::default(),
        moved: None,
        life: None,
    };
    let beneficiary = PersonRecord { suspended: None, releasing: None, account: None, ..donor.clone() };
    (state.persons.add(DONOR, donor), state.persons.add(BENEFICIARY, beneficiary))
}

/// A relation with an offer.
fn relation(state: &mut State, donor: PersonNo, beneficiary: PersonNo) -> RelationNo {
    let limits = DirectLimits { payment_max: None, month_max: Some(fen(8)) };
    let record = RelationRecord {
        donor,
        beneficiary,
        kinship: Kinship::Parent,
        state: RelationState::Proposed { by_donor: true, lapses: AT },
        sequence: 5,
        limit: fen(10_000),
        used: fen(8_000),
        held: fen(1_000),
        unused: fen(1_000),
        expires: Some(AT),
        swept: true,
        offers: Default::default(),
        imported: Some(fen(700)),
        historic_until: fen(500),
        returned: sum(6),
        raised: Some(Stamp(4)),
        direct: Some(Box::new(Direct { limits, month: MONTH, spent: fen(7), others: None, bounds: None })),
        counter: None,
        end: None,
        reclaimable: None,
    };
    let relation = state.relations.add(RELATION, record);
    let made = Stamp(1);
    let returns = AT;
    let state_of = OfferState::Released;
    let offer =
        OfferRecord { relation, amount: fen(1), expiry: Expiry::Never, made, returns, state: state_of };
    let offer = state.offers.add(OFFER, offer);
    let grant = GrantRecord { relation, amount: fen(9), at: AT, previous: None, agency: None };
    state.persons[donor].last.grant = Some(state.grants.add(OFFER.0, grant));
    state.relations[relation].offers.push(offer);
    relation
}

fn case(state: &mut State, person: PersonNo) -> CaseNo {
    let record = CaseRecord {
        kept_status: None,
        person,
        from: area(320_500),
        to: area(410_100),
        state: CaseState::Sent,
        balance: fen(1),
        applied: Stamp(2),
        accepted: Some(Stamp(3)),
        source_due: Some(Day(4)),
        due: Some(Day(5)),
        ended: None,
        overdue: [true, false],
        waiting: vec![(area(320_500), Use::Other, fen(6))],
    };
    let case = state.cases.add(CASE, record);
    let lines = vec![(area(320_500), Use::Other, fen(6))];
    state.portability.set(CASE.0, PortabilityRecord { case, at: AT, to: area(410_100), lines });
    case
}

/// A payment, its hold, and its refund.
fn spending(state: &mut State, beneficiary: PersonNo, relation: RelationNo, case: CaseNo) {
    let payment = PaymentRecord {
        beneficiary,
        insurance: Insurance::Resident,
        home: area(410_300),
        payee: Payee::Institution(hospital(), MedType::PHARMACY),
        area: area(410_100),
        at: AT,
        authorised: Stamp(1),
        usage: Use::Pharmacy,
        amount: fen(12_000),
        own: OwnPart { area: area(410_100), amount: fen(3), refunded: fen(1) },
        legs: vec![Leg { relation, area: area(320_500), amount: fen(4), refunded: fen(2), previous: None }]
            .into(),
        cash: fen(5),
        cash_refunded: fen(5),
        own_first: true,
        reinstated: true,
        reversed: true,
        invoice: Some(Box::new(invoice())),
        previous: None,
        skipped: None,
        own_skipped: None,
        cancellations: None,
        last_refund: None,
    };
    let payment = state.payments.add(PAYMENT, payment);
    state.persons[beneficiary].last.payment = Some(payment);
    state.premiums.set((beneficiary, Premium::Resident, 2026), payment);
    let hold = HoldRecord {
        beneficiary,
        institution: hospital(),
        med_type: MedType::OUTPATIENT,
        area: area(410_100),
        usage: Use::Institution,
        at: Stamp(1),
        expires: AT,
        amount: fen(9),
        own: fen(1),
        legs: vec![HeldLeg { relation, amount: fen(3) }],
        cash: fen(5),
        own_first: false,
        state: HoldState::Confirmed(payment),
        invoice: None,
        skipped: None,
        own_skipped: None,
    };
    let hold = state.holds.add(HOLD, hold);
    let reference = |text| Reference::new(text).expect("a reference");
    state.invoices.get_or_default((hospital(), reference("B-1"))).payments.push((payment, REQUEST));
    state.invoices.get_or_default((hospital(), reference("C-1"))).billed = Some(Spent::Held(hold));
    let revised = ledger::state::RevisionRecord {
        revision: 3,
        amount: fen(250),
        payment: Some(payment),
        replaced: None,
    };
    state.revisions.add((ledger::state::Issuer::Institution(hospital()), reference("B-1")), revised);
    state.returns.set((AT, beneficiary), fen(6));
    let part = |leg_index, to| RefundPart { place: leg_index, amount: fen(1), to };
    let refund = RefundRecord {
        payment,
        at: AT,
        amount: fen(4),
        cash: fen(1),
        own: Some(part(0, Destination::Account(area(410_100)))),
        legs: vec![part(1, Destination::Transit(case)), part(0, Destination::Quota(area(320_500)))],
        undoes: None,
        undone: true,
        recovery: None,
        previous: None,
        whole: None,
    };
    let refund = state.refunds.add(REFUND, refund);
    state.refunds[refund].undoes = Some(refund);
}

/// The debts of areas and provinces, and the statistics.
fn clearing(state: &mut State) {
    let payer = area(320_500);
    let payee = area(410_100);
    let province = province(32);
    let period = PeriodRecord {
        fund_balances: None,
        begun: Position { index: 300, offset: 1 },
        closed: Some(AT),
        posted: true,
        reached: Some((payer, payee)),
        obligations: 1,
        lines: 2,
        total: sum(3),
        digest: Digest::of(b"key", b"value"),
        provinces: vec![(province, sum(4), sum(5))],
    };
    state.periods.set(MONTH, period);
    let line = ClearingRecord {
        amount: sum(1),
        payer_confirmed: true,
        payee_confirmed: false,
        advanced: sum(2),
        paid: sum(3),
        refilled: sum(4),
        disputes: vec![(AT, province, DisputeReason::SumDiffers, file())],
        recall: None,
    };
    state.lines.set((MONTH, payer, payee), line);
    let fund =
        PrepaymentRecord { size: fen(1), balance: fen(2), drawn: sum(3), funded: sum(4), returned: sum(5) };
    state.funds.set(province, fund);
    let charged = sum(10_000);
    let refunded = sum(1_000);
    state.obligations.get_or_default((MONTH, payer, payee))[0] = ObligationRecord { charged, refunded };
    let tally = TallyRecord { paid: charged, refunded, count: 3, count_back: 1 };
    *state.tallies.get_or_default((MONTH, province, province, Scope::CrossProvince, Use::CarePremium)) =
        tally;
    state.usages.set((MONTH, province), charged);
}

/// Bookings with both kinds of names, an application, a move, a later id, and a merger.
fn books(state: &mut State, person: PersonNo, relation: RelationNo) {
    let debit = Booked::Debit(DebitReason::Returned);
    let booking = BookingRecord { person, booked: debit, amount: fen(11), position: CASE.0, at: AT };
    state.bookings.add((area(320_500), BookingKey::Position(CASE.0)), booking);
    let name = BookingKey::Reference(Reference::new("F-1").expect("a reference"));
    state.bookings.add((area(320_700), name), BookingRecord { booked: Booked::Funding, ..booking });
    let application = ApplicationRecord {
        relation,
        amount: fen(12),
        expiry: Expiry::At(Stamp(13)),
        made: Stamp(14),
        lapses: AT,
        state: ApplicationState::Declined(DeclineReason::BelowFloor),
        agency: Some(Caller::Agency(area(320_500))),
    };
    state.applications.add(ApplicationId(HOLD.0), application);
    let left = Areas { insurance: area(410_100), account: area(410_300) };
    state.moves.add(REFUND.0, MoveRecord { person, left, previous: None, second: None, at: None });
    state.aliases.add(Person([0xa1; 16]), AliasRecord { person, holders: None });
    state.mergers.set(area(320_700), MergerRecord { pool: area(320_500), month: MONTH });
}

fn senders(state: &mut State) {
    let latest = Some(state.submissions.next_number());
    let restrictions = RestrictionsRecord {
        seals_from: Some(901),
        seals_set_in: 902,
        removed_nodes: vec![32_000_001],
        revocation_lists: vec![0x30, 0],
        lists_set_at: ledger::Stamp(903),
    };
    state.restrictions.set((), restrictions);
    state.exports.set(ledger::Caller::Province(ledger::Province::new(32).expect("a province")), AT);
    state.export_files.set((ledger::Caller::Agency(area(320_500)), ledger::id::FileDigest(904)), AT);
    let [written_at, succeeded_at, failed_at] = [907, 908, 909].map(|ms| Some(ledger::Stamp(ms)));
    state.export_reports.set(
        (ledger::Caller::Agency(area(320_500)), ledger::command::ExportTable::Book),
        ledger::state::ExportRecord { written_at, succeeded_at, failed_at },
    );
    state.activations.set(9, ledger::state::Activation { index: 905, at: AT });
    state.person_keys.set((), vec![ledger::id::KeyFingerprint(906)]);
    state.further_premiums.set(
        (state.persons.numbers().next().expect("a person"), Premium::Care, 2026),
        Vec::from_iter(state.payments.numbers()),
    );
    let report = ledger::state::ProgramReport { restored_at: written_at, at: AT };
    let name = Reference::new("desk-1").expect("a name");
    state.program_reports.set((ledger::Caller::Agency(area(320_500)), name), report);
    let moment = ledger::state::Moment { position: PAYMENT.0, at: AT };
    let classes = Reference::new("310/11/410100").expect("a name");
    let sums = ledger::state::SumsReport { day: AT.day(), classes, agree: true, moment };
    state.sums_reports.set(hospital(), vec![sums]);
    state.lost_bills.set((hospital(), Reference::new("S-1").expect("a name")), AT);
    let name = SenderKey::Name(Reference::new("gateway/41").expect("a name"));
    let key = state.sender_keys.add(name, SenderKeyRecord { latest });
    let links = [Some(SenderLink { key, previous: None }), None, None, None];
    state.submissions.add(PAYMENT.0, SubmissionRecord { last: 9, at: AT, links });
}

fn bills(state: &mut State, beneficiary: PersonNo) {
    let payment = state.payments.numbers().next().expect("a payment");
    state.debts.set(
        payment,
        DebtRecord { withdrawn: fen(913), waived: fen(2), owed: fen(911), aid: fen(912), file: file() },
    );
    state
        .debt_changes
        .set(REFUND.0, DebtChange { payment, at: AT, from: fen(914), to: fen(915), file: file() });
    state.waivers.set(REFUND.0, ledger::state::Waiver { payment, at: AT, from: fen(917), to: fen(918) });
    let (zhengzhou, month) = (area(410_100), AT.month());
    let account = ledger::state::PayeeAccount {
        unpaid: -919,
        month,
        due: 920,
        disbursements: 3,
        adjusted: Some(file()),
    };
    state.payee_accounts.set((zhengzhou, hospital()), account);
    let disbursement = ledger::state::DisbursementRecord {
        position: HOLD.0,
        at: AT,
        due: -921,
        amount: fen(922),
        state: ledger::state::DisbursementState::Empty,
        file: Some(file()),
    };
    state.disbursements.set((zhengzhou, month, hospital(), 3), disbursement);
    state.institution_names.set(hospital(), ledger::id::InstitutionName::new("示例医院").expect("a name"));
    let skipped = vec![Skipped { relation: RELATION, reason: Refusal::QuotaUsedUp }];
    state.shortfalls.set(
        (Issuer::Institution(hospital()), Reference::new("S-2").expect("a name")),
        Shortfall { revision: 916, position: HOLD.0, beneficiary, skipped },
    );
}

/// A remembered answer. It is decoded from bytes, because only the ledger can create one.
fn request() -> RequestRecord {
    let paid = vec![LegPaid { relation: RELATION, amount: fen(10_000), unused: fen(0) }];
    let settled = Event::Settled {
        payment: PAYMENT,
        hold: None,
        premium: None,
        own: fen(1),
        legs: paid.into(),
        cash: fen(2),
        skipped: vec![Skipped { relation: RELATION, reason: Refusal::AreaClosed }],
        own_skipped: None,
    };
    let outcome = encode(&Outcome::Done(vec![settled].into()))[1..].to_vec();
    let record = ([0xf0_u8; 16], RELATION.0, AT, Some(REFUND.0), outcome);
    decode(&encode(&record)).expect("the fields of a record")
}
