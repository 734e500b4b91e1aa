//! The answers of a scripted server to the queries that the tests ask. It implements no others.

use super::{FakeNode, Reaction};
use gongji_client::v1 as pb;
use proto::status;
use proto::v1::Reason;
use proto::v1::query_server::Query;
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

#[tonic::async_trait]
impl Query for FakeNode {
    async fn get_person(
        &self,
        request: Request<pb::GetPersonRequest>,
    ) -> Result<Response<pb::GetPersonResponse>, Status> {
        let request = request.into_inner();
        self.consistencies.lock().expect("not poisoned").extend(request.consistency);
        match self.reaction() {
            Some(Reaction::Fail(status)) => Err(status),
            _ => {
                let header =
                    pb::ReplyHeader { index: 1311, age_ms: 20, node: 32_000_001, ..Default::default() };
                let person = pb::Person { person: request.person, ..pb::Person::default() };
                Ok(Response::new(pb::GetPersonResponse { header: Some(header), person: Some(person) }))
            }
        }
    }

    async fn get_balances(
        &self,
        _: Request<pb::GetBalancesRequest>,
    ) -> Result<Response<pb::GetBalancesResponse>, Status> {
        Err(status::status(Reason::RecordUnknown, "no such person"))
    }

    async fn list_relations(
        &self,
        request: Request<pb::ListRelationsRequest>,
    ) -> Result<Response<pb::ListRelationsResponse>, Status> {
        // There are seven relations, in pages of the requested size. The token is the start of the next page.
        let request = request.into_inner();
        let start: u64 = request.page_token.parse().unwrap_or(0);
        let end = (start + u64::from(request.page_size.max(1))).min(7);
        let relation =
            |index: u64| pb::Relation { relation: format!("{index}-0"), ..pb::Relation::default() };
        Ok(Response::new(pb::ListRelationsResponse {
            header: None,
            relations: (start..end).map(relation).collect(),
            next_page_token: if end < 7 { end.to_string() } else { String::new() },
        }))
    }

    async fn list_payment_runs(
        &self,
        _: Request<pb::ListPaymentRunsRequest>,
    ) -> Result<Response<pb::ListPaymentRunsResponse>, Status> {
        Ok(Response::new(pb::ListPaymentRunsResponse::default()))
    }

    async fn list_payee_accounts(
        &self,
        _: Request<pb::ListPayeeAccountsRequest>,
    ) -> Result<Response<pb::ListPayeeAccountsResponse>, Status> {
        Ok(Response::new(pb::ListPayeeAccountsResponse::default()))
    }

    async fn list_disbursements(
        &self,
        _: Request<pb::ListDisbursementsRequest>,
    ) -> Result<Response<pb::ListDisbursementsResponse>, Status> {
        Ok(Response::new(pb::ListDisbursementsResponse::default()))
    }

    async fn list_reductions(
        &self,
        _: Request<pb::ListReductionsRequest>,
    ) -> Result<Response<pb::ListReductionsResponse>, Status> {
        Ok(Response::new(pb::ListReductionsResponse::default()))
    }

    async fn list_obligations(
        &self,
        _: Request<pb::ListObligationsRequest>,
    ) -> Result<Response<pb::ListObligationsResponse>, Status> {
        Ok(Response::new(pb::ListObligationsResponse::default()))
    }

    async fn reconcile(
        &self,
        request: Request<pb::ReconcileRequest>,
    ) -> Result<Response<BoxStream<pb::ReconcileResponse>>, Status> {
        // A day has three rows in two messages. The first stream breaks before the totals.
        let row = |index: u64| pb::ReconcileRow { payment: format!("{index}-0"), ..Default::default() };
        let rows_wanted = !request.into_inner().totals_only;
        let first = pb::ReconcileResponse {
            rows: (1..=2).filter(|_| rows_wanted).map(row).collect(),
            ..Default::default()
        };
        let last = pb::ReconcileResponse {
            header: Some(pb::ReplyHeader { index: 1311, age_ms: 0, node: 32_000_001, ..Default::default() }),
            rows: (3..=3).filter(|_| rows_wanted).map(row).collect(),
            totals: vec![pb::ReconcileTotal { count: 3, ..Default::default() }],
            last: true,
            day_over: true,
            debts: Vec::new(),
        };
        let messages = match self.reaction() {
            Some(Reaction::Fail(status)) => vec![Ok(first), Err(status)],
            Some(_) => vec![Ok(first)],
            None => vec![Ok(first), Ok(last)],
        };
        Ok(Response::new(Box::pin(tokio_stream::iter(messages))))
    }

    async fn forecast(
        &self,
        request: Request<pb::ForecastRequest>,
    ) -> Result<Response<pb::ForecastResponse>, Status> {
        let transaction = request.into_inner().transaction.unwrap_or_default();
        let result = pb::Result {
            request_id: transaction.request_id,
            outcome: pb::Outcome::Refused as i32,
            reason: pb::Reason::NotCovered as i32,
            ..pb::Result::default()
        };
        Ok(Response::new(pb::ForecastResponse { header: None, result: Some(result) }))
    }
}
