//! Describes events, with the names of the stage.

use super::Stage;
use super::names::{AREAS, INSTITUTIONS};
use super::read::kebab_case;
use ledger::command::{Party, Premium};
use ledger::decision::{LegPaid, LegRefunded, ReleaseCause, Skipped};
use ledger::{Area, Caller, Day, Event, Fen, Hint, Institution, Month, Person, Position, Refusal, Stamp};
use std::fmt::Write;

pub fn person_name(person: Person) -> String {
    let bytes: Vec<u8> = person.0.iter().copied().take_while(|byte| *byte != 0).collect();
    String::from_utf8(bytes).expect("test persons are named in ASCII")
}

pub fn area_name(area: Area) -> String {
    AREAS.iter().find(|(_, code)| *code == area.code()).map_or(area.to_string(), |(name, _)| name.to_string())
}

pub fn institution_name(institution: Institution) -> String {
    let known = INSTITUTIONS.iter().find(|(_, code)| *code == institution.as_str());
    known.map_or(institution.as_str(), |(name, _)| name).to_string()
}

/// The name of the record with this position, or the position.
pub fn record_name(stage: &Stage, position: Position) -> String {
    let known = stage.named.iter().find(|(_, known)| **known == position);
    known.map_or(position.to_string(), |(name, _)| name.clone())
}

pub fn date(day: Day) -> String {
    let (year, month, date) = day.civil();
    format!("{year}-{month:02}-{date:02}")
}

/// A moment in minutes, or in milliseconds if it is not a whole minute.
pub fn date_time(stamp: Stamp) -> String {
    let past = stamp.0 % 60_000;
    let extra_ms = if past == 0 { String::new() } else { format!(" and {past} ms") };
    format!("{} {:02}:{:02}{extra_ms}", date(stamp.day()), stamp.minute() / 60, stamp.minute() % 60)
}

pub fn month_name(month: Month) -> String {
    format!("{}-{:02}", month.year, month.month)
}

/// The name of a party.
pub fn party(party: Party) -> String {
    match party {
        Party::Person(person) => person_name(person),
        Party::Institution(institution) => institution_name(institution),
    }
}

/// A variant in words: `OpeningBalance` is `opening balance`.
pub fn words(what: impl std::fmt::Debug) -> String {
    kebab_case(&format!("{what:?}")).replace('-', " ")
}

/// Describes the agency that has acted for a person, if one has: `, accepted by suzhou`.
pub fn acted_by(what: &str, agency: Option<Caller>) -> String {
    match agency {
        Some(Caller::Agency(area)) => format!(", {what} by {}", area_name(area)),
        Some(Caller::Province(province)) => format!(", {what} by {province}"),
        Some(other) => panic!("{other:?} is no agency"),
        None => String::new(),
    }
}

/// Describes an own account that did not pay: `, skipped own account (AccountOutside)`.
pub fn own_account_skipped(reason: Option<Refusal>) -> String {
    reason.map_or(String::new(), |reason| format!(", skipped own account ({})", reason.name()))
}

pub fn lowercase(what: impl std::fmt::Debug) -> String {
    format!("{what:?}").to_lowercase()
}

pub fn cause(cause: ReleaseCause) -> &'static str {
    match cause {
        ReleaseCause::Donor => "by the donor",
        ReleaseCause::Beneficiary => "by the beneficiary",
        ReleaseCause::Transfer => "by a transfer",
        ReleaseCause::Termination => "by a termination",
        ReleaseCause::Death => "by a death",
        ReleaseCause::InsuranceChange => "by a change of insurance",
        ReleaseCause::Changeover => "by a changeover",
    }
}

fn relative_time(stage: &Stage, stamp: Stamp) -> String {
    match stamp.0.checked_sub(stage.now.0) {
        Some(0) => "now".to_string(),
        Some(ahead) => format!("+{}m", ahead / 60_000),
        None => format!("-{}m", (stage.now.0 - stamp.0) / 60_000),
    }
}

fn expiry_suffix(expires: Option<Stamp>) -> String {
    expires.map_or(String::new(), |expires| format!(", expires {}", date_time(expires)))
}

