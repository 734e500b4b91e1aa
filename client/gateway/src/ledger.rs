//! Calls the ledger for an institution: payments, dry runs, refunds and reversals, with request ids derived
//! from the messages.

use crate::error::{GatewayError, into_success, is_unsupported_query};
use crate::ids::{self, MessageHash};
use crate::lost_days::LostDays;
use crate::message::{MoneyTransaction, SETTLEMENTS};
use crate::payment::{Parts, fen, is_cancelled, is_outstanding, is_recovered, is_returned_by_institution};
use crate::{clock, trace};
use client::v1::{
    Original, Payment, ReconcileRow, ReportLostBill, ReportSums, ReviseBill, Settle, TrackCancellation,
};
use client::{Call, Caller, Client, Outcome, Payee, Reason, RequestId, Side, Success, Yuan};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;

const DAY_QUERY_TIMEOUT: Duration = Duration::from_secs(30);

/// A personal share to pay.
#[derive(Clone, Debug)]
pub struct Share {
    /// The id of the message.
    pub msgid: String,
    /// The patient in the ledger.
    pub person: String,
    /// The amount.
    pub amount: Yuan,
    /// The whole fee, if it is known.
    pub total: Option<Yuan>,
    /// The part of the insurance fund, if it is known.
    pub fund: Option<Yuan>,
    /// True if the patient's own account may be used.
    pub own_account: bool,
    /// The kind of treatment.
    pub med_type: Option<String>,
    /// The number of the bill, which is paid once.
    pub bill: Option<String>,
    /// The platform's classes of the settlement. Empty in a sandbox.
    pub booked_as: String,
    /// The platform's day of the settlement, if it is known.
    pub booked_on: Option<String>,
}

/// True if the nodes do not support a transaction, because their rules are older than it.
fn is_unsupported(result: &Result<Outcome, client::Error>) -> bool {
    matches!(result, Err(client::Error::Malformed { field, .. }) if field.rsplit('.').next() == Some("call"))
}

impl Share {
    /// True if a payment is for the same settlement. A bill has one patient.
    fn is_paid_by(&self, payment: &Payment) -> bool {
        match &self.bill {
            Some(bill) => *bill == payment.bill,
            None => self.person == payment.beneficiary,
        }
    }
}

/// A payment that the ledger has just decided.
pub struct Paid {
    /// The id of the payment.
    pub payment: String,
    pub parts: Parts,
}

/// What the ledger knows of a bill.
#[derive(Debug, Default)]
pub struct BillRecord {
    /// The payments with its number, the newest first.
    pub payments: Vec<Payment>,
    /// True if it has revisions, as a void bill has.
    pub is_revised: bool,
    /// True if a restore may have lost a payment of it that a till still shows as aid.
    pub may_be_lost: bool,
}

/// A client of the ledger that acts as one institution, for one message. The payments under the institution's
/// former codes count as its own.
#[derive(Clone, Debug)]
pub struct LedgerClient {
    client: Client,
    institution: String,
    /// The institution's former codes, cached after the first query.
    former_codes: Arc<OnceCell<Vec<String>>>,
    /// The `psn_no` of the patient. Empty if messages say nothing of it.
    patient: String,
    /// The timeout of queries and dry runs. None for that of the client.
    read_timeout: Option<Duration>,
    /// True if the time in a message's id must be right.
    is_strict: bool,
}

impl LedgerClient {
    /// Creates a client that acts as the institution.
    pub fn new(client: &Client, institution: &str) -> LedgerClient {
        let caller = Caller::institution(institution);
        LedgerClient {
            client: client.acting_as(caller),
            institution: institution.to_owned(),
            former_codes: Arc::default(),
            patient: String::new(),
            read_timeout: None,
            is_strict: false,
        }
    }

    /// The same client for a message that was sent under another code.
    pub fn under_code(&self, code: &str) -> LedgerClient {
        LedgerClient {
            patient: self.patient.clone(),
            read_timeout: self.read_timeout,
            is_strict: self.is_strict,
            ..LedgerClient::new(&self.client, code)
        }
    }

