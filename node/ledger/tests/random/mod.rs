//! Random histories. proptest generates and shrinks them, or a simple random generator does.
//!
//! A step refers to relations, payments and persons by small numbers. So it still makes sense when
//! other steps are removed.

mod by_fields;
mod call;
mod clearing;
mod corrections;
mod flood;
mod insurance;
mod keeping;
mod relations;
mod revisions;
mod sender;
mod settings;
mod spending;
mod withdrawals;
pub mod world;

use ledger::Call;
use ledger::stamp::{DAY_MS, HOUR_MS, MINUTE_MS};
use proptest::prelude::*;

pub use sender::Sender;

macro_rules! transaction_types {
    ($($weight:literal $name:ident,)*) => {
        /// The transaction types, with their frequencies.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum TransactionType {
            $($name,)*
            /// Any transaction type that has no frequency of its own.
            Plain,
        }

        impl TransactionType {
            pub const ALL: &[(TransactionType, u16)] = &[$((TransactionType::$name, $weight),)* (TransactionType::Plain, PLAIN_FREQUENCY)];

            /// The transaction type with this number in the log.
            pub fn numbered(number: usize) -> TransactionType {
                match Call::NAMES[number] {
                    $(stringify!($name) => TransactionType::$name,)*
                    _ => TransactionType::Plain,
                }
            }

            pub fn of(call: &Call) -> TransactionType {
                #[allow(unreachable_patterns)] // until there is a transaction type without a frequency
                match call {
                    $(Call::$name { .. } => TransactionType::$name,)*
                    _ => TransactionType::Plain,
                }
            }
        }

        /// The frequency of all transaction types together that have none of their own.
        const PLAIN_FREQUENCY: u16 = 8 * (Call::NAMES.len() - [$($weight),*].len()) as u16;
    };
}

transaction_types! {
    1 Genesis,
    3 RegisterProvince,
    3 RegisterArea,
    10 SetAreaOpen,
    4 SetPolicy,
    5 RegisterInstitution,
    16 EnrolPerson,
    24 CreditAccount,
    12 ActivateWallet,
    30 DeactivateWallet,
    34 ProposeRelation,
    36 AcceptRelation,
    9 DeclineRelation,
    46 SetQuota,
    26 AcceptOffer,
    12 DeclineOffer,
    14 ReduceQuota,
    10 SetPriority,
    44 Settle,
    30 AuthoriseSpend,
    22 ConfirmSpend,
    10 VoidSpend,
    16 PayPremium,
    40 Refund,
    36 Reverse,
    10 ReleaseRelation,
    22 SetInsuranceStatus,
    5 SetRetired,
    2 TerminateInsurance,
    1 RegisterDeath,
    10 Payout,
    8 MoveWithinProvince,
    12 ApplyTransfer,
    12 AcceptTransfer,
    12 SendTransfer,
    12 ReceiveTransfer,
    12 CompleteTransfer,
    8 AbandonTransfer,
    5 FailTransfer,
    4 Suspend,
    8 LiftSuspension,
    6 SetTariff,
    5 SetCalendar,
    8 ClosePeriod,
    12 ConfirmClearing,
    4 DisputeClearing,
    10 PayClearing,
    8 FundPrepayment,
    5 AdjustPrepayment,
    16 Tick,
    3 SetTimeBack,
    8 SetAreaTerms,
    6 SetProvinceTerms,
    14 ImportQuota,
    12 SetDirectLimits,
    16 ReversePayment,
    8 ActivateRules,
    12 BookCredit,
    14 DebitAccount,
    8 SetAccountKeeping,
    24 FundApplication,
    6 DeclineApplication,
    16 FundQuota,
    12 ImportRelation,
    16 ReplaceId,
    4 DateDeath,
    3 RevokeDeath,
    14 Recover,
    4 MoveInstitution,
    3 ReplaceInstitution,
    4 MergeArea,
    6 ReturnPayout,
    8 RecallClearing,
    8 ConfirmRecall,
    4 RecallPrepayment,
    8 RecallImport,
    20 TrackCancellation,
    10 SetCoverage,
    8 FreeId,
    6 UndoJoin,
    0 SetRestrictions,
    24 ReviseBill,
    0 ReportExport,
    0 SetPersonKeys,
    0 ReportCaughtUp,
    0 ReportLostBill,
    0 WithdrawRecovery,
    0 ReportRepeated,
    0 ReportSums,
    0 OrderDisbursement,
    0 ReportDisbursement,
    0 AdjustDisbursement,
    0 NameInstitution,
}

/// The start of a history.
#[derive(Clone, Copy, Debug)]
pub struct Start {
    /// True for a ledger without genesis, in which hardly anything is possible.
    pub bare: bool,
    /// The policy at the start. It also says if the history begins at a level from 5 on.
    pub policy: u8,
}

#[derive(Clone, Debug)]
pub enum Step {
    /// Moves the clock by this time, which may be negative.
    Wait(i64),
    /// Chooses another person who appears more often than others.
    Focus(u8),
    /// The transactions of one entry.
    Entry(Vec<RequestPlan>),
    /// So many transactions of one kind that a limit is reached.
    Flood(u8),
}