/// Describes a payment: `own 0, R1 10000 (left 0), cash 0, skipped R2 (AreaClosed)`.
fn split(stage: &Stage, own: Fen, legs: &[LegPaid], cash: Fen, skipped: &[Skipped]) -> String {
    let mut text = format!("own {}", own.get());
    for leg in legs {
        let amount = leg.amount.get();
        let unused = leg.unused.get();
        write!(text, ", {} {amount} (left {unused})", record_name(stage, leg.relation.0)).expect("text");
    }
    text + &format!(", cash {}{}", cash.get(), skipped_relations(stage, skipped))
}

/// Describes relations that did not pay: `, skipped R2 (AreaClosed)`.
pub fn skipped_relations(stage: &Stage, skipped: &[Skipped]) -> String {
    let skip = |skip: &Skipped| {
        format!(", skipped {} ({})", record_name(stage, skip.relation.0), skip.reason.name())
    };
    skipped.iter().map(skip).collect()
}

/// Describes refunded legs: `, R2 2000 to quota, R1 1000 to account`.
fn refunded_legs(stage: &Stage, legs: &[LegRefunded], preposition: &str) -> String {
    let mut text = String::new();
    for leg in legs {
        let destination = if leg.to_quota { "quota" } else { "account" };
        write!(
            text,
            ", {} {} {preposition} {destination}",
            record_name(stage, leg.relation.0),
            leg.amount.get()
        )
        .expect("text");
    }
    text
}

fn premium_and_year(premium: &Option<(Premium, u16)>) -> String {
    premium.map_or(String::new(), |(premium, year)| format!(" {} of {year}", premium as u16))
}

/// Describes a clearing line: `suzhou to zhengzhou for 2026-03`.
fn clearing_line(month: Month, payer: Area, payee: Area) -> String {
    format!("{} to {} for {}", area_name(payer), area_name(payee), month_name(month))
}

/// Describes a refusal: `refused BelowFloor, at most 300`.
pub fn refusal(stage: &Stage, refusal: Refusal, hint: Option<&Hint>) -> String {
    let hint = match hint {
        None => String::new(),
        Some(Hint::AtMost(amount)) => format!(", at most {}", amount.get()),
        Some(Hint::Exactly(amount)) => format!(", exactly {}", amount.get()),
        Some(Hint::Missing(amount, skipped)) => {
            format!(", {} missing{}", amount.get(), skipped_relations(stage, skipped))
        }
        Some(Hint::From(stamp)) => format!(", from {}", date_time(*stamp)),
        Some(Hint::Earlier(records)) => {
            let records: Vec<String> = records.iter().map(|position| record_name(stage, *position)).collect();
            format!(", see {}", records.join(" "))
        }
        Some(Hint::Unknown(party)) => format!(", {}", lowercase(party)),
        Some(Hint::Frozen(amount, relations)) => {
            let frozen =
                relations.iter().map(|relation| format!(", frozen for {}", record_name(stage, relation.0)));
            format!(", at most {}{}", amount.get(), frozen.collect::<String>())
        }
    };
    format!("refused {}{hint}", refusal.name())
}