    /// The institution's code, followed by its former codes.
    pub async fn codes(&self) -> Result<Vec<String>, GatewayError> {
        let ask = || async {
            match self.reader().institution(&self.institution).await {
                Ok(read) => Ok(read.value.predecessors),
                Err(client::Error::Absent { .. } | client::Error::Malformed { .. }) => Ok(Vec::new()),
                Err(error) => Err(GatewayError::from(error)),
            }
        };
        let former = self.former_codes.get_or_try_init(ask).await?;
        Ok(std::iter::once(&self.institution).chain(former).cloned().collect())
    }

    /// Sets the timeout of queries and dry runs. Transactions keep the timeout of the client, because their
    /// outcome matters.
    pub fn with_read_timeout(self, read_timeout: Duration) -> LedgerClient {
        LedgerClient { read_timeout: Some(read_timeout), ..self }
    }

    /// Sends further calls first to the node at this position.
    pub fn prefer_node(&self, position: usize) {
        self.client.prefer_node(position);
    }

    fn reader(&self) -> Client {
        self.read_timeout.map_or_else(|| self.client.clone(), |read_timeout| self.client.within(read_timeout))
    }

    /// Makes the patient a part of each request id, to tell apart messages with the same `msgid`. Programs
    /// that count from 1 at each cashier's window, or use a constant suffix, reuse a `msgid` within a second.
    pub fn for_patient(self, patient: Option<String>) -> LedgerClient {
        LedgerClient { patient: patient.unwrap_or_default(), ..self }
    }

    /// Lets the ledger refuse the calls if it lacks the key with this fingerprint.
    pub fn with_person_key(self, fingerprint: &str) -> LedgerClient {
        LedgerClient { client: self.client.with_person_key(fingerprint), ..self }
    }

    /// Lets the ledger refuse a message whose id has the national form and a wrong time, as a platform does.
    pub fn with_strict_msgid_time(self) -> LedgerClient {
        LedgerClient { is_strict: true, ..self }
    }

    /// The hash that tells a message from all others.
    pub fn hash(&self, infno: &str, msgid: &str) -> MessageHash {
        ids::hash(&self.institution, infno, msgid, &self.patient)
    }

    /// The name of a cancellation. Two patients' messages may have the same id.
    pub fn cancellation_name(&self, msgid: &str) -> String {
        format!("{}/{}", ids::reference(msgid), hex::encode(&self.hash("cancel", msgid)[..4]))
    }

    /// The request ids that a message may have. The first one is for sending it now.
    fn request_ids(&self, infno: &str, msgid: &str) -> Vec<RequestId> {
        let timestamps = match ids::timestamp(msgid) {
            Some(own) if self.is_strict && msgid.contains(&self.institution) => vec![own],
            _ => ids::request_id_timestamps(msgid, clock::now()),
        };
        let hash = self.hash(infno, msgid);
        timestamps.into_iter().map(|at| ids::request(&hash, at)).collect()
    }

    /// The request id of a message that is sent now.
    pub fn request(&self, infno: &str, msgid: &str) -> RequestId {
        self.request_ids(infno, msgid)[0]
    }

    /// The request id of a message whose own time the ledger refuses, because ledger time was set back since.
    pub fn request_id_at_current_time(&self, infno: &str, msgid: &str) -> RequestId {
        ids::request(&self.hash(infno, msgid), clock::now())
    }

    /// The request id with which a message has paid before, or else the one that it gets now. They can differ
    /// if the id has the gateway's time, and not the message's own.
    pub async fn first_request_id(&self, infno: &str, msgid: &str) -> Result<RequestId, GatewayError> {
        let request_ids = self.request_ids(infno, msgid);
        if request_ids.len() == 1 {
            return Ok(request_ids[0]);
        }
        let hash = self.hash(infno, msgid);
        let paid = self.find(&ids::reference(msgid)).await?;
        let first = paid.iter().find(|payment| ids::has_hash(&payment.request_id, &hash));
        Ok(first.and_then(|payment| payment.request_id.parse().ok()).unwrap_or(request_ids[0]))
    }

