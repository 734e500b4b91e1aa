// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{Answered, QueryCall, QueryService, Viewer, pb};
use tonic::codegen::BoxStream;
use tonic::{Request, Response};

#[tonic::async_trait]
impl pb::query_server::Query for QueryService {
    async fn get_person(
        &self,
        asked: Request<pb::GetPersonRequest>,
    ) -> Answered<Response<pb::GetPersonResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_person(asked.into_inner()).await.map(Response::new)
    }

    async fn get_balances(
        &self,
        asked: Request<pb::GetBalancesRequest>,
    ) -> Answered<Response<pb::GetBalancesResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_balances(asked.into_inner()).await.map(Response::new)
    }

    async fn get_spendable(
        &self,
        asked: Request<pb::GetSpendableRequest>,
    ) -> Answered<Response<pb::GetSpendableResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_spendable(asked.into_inner()).await.map(Response::new)
    }

    async fn list_bookings(
        &self,
        asked: Request<pb::ListBookingsRequest>,
    ) -> Answered<Response<pb::ListBookingsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_bookings(asked.into_inner()).await.map(Response::new)
    }

    async fn list_applications(
        &self,
        asked: Request<pb::ListApplicationsRequest>,
    ) -> Answered<Response<pb::ListApplicationsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_applications(asked.into_inner()).await.map(Response::new)
    }

    async fn list_accounts(
        &self,
        asked: Request<pb::ListAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListAccountsResponse>>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_accounts(asked.into_inner()).await.map(Response::new)
    }

    async fn list_book_accounts(
        &self,
        asked: Request<pb::ListBookAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListBookAccountsResponse>>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_book_accounts(asked.into_inner()).await.map(Response::new)
    }

    async fn get_booking(
        &self,
        asked: Request<pb::GetBookingRequest>,
    ) -> Answered<Response<pb::GetBookingResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_booking(asked.into_inner()).await.map(Response::new)
    }

    async fn get_relation(
        &self,
        asked: Request<pb::GetRelationRequest>,
    ) -> Answered<Response<pb::GetRelationResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_relation(asked.into_inner()).await.map(Response::new)
    }

    async fn list_relations(
        &self,
        asked: Request<pb::ListRelationsRequest>,
    ) -> Answered<Response<pb::ListRelationsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_relations(asked.into_inner()).await.map(Response::new)
    }

    async fn get_payment(
        &self,
        asked: Request<pb::GetPaymentRequest>,
    ) -> Answered<Response<pb::GetPaymentResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_payment(asked.into_inner()).await.map(Response::new)
    }

    async fn find_payment(
        &self,
        asked: Request<pb::FindPaymentRequest>,
    ) -> Answered<Response<pb::FindPaymentResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.find_payment(asked.into_inner()).await.map(Response::new)
    }

    async fn list_payments(
        &self,
        asked: Request<pb::ListPaymentsRequest>,
    ) -> Answered<Response<pb::ListPaymentsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_payments(asked.into_inner()).await.map(Response::new)
    }

    async fn list_grants(
        &self,
        asked: Request<pb::ListGrantsRequest>,
    ) -> Answered<Response<pb::ListGrantsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_grants(asked.into_inner()).await.map(Response::new)
    }

    async fn list_obligations(
        &self,
        asked: Request<pb::ListObligationsRequest>,
    ) -> Answered<Response<pb::ListObligationsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_obligations(asked.into_inner()).await.map(Response::new)
    }

    async fn list_movements(
        &self,
        asked: Request<pb::ListMovementsRequest>,
    ) -> Answered<Response<pb::ListMovementsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_movements(asked.into_inner()).await.map(Response::new)
    }

    async fn get_institution(
        &self,
        asked: Request<pb::GetInstitutionRequest>,
    ) -> Answered<Response<pb::GetInstitutionResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_institution(asked.into_inner()).await.map(Response::new)
    }

    async fn get_policy(
        &self,
        asked: Request<pb::GetPolicyRequest>,
    ) -> Answered<Response<pb::GetPolicyResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_policy(asked.into_inner()).await.map(Response::new)
    }

    async fn get_province(
        &self,
        asked: Request<pb::GetProvinceRequest>,
    ) -> Answered<Response<pb::GetProvinceResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_province(asked.into_inner()).await.map(Response::new)
    }

    async fn get_area(&self, asked: Request<pb::GetAreaRequest>) -> Answered<Response<pb::GetAreaResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_area(asked.into_inner()).await.map(Response::new)
    }

    async fn get_tariff(
        &self,
        asked: Request<pb::GetTariffRequest>,
    ) -> Answered<Response<pb::GetTariffResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_tariff(asked.into_inner()).await.map(Response::new)
    }

    async fn get_calendar(
        &self,
        asked: Request<pb::GetCalendarRequest>,
    ) -> Answered<Response<pb::GetCalendarResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_calendar(asked.into_inner()).await.map(Response::new)
    }

    async fn get_offer(
        &self,
        asked: Request<pb::GetOfferRequest>,
    ) -> Answered<Response<pb::GetOfferResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_offer(asked.into_inner()).await.map(Response::new)
    }

    async fn get_application(
        &self,
        asked: Request<pb::GetApplicationRequest>,
    ) -> Answered<Response<pb::GetApplicationResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_application(asked.into_inner()).await.map(Response::new)
    }

    async fn get_hold(&self, asked: Request<pb::GetHoldRequest>) -> Answered<Response<pb::GetHoldResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_hold(asked.into_inner()).await.map(Response::new)
    }

    async fn get_refund(
        &self,
        asked: Request<pb::GetRefundRequest>,
    ) -> Answered<Response<pb::GetRefundResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_refund(asked.into_inner()).await.map(Response::new)
    }

    async fn get_case(&self, asked: Request<pb::GetCaseRequest>) -> Answered<Response<pb::GetCaseResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_case(asked.into_inner()).await.map(Response::new)
    }

    async fn get_period(
        &self,
        asked: Request<pb::GetPeriodRequest>,
    ) -> Answered<Response<pb::GetPeriodResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_period(asked.into_inner()).await.map(Response::new)
    }

    async fn list_clearing(
        &self,
        asked: Request<pb::ListClearingRequest>,
    ) -> Answered<Response<pb::ListClearingResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_clearing(asked.into_inner()).await.map(Response::new)
    }

    async fn list_province_clearing(
        &self,
        asked: Request<pb::ListProvinceClearingRequest>,
    ) -> Answered<Response<pb::ListProvinceClearingResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_province_clearing(asked.into_inner()).await.map(Response::new)
    }

    async fn list_positions(
        &self,
        asked: Request<pb::ListPositionsRequest>,
    ) -> Answered<Response<pb::ListPositionsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_positions(asked.into_inner()).await.map(Response::new)
    }

    async fn get_fund(&self, asked: Request<pb::GetFundRequest>) -> Answered<Response<pb::GetFundResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_fund(asked.into_inner()).await.map(Response::new)
    }

    async fn get_statistics(
        &self,
        asked: Request<pb::GetStatisticsRequest>,
    ) -> Answered<Response<pb::GetStatisticsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_statistics(asked.into_inner()).await.map(Response::new)
    }

    async fn reconcile(
        &self,
        asked: Request<pb::ReconcileRequest>,
    ) -> Answered<Response<BoxStream<pb::ReconcileResponse>>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.reconcile(asked.into_inner()).await.map(Response::new)
    }

    async fn get_decision(
        &self,
        asked: Request<pb::GetDecisionRequest>,
    ) -> Answered<Response<pb::GetDecisionResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_decision(asked.into_inner()).await.map(Response::new)
    }

    async fn list_decisions(
        &self,
        asked: Request<pb::ListDecisionsRequest>,
    ) -> Answered<Response<pb::ListDecisionsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_decisions(asked.into_inner()).await.map(Response::new)
    }

    async fn get_activity(
        &self,
        asked: Request<pb::GetActivityRequest>,
    ) -> Answered<Response<pb::GetActivityResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.get_activity(asked.into_inner()).await.map(Response::new)
    }

    async fn forecast(
        &self,
        asked: Request<pb::ForecastRequest>,
    ) -> Answered<Response<pb::ForecastResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.forecast(asked.into_inner()).await.map(Response::new)
    }

    async fn find_enrolled(
        &self,
        asked: Request<pb::FindEnrolledRequest>,
    ) -> Answered<Response<pb::FindEnrolledResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.find_enrolled(asked.into_inner()).await.map(Response::new)
    }

    async fn check_donors(
        &self,
        asked: Request<pb::CheckDonorsRequest>,
    ) -> Answered<Response<pb::CheckDonorsResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.check_donors(asked.into_inner()).await.map(Response::new)
    }

    async fn list_risks(
        &self,
        asked: Request<pb::ListRisksRequest>,
    ) -> Answered<Response<pb::ListRisksResponse>> {
        let call = QueryCall { shared: &self.shared, viewer: Viewer::of(&asked)? };
        call.list_risks(asked.into_inner()).await.map(Response::new)
    }
}