pub fn event(stage: &Stage, event: &Event) -> String {
    let name_at = |position| record_name(stage, position);

    match event {
        Event::LedgerBegun { .. } => "ledger begun".to_string(),
        Event::ProvinceRegistered { province } => format!("province {province} registered"),
        Event::AreaRegistered { area } => format!("area {} registered", area_name(*area)),
        Event::AreaOpeningSet { area, from, until } => {
            let until = until.map_or("no end".to_string(), |until| relative_time(stage, until));
            format!("area {} open from {} until {until}", area_name(*area), relative_time(stage, *from))
        }
        Event::PolicySet { effective } => format!("policy set from {}", relative_time(stage, *effective)),
        Event::TariffSet { area, premium, year } => {
            format!("tariff of {} for {} of {year} set", area_name(*area), *premium as u16)
        }
        Event::CalendarSet { year } => format!("calendar of {year} set"),
        Event::InstitutionRegistered { institution, kind, wallet_open } => {
            format!("{kind:?} {} registered, wallet {wallet_open}", institution_name(*institution))
        }
        Event::PersonEnrolled { person, insurance, area } => {
            format!("{} enrolled, {} in {}", person_name(*person), *insurance as u16, area_name(*area))
        }
        Event::AccountCredited { person, amount, available } => {
            format!("{} credited {}, available {}", person_name(*person), amount.get(), available.get())
        }
        Event::WalletActivated { person } => format!("{} activated the wallet", person_name(*person)),
        Event::WalletDeactivated { person } => format!("{} closed the wallet", person_name(*person)),
        Event::InsuranceStatusSet { person, status } => {
            format!("{} is now {}", person_name(*person), lowercase(status))
        }
        Event::RetiredSet { person, retired } => {
            format!("{} is now {}", person_name(*person), if *retired { "retired" } else { "in work" })
        }
        Event::InsuranceTerminated { person } => {
            format!("{}'s insurance is terminated", person_name(*person))
        }
        Event::DeathRegistered { person } => format!("{} died", person_name(*person)),
        Event::PaidOut { person, reason, amount } => {
            format!("{} paid out {} ({})", person_name(*person), amount.get(), lowercase(reason))
        }
        Event::PersonMoved { person, from, to } => {
            format!("{} moved from {} to {}", person_name(*person), area_name(*from), area_name(*to))
        }
        Event::TransferApplied { case, person, from, to } => {
            format!(
                "{} applied for: {} from {} to {}",
                name_at(case.0),
                person_name(*person),
                area_name(*from),
                area_name(*to)
            )
        }
        Event::TransferAccepted { case, source_due, due } => {
            format!(
                "{} accepted, to be sent by {}, done by {}",
                name_at(case.0),
                date(*source_due),
                date(*due)
            )
        }
        Event::TransferSent { case, amount } => format!("{} sent {}", name_at(case.0), amount.get()),
        Event::TransferReceived { case, amount } => format!("{} received {}", name_at(case.0), amount.get()),
        Event::TransferCompleted { case } => format!("{} completed", name_at(case.0)),
        Event::TransferAbandoned { case } => format!("{} abandoned", name_at(case.0)),
        Event::TransferFailed { case, returned } => {
            format!("{} failed, {} returned", name_at(case.0), returned.get())
        }
        Event::TransferOverdue { case, step } => {
            format!("{} is overdue to {}", name_at(case.0), lowercase(step))
        }
        Event::Suspended { party: who, account: Some(_) } => format!("{}'s account stopped", party(*who)),
        Event::SuspensionLifted { party: who, account: Some(_) } => {
            format!("{}'s account stopped no more", party(*who))
        }
        Event::Suspended { party: who, .. } => format!("{} suspended", party(*who)),
        Event::SuspensionLifted { party: who, .. } => format!("{} suspended no more", party(*who)),
        Event::RelationProposed { relation, donor, beneficiary } => {
            format!(
                "{} proposed: {} for {}",
                name_at(relation.0),
                person_name(*donor),
                person_name(*beneficiary)
            )
        }
        Event::RelationAccepted { relation, sequence } => {
            format!("{} accepted, the {sequence}. relation", name_at(relation.0))
        }
        Event::RelationDeclined { relation } => format!("{} declined", name_at(relation.0)),
        Event::ProposalLapsed { relation } => format!("{} lapsed", name_at(relation.0)),
        Event::RelationReleased { relation, returned, cause: release_cause, retained } => {
            let retained = retained
                .as_ref()
                .map(|kept| format!(", {} retained until {}", kept.amount.get(), date_time(kept.until)));
            format!(
                "{} released {}, {} returned{}",
                name_at(relation.0),
                cause(*release_cause),
                returned.get(),
                retained.unwrap_or_default()
            )
        }
        Event::ReleasesUnderWay { person } => {
            format!("{}'s relations are being released", person_name(*person))
        }
        Event::QuotaSet { relation, amount, unused, available, expires } => {
            let amount = amount.get();
            let unused = unused.get();
            let available = available.get();
            let until = expiry_suffix(*expires);
            format!("{} quota +{amount}, unused {unused}, donor has {available}{until}", name_at(relation.0))
        }
        Event::OfferMade { offer, relation, amount, returns, available } => {
            let amount = amount.get();
            let available = available.get();
            let returns = date_time(*returns);
            let relation = name_at(relation.0);
            format!(
                "{} offers {amount} for {relation}, returns {returns}, donor has {available}",
                name_at(offer.0)
            )
        }
        Event::OfferAccepted { offer, relation, amount, unused, expires } => {
            let amount = amount.get();
            let unused = unused.get();
            let until = expiry_suffix(*expires);
            format!(
                "{} accepted: {} quota +{amount}, unused {unused}{until}",
                name_at(offer.0),
                name_at(relation.0)
            )
        }
        Event::OfferDeclined { offer, relation, amount } => {
            format!("{} for {} declined, {} returned", name_at(offer.0), name_at(relation.0), amount.get())
        }
        Event::OfferReturned { offer, relation, amount } => {
            format!(
                "{} for {} not accepted, {} returned",
                name_at(offer.0),
                name_at(relation.0),
                amount.get()
            )
        }
        Event::QuotaExpired { relation, returned } => {
            format!("{} quota expired, {} returned", name_at(relation.0), returned.get())
        }
        Event::QuotaReduced { relation, amount, unused, available } => {
            let amount = amount.get();
            let unused = unused.get();
            let available = available.get();
            format!("{} quota -{amount}, unused {unused}, donor has {available}", name_at(relation.0))
        }
        Event::PrioritySet { beneficiary } => format!("{} ordered the donors", person_name(*beneficiary)),
        Event::SpendAuthorised { hold, own, legs, cash, skipped, expires, own_skipped } => {
            let split = split(stage, *own, legs, *cash, skipped) + &own_account_skipped(*own_skipped);
            format!("{} holds: {split}, until {}", name_at(hold.0), date_time(*expires))
        }
        Event::HoldReleased { hold, amount, own, legs } => {
            let legs = refunded_legs(stage, legs, "to");
            format!("{} frees {}: own {}{legs}", name_at(hold.0), amount.get(), own.get())
        }
        Event::Settled { payment, hold, premium, own, legs, cash, skipped, own_skipped } => {
            let held = hold.map_or(String::new(), |hold| format!(" {}", name_at(hold.0)));
            let split = split(stage, *own, legs, *cash, skipped) + &own_account_skipped(*own_skipped);
            format!("{} settled{held}{}: {split}", name_at(payment.0), premium_and_year(premium))
        }
        Event::Refunded { refund, payment, amount, cash, legs, own, late } => {
            let legs = refunded_legs(stage, legs, "to");
            let late = if *late { ", late" } else { "" };
            let known = stage.named.values().any(|known| *known == refund.0);
            let known = if known { format!("{}: ", name_at(refund.0)) } else { String::new() };
            let amount = amount.get();
            let cash = cash.get();
            let own = own.get();
            format!("{known}{} refunded {amount}: cash {cash}{legs}, own {own}{late}", name_at(payment.0))
        }
        Event::RefundUndone { refund: _, undoes, payment, amount, cash, legs, own } => {
            let legs = refunded_legs(stage, legs, "from");
            let amount = amount.get();
            let cash = cash.get();
            let own = own.get();
            let undoes = name_at(undoes.0);
            let payment = name_at(payment.0);
            format!("{undoes} undone: {payment} paid again {amount}: cash {cash}{legs}, own {own}")
        }
        Event::Reversed { original, found } => {
            let known = stage.request_ids.iter().find(|(_, id)| *id == original);
            let original = known.map_or(format!("{original:?}"), |(name, _)| name.clone());
            format!("{original} reversed: {}", lowercase(found))
        }
        Event::PeriodClosing { month } => format!("{} is being closed", month_name(*month)),
        Event::PeriodClosed { month, lines, total, digest: _ } => {
            format!("{} closed: {lines} lines, {}", month_name(*month), total.get())
        }
        Event::PrepaymentAdvanced { month, province, amount, balance } => {
            let amount = amount.get();
            let balance = balance.get();
            format!("fund of {province} advanced {amount} for {}, {balance} left", month_name(*month))
        }
        Event::PrepaymentAlarm { month, province, percent, red } => {
            let colour = if *red { "red" } else { "yellow" };
            format!("fund of {province} {colour}: {percent} percent used by {}", month_name(*month))
        }
        Event::ClearingConfirmed { month, payer, payee, by_payer, by_payee } => {
            let sides = match (by_payer, by_payee) {
                (true, true) => "both sides",
                (true, false) => "the payer",
                (false, true) => "the payee",
                (false, false) => "nobody",
            };
            format!("{} confirmed by {sides}", clearing_line(*month, *payer, *payee))
        }
        Event::ClearingDisputed { month, payer, payee } => {
            format!("{} disputed", clearing_line(*month, *payer, *payee))
        }
        Event::ClearingPaid { month, payer, payee, amount, refilled, outstanding } => {
            let amount = amount.get();
            let refilled = refilled.get();
            let outstanding = outstanding.get();
            let line = clearing_line(*month, *payer, *payee);
            format!("{line} paid {amount}, {refilled} of it to the fund, {outstanding} outstanding")
        }
        Event::PrepaymentFunded { province, amount, balance } => {
            format!("fund of {province} +{}, balance {}", amount.get(), balance.get())
        }
        Event::PrepaymentAdjusted { province, size, returned } => {
            format!("fund of {province} sized {}, {} returned", size.get(), returned.get())
        }
        Event::AreaTermsSet { area, effective } => {
            format!("terms of {} set from {}", area_name(*area), relative_time(stage, *effective))
        }
        Event::ProvinceTermsSet { province, effective } => {
            format!("terms of {province} set from {}", relative_time(stage, *effective))
        }
        Event::ReturnDelayed { relation, amount, returns } => {
            format!("{}: {} returns on {}", name_at(relation.0), amount.get(), date_time(*returns))
        }
        Event::QuotaReturned { donor, amount } => {
            format!("{} returned to {}", amount.get(), person_name(*donor))
        }
        Event::QuotaImported { relation, amount, unused, available } => {
            let amount = amount.get();
            let unused = unused.get();
            let available = available.get();
            format!("{} imported {amount}, unused {unused}, donor has {available}", name_at(relation.0))
        }
        Event::DirectLimitsSet { relation } => format!("limits of {} set", name_at(relation.0)),
        Event::PaymentReversed { payment, found } => {
            format!("{} reversed by its reference: {}", name_at(payment.0), lowercase(found))
        }
        Event::BillRevised { revision, aid, recovered } => {
            let recovered = recovered.map(|part| format!(", of which {} recovered", part.get()));
            format!("revision {revision} stands: aid {}{}", aid.get(), recovered.unwrap_or_default())
        }
        Event::DebtSet { payment, debt } => {
            format!("the area owes {} for {}", debt.get(), record_name(stage, payment.0))
        }
        Event::Ticked { forgotten } => format!("tick: {forgotten} forgotten"),
        Event::RulesActivated { level } => format!("rules of level {level} in force"),
        Event::TimeSetBack { from, requests_from } => {
            format!("time set back from {}, requests from {}", date_time(*from), date_time(*requests_from))
        }
        Event::CreditBooked { area, kind, reference, .. } => {
            format!("booked in {} as {} ({})", area_name(*area), reference.as_str(), words(kind))
        }
        Event::AccountDebited { person, area, amount, reason, reference, available } => {
            let named = reference.map_or(String::new(), |reference| format!(" as {}", reference.as_str()));
            let who = person_name(*person);
            let amount = amount.get();
            let available = available.get();
            format!(
                "{who} debited {amount} in {}{named} ({}), available {available}",
                area_name(*area),
                words(reason)
            )
        }
        Event::AccountKeepingSet { province, effective, outside } => {
            let keeper = if *outside { "outside" } else { "in the ledger" };
            format!("accounts of {province} kept {keeper} from {}", relative_time(stage, *effective))
        }
        Event::ApplicationMade { application, relation, donor, area, amount, lapses } => {
            let asks = format!("{} asks {} for {}", person_name(*donor), area_name(*area), amount.get());
            format!(
                "{} applied for {}: {asks}, until {}",
                name_at(application.0),
                name_at(relation.0),
                date_time(*lapses)
            )
        }
        Event::ApplicationDeclined { application, relation, reason } => {
            format!("{} for {} declined ({})", name_at(application.0), name_at(relation.0), words(reason))
        }
        Event::ApplicationLapsed { application, relation } => {
            format!("{} for {} lapsed", name_at(application.0), name_at(relation.0))
        }
        Event::QuotaFunded { application, relation, donor, area, amount, reference } => {
            let prefix =
                application.map_or(String::new(), |application| format!("{} for ", name_at(application.0)));
            let money = format!("{} of {} in {}", amount.get(), person_name(*donor), area_name(*area));
            format!("{prefix}{} funded as {}: {money}", name_at(relation.0), reference.as_str())
        }
        Event::RelationImported { relation, since } => {
            format!("{} imported, since {}", name_at(relation.0), date(*since))
        }
        Event::CoverageSet { person, area, covered } => {
            let coverage = if *covered { "covered" } else { "uncovered" };
            format!("{} is {coverage} in {}", person_name(*person), area_name(*area))
        }
        Event::EnrolledProvisionally { person } => format!("{} is provisional", person_name(*person)),
        Event::RetentionEnded { person, amount } => {
            format!("{} can be debited {}", person_name(*person), amount.get())
        }
        other => correction(stage, other),
    }
}