    fn call(&self, request: RequestId, share: &Share) -> Call<Settle> {
        let call = self.client.settle(&share.person, &self.institution, share.amount);
        let mut call = call.with_request_id(request).reference(ids::reference(&share.msgid));
        if let Some(total) = share.total {
            call = call.total(total);
        }
        if let Some(fund) = share.fund {
            call = call.fund(fund);
        }
        if let Some(bill) = &share.bill {
            call = call.bill(bill);
        }
        if let Some(med_type) = &share.med_type {
            call = call.med_type(med_type);
        }
        if share.own_account { call } else { call.without_own_account() }
    }

    /// Pays a share.
    pub async fn settle(&self, request: RequestId, share: &Share) -> Result<Paid, GatewayError> {
        trace::note(|trace| _ = trace.request_id.get_or_insert(request));
        let booked = self.call(request, share).with(|settle| {
            settle.booked_as.clone_from(&share.booked_as);
            settle.booked_on.clone_from(&share.booked_on);
        });
        let success = into_success(booked.send().await)?;
        let settled = success.settled().ok_or(GatewayError::Unknown)?;
        Ok(Paid { payment: settled.payment.clone(), parts: settled.into() })
    }

    /// Returns the payment that an earlier message has made for the same settlement. `refusal` is the
    /// ledger's answer to this message, and is the error if there is no such payment.
    pub async fn earlier_payment(
        &self,
        share: &Share,
        refusal: GatewayError,
    ) -> Result<Payment, GatewayError> {
        let reference = match (&refusal, &share.bill) {
            (refusal, Some(bill)) if refusal.is(Reason::BillPaid) => bill.clone(),
            (refusal, _) if refusal.is(Reason::RequestExpired) || refusal.is(Reason::RequestReused) => {
                ids::reference(&share.msgid)
            }
            _ => return Err(refusal),
        };
        let mut found = self.find(&reference).await?.into_iter();
        found
            .find(|payment| {
                (!is_returned_by_institution(payment) || is_cancelled(payment)) && share.is_paid_by(payment)
            })
            .ok_or(refusal)
    }

    /// Returns the parts that a payment would have now. A dry run changes nothing, so its outcome is never
    /// unknown.
    pub async fn forecast(&self, request: RequestId, share: &Share) -> Result<Parts, GatewayError> {
        let call = self.call(request, share);
        let call = self.read_timeout.map_or(call.clone(), |read_timeout| call.within(read_timeout));
        let result = into_success(call.forecast().await.map(|read| read.value));
        let success = result.map_err(|error| match error {
            GatewayError::Unknown => GatewayError::NotSent,
            error => error,
        })?;
        success.settled().map(Parts::from).ok_or(GatewayError::NotSent)
    }

