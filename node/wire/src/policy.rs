//! Reads and writes policies, the terms of areas and provinces, and the limits of direct aid. The ledger
//! checks if their values make sense.

use super::BadField;
use super::convert::{Read, Write, conversions, optional_conversions};
use ledger::command::{AreaTerms, DirectLimits, ProvinceTerms};
use ledger::{Fen, Policy};
use proto::v1 as pb;

conversions! {
    Policy {
        request_window_ms, request_ahead_ms, proposal_days, donors_max, own_account_first, hold_ms, offers,
        offer_return_minute, one_offer_at_a_time, raises_per_day, raise_max by read_amount_or_zero, closed_from_minute,
        closed_until_minute, stopped_may_offer, change_releases, refund_days, confirm_before_payment,
        hard_stop, prepayment_percent, prepayment_months, yellow_percent, red_percent, source_days,
        transfer_days, donor_binds_alone, quotas_are_final, last_bill_days,
    }
    AreaTerms {
        floor by read_amount_or_zero, pays_here by read_flag_or_true, pays_elsewhere by read_flag_or_true, pays_premiums by read_flag_or_true,
        returns_late,
    }
    ProvinceTerms { raises_per_day, raise_max, direct_aid }
    DirectLimits { payment_max, month_max }
}

optional_conversions! {
    Policy: pb::Policy;
    AreaTerms: pb::AreaTerms;
    ProvinceTerms: pb::ProvinceTerms;
    DirectLimits: pb::DirectLimits;
}

/// Reads an amount. An empty one is zero.
fn read_amount_or_zero(amount: &String) -> Result<Fen, BadField> {
    if amount.is_empty() { Ok(Fen::ZERO) } else { Fen::read(amount) }
}

fn read_flag_or_true(yes: &Option<bool>) -> Result<bool, BadField> {
    Ok(yes.unwrap_or(true))
}

/// Reads a policy.
pub fn policy_from_proto(field: &str, policy: &pb::Policy) -> Result<Policy, BadField> {
    Policy::read(policy).map_err(|error| error.within(field))
}

/// Writes a policy.
pub fn policy_to_proto(policy: &Policy) -> pb::Policy {
    policy.write()
}