/// The random choices for one transaction. [`Sender`] turns them into a call that fits the state of the
/// ledger.
#[derive(Clone, Debug)]
pub struct RequestPlan {
    pub transaction_type: TransactionType,
    /// Independent random bytes. Each generator names them for the choices that they make, and a test such as
    /// `amount_pick < 200` is true in 200 of 256 cases. A byte named `variation` makes several small choices.
    pub picks: [u8; 8],
    /// The usual caller or its agency if this is below 238, and otherwise anyone.
    pub caller: u8,
    /// A fresh id if this is below 210, and otherwise an unusual one.
    pub id: u8,
    pub deadline: u8,
}

/// Lengths of waits.
const WAITS_MS: [i64; 32] = [
    1,
    1,
    1_000,
    1_000,
    1_000,
    1_000,
    MINUTE_MS as i64,
    MINUTE_MS as i64,
    MINUTE_MS as i64,
    MINUTE_MS as i64,
    3 * MINUTE_MS as i64,
    3 * MINUTE_MS as i64,
    10 * MINUTE_MS as i64,
    10 * MINUTE_MS as i64,
    10 * MINUTE_MS as i64,
    31 * MINUTE_MS as i64,
    31 * MINUTE_MS as i64,
    31 * MINUTE_MS as i64,
    HOUR_MS as i64,
    HOUR_MS as i64,
    HOUR_MS as i64,
    3 * HOUR_MS as i64,
    3 * HOUR_MS as i64,
    9 * HOUR_MS as i64,
    9 * HOUR_MS as i64,
    9 * HOUR_MS as i64,
    DAY_MS as i64,
    DAY_MS as i64,
    3 * DAY_MS as i64,
    9 * DAY_MS as i64,
    -5_000,
    31 * DAY_MS as i64,
];

/// The transaction type at this offset in a list that repeats each transaction type as often as its frequency
/// says.
fn transaction_type_at(transaction_types: &[(TransactionType, u16)], offset: u16) -> TransactionType {
    let mut remaining = offset;
    for (transaction_type, frequency) in transaction_types {
        if remaining < *frequency {
            return *transaction_type;
        }
        remaining -= frequency;
    }
    unreachable!("within the total")
}

fn total_frequency(transaction_types: &[(TransactionType, u16)]) -> u16 {
    transaction_types.iter().map(|(_, frequency)| frequency).sum()
}

fn request_plan() -> impl Strategy<Value = RequestPlan> {
    let parts =
        (0..total_frequency(TransactionType::ALL), any::<[u8; 8]>(), any::<u8>(), any::<u8>(), any::<u8>());
    parts.prop_map(|(offset, picks, caller, id, deadline)| RequestPlan {
        transaction_type: transaction_type_at(TransactionType::ALL, offset),
        picks,
        caller,
        id,
        deadline,
    })
}

/// Generates a history and its start.
pub fn history() -> impl Strategy<Value = (Start, Vec<Step>)> {
    let step = prop_oneof![
        240 => prop::collection::vec(request_plan(), 1..5).prop_map(Step::Entry),
        60 => prop::sample::select(WAITS_MS.to_vec()).prop_map(Step::Wait),
        6 => any::<u8>().prop_map(Step::Focus),
        1 => any::<u8>().prop_map(Step::Flood),
    ];
    let start = (prop::bool::weighted(0.05), any::<u8>()).prop_map(|(bare, policy)| Start { bare, policy });
    (start, prop::collection::vec(step, 1..80))
}

/// A simple random generator (SplitMix64). The same seed gives the same numbers.
pub struct Rng {
    state: u64,
    /// The transaction types with their frequencies.
    transaction_types: Vec<(TransactionType, u16)>,
}

impl Rng {
    pub fn new(seed: u64) -> Rng {
        Rng::with_types(seed, TransactionType::ALL.to_vec())
    }

    /// Creates a generator with other frequencies of the transaction types.
    pub fn with_types(seed: u64, transaction_types: Vec<(TransactionType, u16)>) -> Rng {
        Rng { state: seed, transaction_types }
    }

    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub fn next_start(&mut self) -> Start {
        let throw = self.next_u64();
        Start { bare: throw.is_multiple_of(50), policy: (throw >> 32) as u8 }
    }

    pub fn next_request(&mut self) -> RequestPlan {
        let picks = self.next_u64().to_le_bytes();
        let [caller, id, deadline, ..] = self.next_u64().to_le_bytes();
        let offset = (self.next_u64() % u64::from(total_frequency(&self.transaction_types))) as u16;
        RequestPlan {
            transaction_type: transaction_type_at(&self.transaction_types, offset),
            picks,
            caller,
            id,
            deadline,
        }
    }

    pub fn next_step(&mut self) -> Step {
        let throw = self.next_u64();
        let byte = (throw >> 32) as u8;
        match throw % 4_000 {
            0..2 => Step::Flood(byte),
            2..80 => Step::Focus(byte),
            80..480 => Step::Wait(WAITS_MS[usize::from(byte) % WAITS_MS.len()]),
            480..3_600 => Step::Entry(vec![self.next_request()]),
            _ => Step::Entry((0..2 + byte % 4).map(|_| self.next_request()).collect()),
        }
    }
}
