// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::*;

impl Client {
    /// The credits with a reference, the fundings and the debits of a person's account, the newest first.
    pub fn bookings(&self, person: impl Into<String>) -> Pages<pb::ListBookingsRequest> {
        let question = pb::ListBookingsRequest {
            person: person.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The applications for quota (共济申请) of a donor, the newest first.
    pub fn applications(&self, person: impl Into<String>) -> Pages<pb::ListApplicationsRequest> {
        let question = pb::ListApplicationsRequest {
            person: person.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The relations of a person, as donor or as beneficiary.
    pub fn relations(&self, person: impl Into<String>, side: pb::Side) -> Pages<pb::ListRelationsRequest> {
        let question = pb::ListRelationsRequest {
            person: person.into(),
            side: side.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The bills of a person as they stand, one row for each, the newest first: those of a patient, or those of others that a donor has paid.
    pub fn bills(&self, person: impl Into<String>, side: pb::Side) -> Pages<pb::ListBillsRequest> {
        let question = pb::ListBillsRequest {
            person: person.into(),
            side: side.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The bills that were recovered in a month and have been lowered or cancelled since, each with the patient's later bills at that institution. A new bill may be for the same treatment. An agency gets those of the institutions in its areas.
    pub fn lowered_bills(&self, month: impl Into<String>) -> Pages<pb::ListLoweredBillsRequest> {
        let question = pb::ListLoweredBillsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The payments of a person, the newest first (消费记录): those for a beneficiary, or those of others with a donor's money.
    pub fn payments(&self, person: impl Into<String>, side: pb::Side) -> Pages<pb::ListPaymentsRequest> {
        let question = pb::ListPaymentsRequest {
            person: person.into(),
            side: side.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The money that a donor added to quotas, the newest first (共济记录).
    pub fn grants(&self, person: impl Into<String>) -> Pages<pb::ListGrantsRequest> {
        let question = pb::ListGrantsRequest {
            person: person.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The obligations between areas for a month.
    pub fn obligations(&self, month: impl Into<String>) -> Pages<pb::ListObligationsRequest> {
        let question = pb::ListObligationsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The movements behind the obligations of a month (清算明细). Each row is a part of a transaction that increased or reduced an obligation. Movements of a closed month never change.
    pub fn movements(&self, month: impl Into<String>) -> Pages<pb::ListMovementsRequest> {
        let question = pb::ListMovementsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// Whether each area can have a payment run for a month.
    pub fn payment_runs(&self, month: impl Into<String>) -> Pages<pb::ListPaymentRunsRequest> {
        let question = pb::ListPaymentRunsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The accounts of institutions with the areas that pay them for a month.
    pub fn payee_accounts(&self, month: impl Into<String>) -> Pages<pb::ListPayeeAccountsRequest> {
        let question = pb::ListPayeeAccountsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// What areas have paid their institutions in the runs of a month.
    pub fn disbursements(&self, month: impl Into<String>) -> Pages<pb::ListDisbursementsRequest> {
        let question = pb::ListDisbursementsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The bills up to a month that were lowered in ways that its movements do not show.
    pub fn reductions(&self, month: impl Into<String>) -> Pages<pb::ListReductionsRequest> {
        let question = pb::ListReductionsRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The designated institutions of a province, in the order of their registration.
    pub fn institutions(&self, province: impl Into<String>) -> Pages<pb::ListInstitutionsRequest> {
        let question = pb::ListInstitutionsRequest {
            province: province.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The clearing lines of a closed month, which must be paid.
    pub fn clearing(&self, month: impl Into<String>) -> Pages<pb::ListClearingRequest> {
        let question = pb::ListClearingRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The decisions that a certificate or a member of staff has sent, the newest first. An agency gets those of the certificates of its own province or area, and a platform those under its own name.
    pub fn decisions(&self, name: impl Into<String>) -> Pages<pb::ListDecisionsRequest> {
        let question = pb::ListDecisionsRequest {
            name: name.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }

    /// The aid that a month has paid for outpatients and at pharmacies, less refunds, in the order of the log. Only what the caller may read is listed. Each page examines some payments, and may be empty.
    pub fn aid(&self, month: impl Into<String>) -> Pages<pb::ListAidRequest> {
        let question = pb::ListAidRequest {
            month: month.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Pages { client: self.clone(), question, ended: false }
    }
}

impl PagedQuestion for pb::ListBookingsRequest {
    type Row = pb::Booking;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_bookings(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.bookings, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListApplicationsRequest {
    type Row = pb::Application;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_applications(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.applications, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListRelationsRequest {
    type Row = pb::Relation;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_relations(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.relations, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListBillsRequest {
    type Row = pb::BillRow;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_bills(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.bills, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListLoweredBillsRequest {
    type Row = pb::LoweredBill;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_lowered_bills(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.lowered, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListPaymentsRequest {
    type Row = pb::Payment;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_payments(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.payments, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListGrantsRequest {
    type Row = pb::Grant;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_grants(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.grants, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListObligationsRequest {
    type Row = pb::Obligation;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_obligations(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.obligations, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListMovementsRequest {
    type Row = pb::Movement;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_movements(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.movements, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListPaymentRunsRequest {
    type Row = pb::PaymentRun;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_payment_runs(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.payment_runs, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListPayeeAccountsRequest {
    type Row = pb::PayeeAccount;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_payee_accounts(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.payee_accounts, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListDisbursementsRequest {
    type Row = pb::Disbursement;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_disbursements(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.disbursements, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListReductionsRequest {
    type Row = pb::Reduction;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_reductions(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.reductions, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListInstitutionsRequest {
    type Row = pb::Institution;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_institutions(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.institutions, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListClearingRequest {
    type Row = pb::ClearingLine;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_clearing(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.lines, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListDecisionsRequest {
    type Row = pb::DecisionRecord;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_decisions(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.decisions, answer.next_page_token))
    }
}

impl PagedQuestion for pb::ListAidRequest {
    type Row = pb::AidPart;

    fn size(&mut self, rows: u32) {
        self.page_size = rows;
    }

    fn turn(&mut self, token: String) {
        self.page_token = token;
    }

    async fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> Result<Page<Self::Row>, tonic::Status> {
        let answer = querying(channel).list_aid(client.request(self, limit)).await?.into_inner();
        Ok((answer.header, answer.parts, answer.next_page_token))
    }
}