    /// A payment of this institution.
    pub async fn payment(&self, payment: &str) -> Result<Option<Payment>, GatewayError> {
        match self.reader().payment(payment).await {
            Ok(read) => {
                let code = &read.value.institution;
                let is_own = *code == self.institution || self.codes().await?.contains(code);
                Ok(is_own.then_some(read.value))
            }
            Err(client::Error::Absent { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// The payments and refunds of a day ("2026-10-03").
    pub async fn day(&self, day: String) -> Result<Vec<ReconcileRow>, GatewayError> {
        let client = self.client.within(DAY_QUERY_TIMEOUT);
        let mut rows = Vec::new();
        for code in self.codes().await? {
            match client.reconcile(Payee::Institution(code), day.clone()).await {
                Ok(read) => rows.extend(read.value.rows),
                // The day has not begun, or the ledger does not know the institution.
                Err(client::Error::Malformed { field, .. }) if field == "day" => {}
                Err(client::Error::Absent { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(rows)
    }

    /// The days whose payments a restore may have lost.
    pub async fn lost_days(&self) -> Result<Option<LostDays>, GatewayError> {
        LostDays::ask(&self.client.within(DAY_QUERY_TIMEOUT), &self.institution).await
    }

    /// The bills whose aid a restore has lost, and that are neither entered again nor booked as cash.
    pub async fn lost_bills(&self) -> Result<Vec<String>, GatewayError> {
        match self.client.within(DAY_QUERY_TIMEOUT).restore_for(&self.institution).await {
            Err(error) if is_unsupported_query(&error) => Ok(Vec::new()),
            Err(client::Error::Malformed { .. }) => Ok(Vec::new()),
            read => Ok(read?.value.map(|restore| restore.lost_bills).unwrap_or_default()),
        }
    }

    /// A person's recent outstanding payment of a bill under another institution's code, if the gateway may
    /// read it.
    pub async fn other_institution_payment(&self, person: &str, bill: &str) -> Option<Payment> {
        let payments = self.payments_of_bill(person, bill).await.ok()?;
        payments
            .into_iter()
            .find(|payment| payment.institution != self.institution && is_outstanding(payment))
    }

    /// The payments of a bill among a person's recent ones, under any code that the gateway may read.
    pub async fn payments_of_bill(&self, person: &str, bill: &str) -> Result<Vec<Payment>, GatewayError> {
        match self.reader().payments(person, Side::Beneficiary).next().await {
            Ok(page) => Ok(page
                .into_iter()
                .flat_map(|page| page.value)
                .filter(|payment| payment.bill == bill)
                .collect()),
            Err(client::Error::Absent { .. }) => Ok(Vec::new()),
            Err(error) => Err(error.into()),
        }
    }

    /// The payments with this reference or bill, the newest first. Those under former codes follow.
    pub async fn find(&self, reference: &str) -> Result<Vec<Payment>, GatewayError> {
        Ok(self.bill(reference).await?.payments)
    }

    /// All that the ledger knows of a bill, at one moment.
    ///
    /// A lost bill may have been re-entered from a file that has dropped the leading zeros of its number.
    /// Such a payment counts for this bill.
    pub async fn bill(&self, bill: &str) -> Result<BillRecord, GatewayError> {
        let mut record = self.bill_by_exact_number(bill).await?;
        let short = bill.trim_start_matches('0');
        if record.may_be_lost && short != bill {
            let entered = self
                .bill_by_exact_number(short)
                .await?
                .payments
                .into_iter()
                .filter(|payment| payment.bill == short);
            record.payments.extend(entered.map(|payment| Payment { bill: bill.to_owned(), ..payment }));
            record.may_be_lost = record.payments.is_empty();
        }
        Ok(record)
    }

    async fn bill_by_exact_number(&self, bill: &str) -> Result<BillRecord, GatewayError> {
        let found = match self.reader().find_bill(&self.institution, bill).await {
            // The ledger does not know the institution, or has none with such a code.
            Err(client::Error::Absent { .. } | client::Error::Malformed { .. }) => {
                return Ok(BillRecord::default());
            }
            found => found?,
        };
        Ok(BillRecord {
            may_be_lost: found.may_be_lost,
            is_revised: found.is_revised,
            payments: found.payments,
        })
    }

    /// Fails unless the nodes take a dry run of the institution from the gateway's certificate.
    pub async fn probe_permission(&self) -> Result<(), GatewayError> {
        Ok(self.reader().reverse(RequestId::fresh()).forecast().await.map(drop)?)
    }

    /// Fails unless the gateway's certificate acts for the institution. The ledger hides the payments of
    /// others, so only then does "not found" mean that there was no aid.
    pub async fn check_access(&self) -> Result<(), GatewayError> {
        match self.probe_permission().await {
            Err(error) if error.is_unreachable() => Err(error),
            Err(error) if error.is(Reason::CallerNotYours) => {
                let found = self.reader().find_payment(&self.institution, "any").await;
                let is_unregistered = matches!(found, Err(client::Error::Absent { .. }));
                if is_unregistered { Ok(()) } else { Err(error) }
            }
            _ => Ok(()),
        }
    }

    /// True if a message was reversed before it reached the ledger. The ledger remembers that for as long as
    /// a request id.
    pub async fn is_reversed_in_advance(&self, infnos: &[&str], msgid: &str) -> Result<bool, GatewayError> {
        for request in infnos.iter().flat_map(|infno| self.request_ids(infno, msgid)) {
            let probe = self.reader().reverse(RequestId::fresh()).with_request_id(request);
            match into_success(probe.forecast().await.map(|read| read.value)) {
                Err(error) if error.is(Reason::ReversedBeforeArrival) => return Ok(true),
                Err(error) if error.is_unreachable() => return Err(error),
                _ => {}
            }
        }
        Ok(false)
    }

    /// Refunds all that is left of a payment.
    pub async fn refund(&self, request: RequestId, payment: &str) -> Result<Success, GatewayError> {
        match self.client.refund(payment).with_request_id(request).send().await {
            Ok(Outcome::Reversed { .. }) => {
                Err(GatewayError::refused("上次撤销未成功或已冲正，结算仍有效。如需撤销，请使用新的 msgid"))
            }
            result => into_success(result),
        }
    }

    /// Records a step of a cancellation.
    pub async fn track(&self, request: RequestId, step: TrackCancellation) -> Result<(), GatewayError> {
        trace::note(|trace| _ = trace.request_id.get_or_insert(request));
        into_success(self.client.call(step).with_request_id(request).send().await).map(drop)
    }

    /// Records that a bill without a payment has no aid. Rules older than level 8 cannot.
    pub async fn void_bill(&self, bill: String) -> Result<(), GatewayError> {
        // The ledger stores a bill's patient only with a payment.
        let beneficiary = "00000000-0000-4000-8000-000000000000".to_owned();
        let void = ReviseBill { bill, revision: 1, beneficiary, amount: "0.00".into(), ..Default::default() };
        let result = self.client.call(void).send().await;
        if is_unsupported(&result) { Ok(()) } else { into_success(result).map(drop) }
    }

    /// Records that a till has aid on a bill that the ledger lacks. Returns false if the rules in force are
    /// older than level 9.
    pub async fn report_lost_bill(&self, bill: String) -> Result<bool, GatewayError> {
        let result = self.client.call(ReportLostBill { bill }).send().await;
        if is_unsupported(&result) { Ok(false) } else { into_success(result).map(|_| true) }
    }

    /// Records whether the till's sums of some lost days agree with the platform's, unless the rules in force
    /// are older than level 10.
    pub async fn report_sums(
        &self,
        days: Vec<String>,
        classes: &str,
        agree: bool,
    ) -> Result<(), GatewayError> {
        let reports = days.into_iter().map(async |day| {
            let result = self.client.call(ReportSums { day, classes: classes.into(), agree }).send().await;
            if is_unsupported(&result) { Ok(()) } else { into_success(result).map(drop) }
        });
        futures::future::try_join_all(reports).await.map(drop)
    }

    /// The name of the void bill by which the ledger records that a message was reversed.
    fn reversal_name(&self, msgid: &str) -> String {
        format!("reversed/{}", hex::encode(self.hash("reversed", msgid)))
    }

    /// Keeps the reversal of a message for ever, if a restore may have lost that message. The ledger forgets
    /// request ids after a day, and a till's file from before the reversal would then enter the message
    /// again.
    pub async fn keep_reversal(&self, msgid: &str) -> Result<(), GatewayError> {
        let name = self.reversal_name(msgid);
        if self.bill(&name).await?.may_be_lost { self.void_bill(name).await } else { Ok(()) }
    }

    /// True if a gateway has [kept](Self::keep_reversal) the reversal of a message, with or without its
    /// `psn_no`.
    pub async fn has_kept_reversal(&self, msgid: &str) -> Result<bool, GatewayError> {
        let names = [self.reversal_name(msgid), self.clone().for_patient(None).reversal_name(msgid)];
        Ok(self.bill(&names[0]).await?.is_revised || self.bill(&names[1]).await?.is_revised)
    }

    /// The payments of a message, the newest first. Another patient's message may have the same id.
    pub async fn payments_of_message(&self, msgid: &str) -> Result<Vec<Payment>, GatewayError> {
        let reference = ids::reference(msgid);
        let is_ours = |payment: &Payment| {
            // Programs may leave out `psn_no` in one of two messages, or name another kind of settlement.
            let hashes = [self.patient.as_str(), ""].map(|patient| {
                SETTLEMENTS.map(|infno| ids::hash(&payment.institution, infno, msgid, patient))
            });
            let is_of = |hash| ids::has_hash(&payment.request_id, hash);
            // Nodes that are older than the gateway may not return the request id.
            payment.reference == reference
                && (self.patient.is_empty()
                    || payment.request_id.is_empty()
                    || hashes.iter().flatten().any(is_of))
        };
        Ok(self.find(&reference).await?.into_iter().filter(is_ours).collect())
    }

    async fn has_unique_reference(&self, payment: &Payment) -> Result<bool, GatewayError> {
        Ok(self.find(&payment.reference).await?.iter().all(|other| other.payment == payment.payment))
    }

    /// Reverses a message, whatever has become of it. If it has not arrived yet, it will be refused. After
    /// the request id of a payment has expired, the payment is found by its reference.
    ///
    /// A reversal is idempotent, so its own request id is a new one, and does not depend on the clock of
    /// the hospital.
    pub async fn reverse(&self, infno: &str, original: &str) -> Result<(), GatewayError> {
        let has_paid = MoneyTransaction::of(infno) == Some(MoneyTransaction::Settle);
        let mut too_old = None;
        for request in self.request_ids(infno, original) {
            match into_success(self.reverse_request(request).await) {
                Ok(success)
                    if success.reversed().is_some_and(|reversal| reversal.found() == Original::Undone) =>
                {
                    return Ok(());
                }
                Ok(_) => {}
                Err(error) if error.is(Reason::OriginalOutOfWindow) => too_old = Some(error),
                // A gateway has made this refund final, below rule level 5.
                Err(error) if error.is(Reason::NotReversible) => {
                    let text = "该结算已撤销，共济支付已退回，不能恢复。如仍需收费，请重新结算".to_owned();
                    return Err(GatewayError::Refused { reason: Reason::NotReversible, text });
                }
                Err(error) => return Err(error),
            }
        }

        match too_old {
            _ if has_paid => self.refund_message(original).await,
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Refunds what a message has paid under another request id.
    async fn refund_message(&self, original: &str) -> Result<(), GatewayError> {
        let mut paid = self.payments_of_message(original).await?;
        for payment in paid.iter().filter(|payment| !payment.reversed) {
            self.ensure_not_recovered(payment).await?;
        }
        // A recovered payment may have nothing left, but the sums count it until it is reversed.
        paid.retain(|payment| is_outstanding(payment) || is_recovered(payment) && !payment.reversed);
        match &paid[..] {
            [] => Ok(()),
            [payment] if payment.institution == self.institution => self.reverse_payment(payment).await,
            // Only the code that was paid can reverse a payment. If the gateway may not act for that former
            // code, it refunds under the current one.
            [payment] => match self.under_code(&payment.institution).reverse_payment(payment).await {
                Err(error) if error.is(Reason::CallerNotYours) => self.refund_rest(payment).await,
                result => result,
            },
            _ => Err(GatewayError::invalid_field("psn_no", "不能为空：不止一名患者的结算使用了该 msgid")),
        }
    }

    /// Fails if a recovery prevents the cancellation of a settlement, as it does below rule level 9.
    async fn ensure_not_recovered(&self, payment: &Payment) -> Result<(), GatewayError> {
        if fen(&payment.refunded) == 0 {
            return Ok(());
        }
        let cancellation = client::v1::TrackCancellation {
            payment: payment.payment.clone(),
            reference: self.cancellation_name(&payment.reference),
            step: client::v1::CancellationStep::Sent.into(),
            ..Default::default()
        };
        match into_success(self.reader().call(cancellation).forecast().await.map(|read| read.value)) {
            Err(error) if error.is(Reason::BillRecovered) || error.is_unreachable() => Err(error),
            _ => Ok(()),
        }
    }

    /// Reverses a payment by its reference or its request, or else refunds it.
    pub async fn reverse_payment(&self, payment: &Payment) -> Result<(), GatewayError> {
        if self.has_unique_reference(payment).await? {
            return into_success(self.client.reverse_payment(&payment.reference).send().await).map(drop);
        }
        let reversed = match payment.request_id.parse() {
            Ok(request) => into_success(self.reverse_request(request).await).is_ok(),
            Err(_) => false,
        };
        if reversed { Ok(()) } else { self.refund_rest(payment).await }
    }

    async fn refund_rest(&self, payment: &Payment) -> Result<(), GatewayError> {
        into_success(self.client.refund(&payment.payment).send().await).map(drop)
    }

    /// Reverses a request.
    pub async fn reverse_request(&self, request: RequestId) -> Result<Outcome, client::Error> {
        trace::note(|trace| _ = trace.request_id.get_or_insert(request));
        self.client.reverse(request).send().await
    }
}
