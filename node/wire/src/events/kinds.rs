// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{Event, Kind, Write, pb, settled};
#[cfg(test)]
use crate::tests::values::{Random, RandomSource};

/// Writes an event.
pub fn kind(event: &Event) -> Kind {
    match event {
        Event::Settled { .. } => Kind::Settled(settled(event)),
        Event::LedgerBegun { cluster } => Kind::LedgerBegun(pb::LedgerBegun { cluster: cluster.write() }),
        Event::ProvinceRegistered { province } => {
            Kind::ProvinceRegistered(pb::ProvinceRegistered { province: province.write() })
        }
        Event::AreaRegistered { area } => Kind::AreaRegistered(pb::AreaRegistered { area: area.write() }),
        Event::AreaOpeningSet { area, from, until } => Kind::AreaOpeningSet(pb::AreaOpeningSet {
            area: area.write(),
            from: from.write(),
            until: until.write(),
        }),
        Event::PolicySet { effective } => Kind::PolicySet(pb::PolicySet { effective: effective.write() }),
        Event::InstitutionRegistered { institution, kind, wallet_open } => {
            Kind::InstitutionRegistered(pb::InstitutionRegistered {
                institution: institution.write(),
                kind: kind.write(),
                wallet_open: wallet_open.write(),
            })
        }
        Event::PersonEnrolled { person, insurance, area } => Kind::PersonEnrolled(pb::PersonEnrolled {
            person: person.write(),
            insurance: insurance.write(),
            area: area.write(),
        }),
        Event::AccountCredited { person, amount, available } => Kind::AccountCredited(pb::AccountCredited {
            person: person.write(),
            amount: amount.write(),
            available: available.write(),
        }),
        Event::WalletActivated { person } => {
            Kind::WalletActivated(pb::WalletActivated { person: person.write() })
        }
        Event::RelationProposed { relation, donor, beneficiary } => {
            Kind::RelationProposed(pb::RelationProposed {
                relation: relation.write(),
                donor: donor.write(),
                beneficiary: beneficiary.write(),
            })
        }
        Event::RelationAccepted { relation, sequence } => Kind::RelationAccepted(pb::RelationAccepted {
            relation: relation.write(),
            sequence: sequence.write(),
        }),
        Event::RelationDeclined { relation } => {
            Kind::RelationDeclined(pb::RelationDeclined { relation: relation.write() })
        }
        Event::ProposalLapsed { relation } => {
            Kind::ProposalLapsed(pb::ProposalLapsed { relation: relation.write() })
        }
        Event::QuotaSet { relation, amount, unused, available, expires } => Kind::QuotaSet(pb::QuotaSet {
            relation: relation.write(),
            amount: amount.write(),
            unused: unused.write(),
            available: available.write(),
            expires_at: expires.write(),
        }),
        Event::QuotaReduced { relation, amount, unused, available } => Kind::QuotaReduced(pb::QuotaReduced {
            relation: relation.write(),
            amount: amount.write(),
            unused: unused.write(),
            available: available.write(),
        }),
        Event::PrioritySet { beneficiary } => {
            Kind::PrioritySet(pb::PrioritySet { beneficiary: beneficiary.write() })
        }
        Event::Refunded { payment, amount, cash, legs, own, refund, late } => Kind::Refunded(pb::Refunded {
            payment: payment.write(),
            amount: amount.write(),
            cash: cash.write(),
            legs: legs.write(),
            own: own.write(),
            refund: refund.write(),
            late: late.write(),
        }),
        Event::RelationReleased { relation, returned, cause, retained } => {
            Kind::RelationReleased(pb::RelationReleased {
                relation: relation.write(),
                returned: returned.write(),
                cause: cause.write(),
                retained: retained.write(),
            })
        }
        Event::Ticked { forgotten } => Kind::Ticked(pb::Ticked { forgotten: forgotten.write() }),
        Event::OfferMade { offer, relation, amount, returns, available } => Kind::OfferMade(pb::OfferMade {
            offer: offer.write(),
            relation: relation.write(),
            amount: amount.write(),
            returns_at: returns.write(),
            available: available.write(),
        }),
        Event::OfferAccepted { offer, relation, amount, unused, expires } => {
            Kind::OfferAccepted(pb::OfferAccepted {
                offer: offer.write(),
                relation: relation.write(),
                amount: amount.write(),
                unused: unused.write(),
                expires_at: expires.write(),
            })
        }
        Event::OfferDeclined { offer, relation, amount } => Kind::OfferDeclined(pb::OfferDeclined {
            offer: offer.write(),
            relation: relation.write(),
            amount: amount.write(),
        }),
        Event::OfferReturned { offer, relation, amount } => Kind::OfferReturned(pb::OfferReturned {
            offer: offer.write(),
            relation: relation.write(),
            amount: amount.write(),
        }),
        Event::QuotaExpired { relation, returned } => {
            Kind::QuotaExpired(pb::QuotaExpired { relation: relation.write(), returned: returned.write() })
        }
        Event::SpendAuthorised { hold, own, legs, cash, expires, skipped, own_skipped } => {
            Kind::SpendAuthorised(pb::SpendAuthorised {
                hold: hold.write(),
                own: own.write(),
                legs: legs.write(),
                cash: cash.write(),
                expires_at: expires.write(),
                skipped: skipped.write(),
                own_skipped: own_skipped.write(),
            })
        }
        Event::HoldReleased { hold, amount, own, legs } => Kind::HoldReleased(pb::HoldReleased {
            hold: hold.write(),
            amount: amount.write(),
            own: own.write(),
            legs: legs.write(),
        }),
        Event::RefundUndone { refund, undoes, payment, amount, cash, legs, own } => {
            Kind::RefundUndone(pb::RefundUndone {
                refund: refund.write(),
                undoes: undoes.write(),
                payment: payment.write(),
                amount: amount.write(),
                cash: cash.write(),
                legs: legs.write(),
                own: own.write(),
            })
        }
        Event::Reversed { original, found } => {
            Kind::Reversed(pb::Reversed { original: original.write(), found: found.write() })
        }
        Event::ReleasesUnderWay { person } => {
            Kind::ReleasesUnderWay(pb::ReleasesUnderWay { person: person.write() })
        }
        Event::InsuranceStatusSet { person, status } => Kind::InsuranceStatusSet(pb::InsuranceStatusSet {
            person: person.write(),
            status: status.write(),
        }),
        Event::RetiredSet { person, retired } => {
            Kind::RetiredSet(pb::RetiredSet { person: person.write(), retired: retired.write() })
        }
        Event::InsuranceTerminated { person } => {
            Kind::InsuranceTerminated(pb::InsuranceTerminated { person: person.write() })
        }
        Event::DeathRegistered { person } => {
            Kind::DeathRegistered(pb::DeathRegistered { person: person.write() })
        }
        Event::PaidOut { person, reason, amount } => Kind::PaidOut(pb::PaidOut {
            person: person.write(),
            reason: reason.write(),
            amount: amount.write(),
        }),
        Event::PersonMoved { person, from, to } => {
            Kind::PersonMoved(pb::PersonMoved { person: person.write(), from: from.write(), to: to.write() })
        }
        Event::TransferApplied { case, person, from, to } => Kind::TransferApplied(pb::TransferApplied {
            case: case.write(),
            person: person.write(),
            from: from.write(),
            to: to.write(),
        }),
        Event::TransferAccepted { case, source_due, due } => Kind::TransferAccepted(pb::TransferAccepted {
            case: case.write(),
            source_due: source_due.write(),
            due: due.write(),
        }),
        Event::TransferSent { case, amount } => {
            Kind::TransferSent(pb::TransferSent { case: case.write(), amount: amount.write() })
        }
        Event::TransferReceived { case, amount } => {
            Kind::TransferReceived(pb::TransferReceived { case: case.write(), amount: amount.write() })
        }
        Event::TransferCompleted { case } => {
            Kind::TransferCompleted(pb::TransferCompleted { case: case.write() })
        }
        Event::TransferAbandoned { case } => {
            Kind::TransferAbandoned(pb::TransferAbandoned { case: case.write() })
        }
        Event::TransferFailed { case, returned } => {
            Kind::TransferFailed(pb::TransferFailed { case: case.write(), returned: returned.write() })
        }
        Event::TransferOverdue { case, step } => {
            Kind::TransferOverdue(pb::TransferOverdue { case: case.write(), step: step.write() })
        }
        Event::Suspended { party, account } => {
            Kind::Suspended(pb::Suspended { party: party.write(), account: account.write() })
        }
        Event::SuspensionLifted { party, account } => {
            Kind::SuspensionLifted(pb::SuspensionLifted { party: party.write(), account: account.write() })
        }
        Event::TariffSet { area, premium, year } => Kind::TariffSet(pb::TariffSet {
            area: area.write(),
            premium: premium.write(),
            year: year.write(),
        }),
        Event::CalendarSet { year } => Kind::CalendarSet(pb::CalendarSet { year: year.write() }),
        Event::PeriodClosing { month } => Kind::PeriodClosing(pb::PeriodClosing { month: month.write() }),
        Event::PeriodClosed { month, lines, total, digest } => Kind::PeriodClosed(pb::PeriodClosed {
            month: month.write(),
            lines: lines.write(),
            total: total.write(),
            digest: digest.write(),
        }),
        Event::PrepaymentAdvanced { month, province, amount, balance } => {
            Kind::PrepaymentAdvanced(pb::PrepaymentAdvanced {
                month: month.write(),
                province: province.write(),
                amount: amount.write(),
                balance: balance.write(),
            })
        }
        Event::PrepaymentAlarm { month, province, percent, red } => {
            Kind::PrepaymentAlarm(pb::PrepaymentAlarm {
                month: month.write(),
                province: province.write(),
                percent: percent.write(),
                red: red.write(),
            })
        }
        Event::ClearingConfirmed { month, payer, payee, by_payer, by_payee } => {
            Kind::ClearingConfirmed(pb::ClearingConfirmed {
                month: month.write(),
                payer: payer.write(),
                payee: payee.write(),
                by_payer: by_payer.write(),
                by_payee: by_payee.write(),
            })
        }
        Event::ClearingDisputed { month, payer, payee } => Kind::ClearingDisputed(pb::ClearingDisputed {
            month: month.write(),
            payer: payer.write(),
            payee: payee.write(),
        }),
        Event::ClearingPaid { month, payer, payee, amount, refilled, outstanding } => {
            Kind::ClearingPaid(pb::ClearingPaid {
                month: month.write(),
                payer: payer.write(),
                payee: payee.write(),
                amount: amount.write(),
                refilled: refilled.write(),
                outstanding: outstanding.write(),
            })
        }
        Event::PrepaymentFunded { province, amount, balance } => {
            Kind::PrepaymentFunded(pb::PrepaymentFunded {
                province: province.write(),
                amount: amount.write(),
                balance: balance.write(),
            })
        }
        Event::PrepaymentAdjusted { province, size, returned } => {
            Kind::PrepaymentAdjusted(pb::PrepaymentAdjusted {
                province: province.write(),
                size: size.write(),
                returned: returned.write(),
            })
        }
        Event::WalletDeactivated { person } => {
            Kind::WalletDeactivated(pb::WalletDeactivated { person: person.write() })
        }
        Event::TimeSetBack { from, requests_from } => {
            Kind::TimeSetBack(pb::TimeSetBack { from: from.write(), requests_from: requests_from.write() })
        }
        Event::AreaTermsSet { area, effective } => {
            Kind::AreaTermsSet(pb::AreaTermsSet { area: area.write(), effective: effective.write() })
        }
        Event::ProvinceTermsSet { province, effective } => Kind::ProvinceTermsSet(pb::ProvinceTermsSet {
            province: province.write(),
            effective: effective.write(),
        }),
        Event::ReturnDelayed { relation, amount, returns } => Kind::ReturnDelayed(pb::ReturnDelayed {
            relation: relation.write(),
            amount: amount.write(),
            returns_at: returns.write(),
        }),
        Event::QuotaReturned { donor, amount } => {
            Kind::QuotaReturned(pb::QuotaReturned { donor: donor.write(), amount: amount.write() })
        }
        Event::DirectLimitsSet { relation } => {
            Kind::DirectLimitsSet(pb::DirectLimitsSet { relation: relation.write() })
        }
        Event::PaymentReversed { payment, found } => {
            Kind::PaymentReversed(pb::PaymentReversed { payment: payment.write(), found: found.write() })
        }
        Event::QuotaImported { relation, amount, unused, available } => {
            Kind::QuotaImported(pb::QuotaImported {
                relation: relation.write(),
                amount: amount.write(),
                unused: unused.write(),
                available: available.write(),
            })
        }
        Event::RulesActivated { level } => Kind::RulesActivated(pb::RulesActivated { level: level.write() }),
        Event::CreditBooked { person, area, kind, reference } => Kind::CreditBooked(pb::CreditBooked {
            person: person.write(),
            area: area.write(),
            kind: kind.write(),
            reference: reference.write(),
        }),
        Event::AccountDebited { person, area, amount, reason, reference, available } => {
            Kind::AccountDebited(pb::AccountDebited {
                person: person.write(),
                area: area.write(),
                amount: amount.write(),
                reason: reason.write(),
                reference: reference.write(),
                available: available.write(),
            })
        }
        Event::AccountKeepingSet { province, effective, outside } => {
            Kind::AccountKeepingSet(pb::AccountKeepingSet {
                province: province.write(),
                effective: effective.write(),
                outside: outside.write(),
            })
        }
        Event::ApplicationMade { application, relation, donor, area, amount, lapses } => {
            Kind::ApplicationMade(pb::ApplicationMade {
                application: application.write(),
                relation: relation.write(),
                donor: donor.write(),
                area: area.write(),
                amount: amount.write(),
                lapses_at: lapses.write(),
            })
        }
        Event::ApplicationDeclined { application, relation, reason } => {
            Kind::ApplicationDeclined(pb::ApplicationDeclined {
                application: application.write(),
                relation: relation.write(),
                reason: reason.write(),
            })
        }
        Event::ApplicationLapsed { application, relation } => {
            Kind::ApplicationLapsed(pb::ApplicationLapsed {
                application: application.write(),
                relation: relation.write(),
            })
        }
        Event::QuotaFunded { application, relation, donor, area, amount, reference } => {
            Kind::QuotaFunded(pb::QuotaFunded {
                application: application.write(),
                relation: relation.write(),
                donor: donor.write(),
                area: area.write(),
                amount: amount.write(),
                reference: reference.write(),
            })
        }
        Event::RelationImported { relation, since } => {
            Kind::RelationImported(pb::RelationImported { relation: relation.write(), since: since.write() })
        }
        Event::IdReplaced { person, former, joined, file } => Kind::IdReplaced(pb::IdReplaced {
            person: person.write(),
            former: former.write(),
            joined: joined.write(),
            file: file.write(),
        }),
        Event::DeathDated { person, day, file } => {
            Kind::DeathDated(pb::DeathDated { person: person.write(), day: day.write(), file: file.write() })
        }
        Event::DeathRevoked { person, status, file } => Kind::DeathRevoked(pb::DeathRevoked {
            person: person.write(),
            status: status.write(),
            file: file.write(),
        }),
        Event::Recovered { payment, file } => {
            Kind::Recovered(pb::Recovered { payment: payment.write(), file: file.write() })
        }
        Event::InstitutionMoved { institution, from, to, file } => {
            Kind::InstitutionMoved(pb::InstitutionMoved {
                institution: institution.write(),
                from: from.write(),
                to: to.write(),
                file: file.write(),
            })
        }
        Event::InstitutionReplaced { institution, successor, file } => {
            Kind::InstitutionReplaced(pb::InstitutionReplaced {
                institution: institution.write(),
                successor: successor.write(),
                file: file.write(),
            })
        }
        Event::AreaMergerSet { area, pool, month, file } => Kind::AreaMergerSet(pb::AreaMergerSet {
            area: area.write(),
            pool: pool.write(),
            month: month.write(),
            file: file.write(),
        }),
        Event::PayoutReturned { person, amount, available, file } => {
            Kind::PayoutReturned(pb::PayoutReturned {
                person: person.write(),
                amount: amount.write(),
                available: available.write(),
                file: file.write(),
            })
        }
        Event::RecallAsked { month, payer, payee, amount, file } => Kind::RecallAsked(pb::RecallAsked {
            month: month.write(),
            payer: payer.write(),
            payee: payee.write(),
            amount: amount.write(),
            file: file.write(),
        }),
        Event::ClearingRecalled { month, payer, payee, amount, outstanding, file } => {
            Kind::ClearingRecalled(pb::ClearingRecalled {
                month: month.write(),
                payer: payer.write(),
                payee: payee.write(),
                amount: amount.write(),
                outstanding: outstanding.write(),
                file: file.write(),
            })
        }
        Event::PrepaymentRecalled { province, amount, balance, file } => {
            Kind::PrepaymentRecalled(pb::PrepaymentRecalled {
                province: province.write(),
                amount: amount.write(),
                balance: balance.write(),
                file: file.write(),
            })
        }
        Event::ImportRecalled { relation, file } => {
            Kind::ImportRecalled(pb::ImportRecalled { relation: relation.write(), file: file.write() })
        }
        Event::CoverageSet { person, area, covered } => Kind::CoverageSet(pb::CoverageSet {
            person: person.write(),
            area: area.write(),
            covered: covered.write(),
        }),
        Event::EnrolledProvisionally { person } => {
            Kind::EnrolledProvisionally(pb::EnrolledProvisionally { person: person.write() })
        }
        Event::IdFreed { person, id, file } => {
            Kind::IdFreed(pb::IdFreed { person: person.write(), id: id.write(), file: file.write() })
        }
        Event::JoinUndone { person, other, other_former_ids, other_spent, file } => {
            Kind::JoinUndone(pb::JoinUndone {
                person: person.write(),
                other: other.write(),
                other_former_ids: other_former_ids.write(),
                other_spent: other_spent.write(),
                file: file.write(),
            })
        }
        Event::RetentionEnded { person, amount } => {
            Kind::RetentionEnded(pb::RetentionEnded { person: person.write(), amount: amount.write() })
        }
        Event::BillRevised { revision, aid, recovered } => Kind::BillRevised(pb::BillRevised {
            revision: revision.write(),
            aid: aid.write(),
            recovered: recovered.write(),
        }),
        Event::DebtSet { payment, debt } => {
            Kind::DebtSet(pb::DebtSet { payment: payment.write(), debt: debt.write() })
        }
    }
}