/// Describes the events of corrections, and those without words of their own.
fn correction(stage: &Stage, event: &Event) -> String {
    let (text, file) = match *event {
        Event::IdReplaced { person, former, joined, file } => (
            format!(
                "{} is now {}{}",
                person_name(former),
                person_name(person),
                if joined { ", joined" } else { "" }
            ),
            file,
        ),
        Event::IdFreed { person, id, file } => {
            (format!("{} no longer leads to {}", person_name(id), person_name(person)), file)
        }
        Event::JoinUndone { person, other, ref other_spent, file, .. } => {
            let [person, other] = [person, other].map(person_name);
            let spent = other_spent
                .iter()
                .map(|spent| format!(", who has spent {} in {}", spent.fen(), spent.province));
            (format!("{person} is no longer joined to {other}{}", spent.collect::<String>()), file)
        }
        Event::DeathDated { person, day, file } => {
            (format!("{} died on {}", person_name(person), date(day)), file)
        }
        Event::DeathRevoked { person, status, file } => {
            (format!("{} lives, and is {}", person_name(person), lowercase(status)), file)
        }
        Event::Recovered { payment, file } => (format!("{} recovered", record_name(stage, payment.0)), file),
        Event::InstitutionMoved { institution, from, to, file } => (
            format!("{} moved from {} to {}", institution_name(institution), area_name(from), area_name(to)),
            file,
        ),
        Event::InstitutionReplaced { institution, successor, file } => {
            (format!("{} succeeds {}", institution_name(successor), institution_name(institution)), file)
        }
        Event::AreaMergerSet { area, pool, month, file } => {
            (format!("{} counts as {} from {}", area_name(area), area_name(pool), month_name(month)), file)
        }
        Event::PayoutReturned { person, amount, available, file } => (
            format!("{} got {} back, available {}", person_name(person), amount.get(), available.get()),
            file,
        ),
        Event::RecallAsked { month, payer, payee, amount, file } => {
            (format!("{}: {} asked back", clearing_line(month, payer, payee), amount.get()), file)
        }
        Event::ClearingRecalled { month, payer, payee, amount, outstanding, file } => {
            let line = clearing_line(month, payer, payee);
            (format!("{line}: {} taken back, {} outstanding", amount.get(), outstanding.get()), file)
        }
        Event::PrepaymentRecalled { province, amount, balance, file } => {
            (format!("fund of {province} -{}, balance {}", amount.get(), balance.get()), file)
        }
        Event::ImportRecalled { relation, file } => {
            (format!("import of {} taken back", record_name(stage, relation.0)), file)
        }
        _ => return format!("{event:?}"),
    };
    format!("{text} ({})", file.as_str())
}
