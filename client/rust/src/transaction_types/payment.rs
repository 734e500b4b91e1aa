//! Options of all payments: settlements, spending holds and premiums.

use crate::amount::Yuan;
use crate::call::Call;
use proto::v1 as pb;

macro_rules! payments {
    ($payload:ident) => {
        impl Call<pb::$payload> {
            /// Has the payment refused if it leaves a rest to pay in cash.
            pub fn all_or_nothing(mut self) -> Call<pb::$payload> {
                self.payload.all_or_nothing = true;
                self
            }

            /// Does not use the beneficiary's own account.
            pub fn without_own_account(mut self) -> Call<pb::$payload> {
                self.payload.use_own_account = Some(false);
                self
            }

            /// Uses the quotas before the own account, whatever the policy says.
            pub fn quota_first(mut self) -> Call<pb::$payload> {
                self.payload.quota_first = true;
                self
            }

            /// The payer's or institution's own reference for the payment: 1 to 64 letters, digits
            /// and `-_./:`. Reconciliation rows show it. An institution finds its payment by it, even
            /// after the request id has expired: see [`Client::find_payment`](crate::Client::find_payment).
            pub fn reference(mut self, reference: impl Into<String>) -> Call<pb::$payload> {
                self.payload.reference = reference.into();
                self
            }

            /// The number of the bill, in the form of a reference. An institution is paid only once
            /// for a bill, unless that payment is refunded in full.
            pub fn bill(mut self, bill: impl Into<String>) -> Call<pb::$payload> {
                self.payload.bill = bill.into();
                self
            }

            /// The whole fee, for the books.
            pub fn total(mut self, total: Yuan) -> Call<pb::$payload> {
                self.payload.total = Some(total.to_string());
                self
            }

            /// The part of the fee that the insurance fund paid, for the books.
            pub fn fund(mut self, fund: Yuan) -> Call<pb::$payload> {
                self.payload.fund = Some(fund.to_string());
                self
            }
        }
    };
}

payments!(Settle);
payments!(AuthoriseSpend);
payments!(PayPremium);