/// A random event of each kind but `Settled`.
#[cfg(test)]
pub fn random_events(source: &mut RandomSource) -> Vec<Event> {
    vec![
        Event::LedgerBegun { cluster: Random::random(source) },
        Event::ProvinceRegistered { province: Random::random(source) },
        Event::AreaRegistered { area: Random::random(source) },
        Event::AreaOpeningSet {
            area: Random::random(source),
            from: Random::random(source),
            until: Random::random(source),
        },
        Event::PolicySet { effective: Random::random(source) },
        Event::InstitutionRegistered {
            institution: Random::random(source),
            kind: Random::random(source),
            wallet_open: Random::random(source),
        },
        Event::PersonEnrolled {
            person: Random::random(source),
            insurance: Random::random(source),
            area: Random::random(source),
        },
        Event::AccountCredited {
            person: Random::random(source),
            amount: Random::random(source),
            available: Random::random(source),
        },
        Event::WalletActivated { person: Random::random(source) },
        Event::RelationProposed {
            relation: Random::random(source),
            donor: Random::random(source),
            beneficiary: Random::random(source),
        },
        Event::RelationAccepted { relation: Random::random(source), sequence: Random::random(source) },
        Event::RelationDeclined { relation: Random::random(source) },
        Event::ProposalLapsed { relation: Random::random(source) },
        Event::QuotaSet {
            relation: Random::random(source),
            amount: Random::random(source),
            unused: Random::random(source),
            available: Random::random(source),
            expires: Random::random(source),
        },
        Event::QuotaReduced {
            relation: Random::random(source),
            amount: Random::random(source),
            unused: Random::random(source),
            available: Random::random(source),
        },
        Event::PrioritySet { beneficiary: Random::random(source) },
        Event::Refunded {
            payment: Random::random(source),
            amount: Random::random(source),
            cash: Random::random(source),
            legs: Random::random(source),
            own: Random::random(source),
            refund: Random::random(source),
            late: Random::random(source),
        },
        Event::RelationReleased {
            relation: Random::random(source),
            returned: Random::random(source),
            cause: Random::random(source),
            retained: Random::random(source),
        },
        Event::Ticked { forgotten: Random::random(source) },
        Event::OfferMade {
            offer: Random::random(source),
            relation: Random::random(source),
            amount: Random::random(source),
            returns: Random::random(source),
            available: Random::random(source),
        },
        Event::OfferAccepted {
            offer: Random::random(source),
            relation: Random::random(source),
            amount: Random::random(source),
            unused: Random::random(source),
            expires: Random::random(source),
        },
        Event::OfferDeclined {
            offer: Random::random(source),
            relation: Random::random(source),
            amount: Random::random(source),
        },
        Event::OfferReturned {
            offer: Random::random(source),
            relation: Random::random(source),
            amount: Random::random(source),
        },
        Event::QuotaExpired { relation: Random::random(source), returned: Random::random(source) },
        Event::SpendAuthorised {
            hold: Random::random(source),
            own: Random::random(source),
            legs: Random::random(source),
            cash: Random::random(source),
            expires: Random::random(source),
            skipped: Random::random(source),
            own_skipped: Random::random(source),
        },
        Event::HoldReleased {
            hold: Random::random(source),
            amount: Random::random(source),
            own: Random::random(source),
            legs: Random::random(source),
        },
        Event::RefundUndone {
            refund: Random::random(source),
            undoes: Random::random(source),
            payment: Random::random(source),
            amount: Random::random(source),
            cash: Random::random(source),
            legs: Random::random(source),
            own: Random::random(source),
        },
        Event::Reversed { original: Random::random(source), found: Random::random(source) },
        Event::ReleasesUnderWay { person: Random::random(source) },
        Event::InsuranceStatusSet { person: Random::random(source), status: Random::random(source) },
        Event::RetiredSet { person: Random::random(source), retired: Random::random(source) },
        Event::InsuranceTerminated { person: Random::random(source) },
        Event::DeathRegistered { person: Random::random(source) },
        Event::PaidOut {
            person: Random::random(source),
            reason: Random::random(source),
            amount: Random::random(source),
        },
        Event::PersonMoved {
            person: Random::random(source),
            from: Random::random(source),
            to: Random::random(source),
        },
        Event::TransferApplied {
            case: Random::random(source),
            person: Random::random(source),
            from: Random::random(source),
            to: Random::random(source),
        },
        Event::TransferAccepted {
            case: Random::random(source),
            source_due: Random::random(source),
            due: Random::random(source),
        },
        Event::TransferSent { case: Random::random(source), amount: Random::random(source) },
        Event::TransferReceived { case: Random::random(source), amount: Random::random(source) },
        Event::TransferCompleted { case: Random::random(source) },
        Event::TransferAbandoned { case: Random::random(source) },
        Event::TransferFailed { case: Random::random(source), returned: Random::random(source) },
        Event::TransferOverdue { case: Random::random(source), step: Random::random(source) },
        Event::Suspended { party: Random::random(source), account: Random::random(source) },
        Event::SuspensionLifted { party: Random::random(source), account: Random::random(source) },
        Event::TariffSet {
            area: Random::random(source),
            premium: Random::random(source),
            year: Random::random(source),
        },
        Event::CalendarSet { year: Random::random(source) },
        Event::PeriodClosing { month: Random::random(source) },
        Event::PeriodClosed {
            month: Random::random(source),
            lines: Random::random(source),
            total: Random::random(source),
            digest: Random::random(source),
        },
        Event::PrepaymentAdvanced {
            month: Random::random(source),
            province: Random::random(source),
            amount: Random::random(source),
            balance: Random::random(source),
        },
        Event::PrepaymentAlarm {
            month: Random::random(source),
            province: Random::random(source),
            percent: Random::random(source),
            red: Random::random(source),
        },
        Event::ClearingConfirmed {
            month: Random::random(source),
            payer: Random::random(source),
            payee: Random::random(source),
            by_payer: Random::random(source),
            by_payee: Random::random(source),
        },
        Event::ClearingDisputed {
            month: Random::random(source),
            payer: Random::random(source),
            payee: Random::random(source),
        },
        Event::ClearingPaid {
            month: Random::random(source),
            payer: Random::random(source),
            payee: Random::random(source),
            amount: Random::random(source),
            refilled: Random::random(source),
            outstanding: Random::random(source),
        },
        Event::PrepaymentFunded {
            province: Random::random(source),
            amount: Random::random(source),
            balance: Random::random(source),
        },
        Event::PrepaymentAdjusted {
            province: Random::random(source),
            size: Random::random(source),
            returned: Random::random(source),
        },
        Event::WalletDeactivated { person: Random::random(source) },
        Event::TimeSetBack { from: Random::random(source), requests_from: Random::random(source) },
        Event::AreaTermsSet { area: Random::random(source), effective: Random::random(source) },
        Event::ProvinceTermsSet { province: Random::random(source), effective: Random::random(source) },
        Event::ReturnDelayed {
            relation: Random::random(source),
            amount: Random::random(source),
            returns: Random::random(source),
        },
        Event::QuotaReturned { donor: Random::random(source), amount: Random::random(source) },
        Event::DirectLimitsSet { relation: Random::random(source) },
        Event::PaymentReversed { payment: Random::random(source), found: Random::random(source) },
        Event::QuotaImported {
            relation: Random::random(source),
            amount: Random::random(source),
            unused: Random::random(source),
            available: Random::random(source),
        },
        Event::RulesActivated { level: Random::random(source) },
        Event::CreditBooked {
            person: Random::random(source),
            area: Random::random(source),
            kind: Random::random(source),
            reference: Random::random(source),
        },
        Event::AccountDebited {
            person: Random::random(source),
            area: Random::random(source),
            amount: Random::random(source),
            reason: Random::random(source),
            reference: Random::random(source),
            available: Random::random(source),
        },
        Event::AccountKeepingSet {
            province: Random::random(source),
            effective: Random::random(source),
            outside: Random::random(source),
        },
        Event::ApplicationMade {
            application: Random::random(source),
            relation: Random::random(source),
            donor: Random::random(source),
            area: Random::random(source),
            amount: Random::random(source),
            lapses: Random::random(source),
        },
        Event::ApplicationDeclined {
            application: Random::random(source),
            relation: Random::random(source),
            reason: Random::random(source),
        },
        Event::ApplicationLapsed { application: Random::random(source), relation: Random::random(source) },
        Event::QuotaFunded {
            application: Random::random(source),
            relation: Random::random(source),
            donor: Random::random(source),
            area: Random::random(source),
            amount: Random::random(source),
            reference: Random::random(source),
        },
        Event::RelationImported { relation: Random::random(source), since: Random::random(source) },
        Event::IdReplaced {
            person: Random::random(source),
            former: Random::random(source),
            joined: Random::random(source),
            file: Random::random(source),
        },
        Event::DeathDated {
            person: Random::random(source),
            day: Random::random(source),
            file: Random::random(source),
        },
        Event::DeathRevoked {
            person: Random::random(source),
            status: Random::random(source),
            file: Random::random(source),
        },
        Event::Recovered { payment: Random::random(source), file: Random::random(source) },
        Event::InstitutionMoved {
            institution: Random::random(source),
            from: Random::random(source),
            to: Random::random(source),
            file: Random::random(source),
        },
        Event::InstitutionReplaced {
            institution: Random::random(source),
            successor: Random::random(source),
            file: Random::random(source),
        },
        Event::AreaMergerSet {
            area: Random::random(source),
            pool: Random::random(source),
            month: Random::random(source),
            file: Random::random(source),
        },
        Event::PayoutReturned {
            person: Random::random(source),
            amount: Random::random(source),
            available: Random::random(source),
            file: Random::random(source),
        },
        Event::RecallAsked {
            month: Random::random(source),
            payer: Random::random(source),
            payee: Random::random(source),
            amount: Random::random(source),
            file: Random::random(source),
        },
        Event::ClearingRecalled {
            month: Random::random(source),
            payer: Random::random(source),
            payee: Random::random(source),
            amount: Random::random(source),
            outstanding: Random::random(source),
            file: Random::random(source),
        },
        Event::PrepaymentRecalled {
            province: Random::random(source),
            amount: Random::random(source),
            balance: Random::random(source),
            file: Random::random(source),
        },
        Event::ImportRecalled { relation: Random::random(source), file: Random::random(source) },
        Event::CoverageSet {
            person: Random::random(source),
            area: Random::random(source),
            covered: Random::random(source),
        },
        Event::EnrolledProvisionally { person: Random::random(source) },
        Event::IdFreed {
            person: Random::random(source),
            id: Random::random(source),
            file: Random::random(source),
        },
        Event::JoinUndone {
            person: Random::random(source),
            other: Random::random(source),
            other_former_ids: Random::random(source),
            other_spent: Random::random(source),
            file: Random::random(source),
        },
        Event::RetentionEnded { person: Random::random(source), amount: Random::random(source) },
        Event::BillRevised {
            revision: Random::random(source),
            aid: Random::random(source),
            recovered: Random::random(source),
        },
        Event::DebtSet { payment: Random::random(source), debt: Random::random(source) },
    ]
}
