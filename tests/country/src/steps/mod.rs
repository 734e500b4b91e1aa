//! The things that happen. To add one, write a function in a file of this folder, and name it in [`STEPS`].
//!
//! A step acts for the parties, and enters in their books only what they are told. It returns none if nothing
//! fits it, or if the ledger refuses for a reason that the step has foreseen.

mod accounts;
pub mod appeals;
pub mod clearing;
pub mod direct;
mod enrolment;
pub mod exports;
pub mod families;
pub mod founding;
pub mod ids;
mod institutions;
pub mod jobs;
pub mod lives;
mod payment_runs;
pub mod quotas;
pub mod revisions;
pub mod till;

use crate::country::{Country, DESK_CUT_OFF, DESK_KILLED};
use crate::expected::grants::RETURNED_LATE;
use futures::future::LocalBoxFuture;

pub struct Step {
    pub name: &'static str,
    pub weight: u32,
    pub take: fn(&mut Country) -> LocalBoxFuture<'_, Option<()>>,
}

macro_rules! steps {
    ($($weight:literal $file:ident::$step:ident,)*) => {
        &[$(Step {
            name: concat!(stringify!($file), "::", stringify!($step)),
            weight: $weight,
            take: |country| Box::pin($file::$step(country)),
        }),*]
    };
}

/// All steps, each with its weight.
pub static STEPS: &[Step] = steps![
    32 families::bind,
    2 families::bind_newcomer,
    10 families::part,
    30 quotas::set,
    5 quotas::reduce,
    2 quotas::fund_too_much,
    50 till::settle,
    36 till::cancel,
    6 till::cancel_by_mistake,
    8 till::reverse_settlement,
    12 till::reverse_cancellation,
    10 revisions::outage,
    10 revisions::refund_in_part,
    10 revisions::cancel_recovered,
    10 revisions::collect_premium,
    14 direct::settle,
    3 direct::settle_at_once,
    4 direct::hold,
    6 direct::refund,
    4 direct::refund_by_mistake,
    3 direct::reverse,
    3 direct::pay_premium,
    2 direct::pay_premium_at_counter,
    4 direct::pay_premium_as_donor,
    3 direct::recover,
    3 direct::recover_by_mistake,
    10 appeals::lodge,
    3 appeals::win_soon,
    6 accounts::contribute,
    6 accounts::spend_at_home,
    2 accounts::credit_by_mistake,
    3 lives::move_within_province,
    4 lives::transfer,
    10 lives::move_away,
    10 lives::come_back,
    2 lives::fetch_left_account,
    1 lives::die,
    2 lives::register_death_by_mistake,
    2 lives::suspend_for_a_while,
    4 jobs::insure_at_home,
    10 jobs::change_employer,
    10 jobs::fall_into_arrears,
    10 jobs::change_city,
    10 jobs::change_home,
    4 jobs::go_home,
    4 exports::write,
    12 exports::load_next,
    2 ids::get_new_card,
    10 ids::number_newborn,
    1 ids::correct_wrong_number,
    1 ids::mistype_number,
    1 ids::join_strangers,
    2 institutions::get_new_code,
    1 institutions::name_wrong_successor,
    1 institutions::move_to_other_area,
];

/// The outcomes inside of steps that a long run must meet, too.
pub fn rare_outcomes() -> Vec<String> {
    let named = [
        DESK_CUT_OFF,
        DESK_KILLED,
        appeals::OWED_AFTER_CLOSING,
        appeals::REVERSED,
        clearing::PAYMENT_RECALLED,
        payment_runs::TRANSFER_FAILED,
        exports::ARRIVED,
        exports::CONFLICT,
        exports::REPEATED,
        families::MOVED_BY_BINDING,
        jobs::AID_IN_GAP,
        jobs::AID_IN_ARREARS,
        jobs::GIFT_IN_GAP,
        jobs::RESIDENT_MOVED,
        jobs::HOME_FOR_GOOD,
        jobs::RESIDENT_IN_GAP,
        RETURNED_LATE,
        revisions::CASH_IN_OUTAGE,
        revisions::PREMIUM_COLLECTED,
        revisions::PREMIUM_REFUNDED,
        till::RECOVERED_CANCELLED,
        quotas::EXPIRY_SET,
        quotas::UNCOVERED,
        ids::TRUE_OWNER_ENROLLED,
        lives::BALANCE_TRANSFERRED,
    ];
    named.into_iter().map(String::from).chain(till::troubles()).collect()
}
