// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{Answered, QueryCall, QueryService, Viewer, answer, pb};
use tonic::codegen::BoxStream;
use tonic::{Request, Response};

#[tonic::async_trait]
impl pb::query_server::Query for QueryService {
    async fn get_person(
        &self,
        asked: Request<pb::GetPersonRequest>,
    ) -> Answered<Response<pb::GetPersonResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_person(request)).await
    }

    async fn get_balances(
        &self,
        asked: Request<pb::GetBalancesRequest>,
    ) -> Answered<Response<pb::GetBalancesResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_balances(request)).await
    }

    async fn get_spendable(
        &self,
        asked: Request<pb::GetSpendableRequest>,
    ) -> Answered<Response<pb::GetSpendableResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_spendable(request)).await
    }

    async fn list_bookings(
        &self,
        asked: Request<pb::ListBookingsRequest>,
    ) -> Answered<Response<pb::ListBookingsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_bookings(request)).await
    }

    async fn list_applications(
        &self,
        asked: Request<pb::ListApplicationsRequest>,
    ) -> Answered<Response<pb::ListApplicationsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_applications(request)).await
    }

    async fn list_accounts(
        &self,
        asked: Request<pb::ListAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListAccountsResponse>>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_accounts(request)).await
    }

    async fn list_book_accounts(
        &self,
        asked: Request<pb::ListBookAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListBookAccountsResponse>>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_book_accounts(request)).await
    }

    async fn get_booking(
        &self,
        asked: Request<pb::GetBookingRequest>,
    ) -> Answered<Response<pb::GetBookingResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_booking(request)).await
    }

    async fn get_relation(
        &self,
        asked: Request<pb::GetRelationRequest>,
    ) -> Answered<Response<pb::GetRelationResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_relation(request)).await
    }

    async fn list_relations(
        &self,
        asked: Request<pb::ListRelationsRequest>,
    ) -> Answered<Response<pb::ListRelationsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_relations(request)).await
    }

    async fn get_payment(
        &self,
        asked: Request<pb::GetPaymentRequest>,
    ) -> Answered<Response<pb::GetPaymentResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_payment(request)).await
    }

    async fn find_payment(
        &self,
        asked: Request<pb::FindPaymentRequest>,
    ) -> Answered<Response<pb::FindPaymentResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.find_payment(request)).await
    }

    async fn list_payments(
        &self,
        asked: Request<pb::ListPaymentsRequest>,
    ) -> Answered<Response<pb::ListPaymentsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_payments(request)).await
    }

    async fn list_grants(
        &self,
        asked: Request<pb::ListGrantsRequest>,
    ) -> Answered<Response<pb::ListGrantsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_grants(request)).await
    }

    async fn list_obligations(
        &self,
        asked: Request<pb::ListObligationsRequest>,
    ) -> Answered<Response<pb::ListObligationsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_obligations(request)).await
    }

    async fn list_movements(
        &self,
        asked: Request<pb::ListMovementsRequest>,
    ) -> Answered<Response<pb::ListMovementsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_movements(request)).await
    }

    async fn get_institution(
        &self,
        asked: Request<pb::GetInstitutionRequest>,
    ) -> Answered<Response<pb::GetInstitutionResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_institution(request)).await
    }

    async fn get_policy(
        &self,
        asked: Request<pb::GetPolicyRequest>,
    ) -> Answered<Response<pb::GetPolicyResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_policy(request)).await
    }

    async fn get_province(
        &self,
        asked: Request<pb::GetProvinceRequest>,
    ) -> Answered<Response<pb::GetProvinceResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_province(request)).await
    }

    async fn get_area(&self, asked: Request<pb::GetAreaRequest>) -> Answered<Response<pb::GetAreaResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_area(request)).await
    }

    async fn get_tariff(
        &self,
        asked: Request<pb::GetTariffRequest>,
    ) -> Answered<Response<pb::GetTariffResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_tariff(request)).await
    }

    async fn get_calendar(
        &self,
        asked: Request<pb::GetCalendarRequest>,
    ) -> Answered<Response<pb::GetCalendarResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_calendar(request)).await
    }

    async fn get_offer(
        &self,
        asked: Request<pb::GetOfferRequest>,
    ) -> Answered<Response<pb::GetOfferResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_offer(request)).await
    }

    async fn get_application(
        &self,
        asked: Request<pb::GetApplicationRequest>,
    ) -> Answered<Response<pb::GetApplicationResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_application(request)).await
    }

    async fn get_hold(&self, asked: Request<pb::GetHoldRequest>) -> Answered<Response<pb::GetHoldResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_hold(request)).await
    }

    async fn get_refund(
        &self,
        asked: Request<pb::GetRefundRequest>,
    ) -> Answered<Response<pb::GetRefundResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_refund(request)).await
    }

    async fn get_case(&self, asked: Request<pb::GetCaseRequest>) -> Answered<Response<pb::GetCaseResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_case(request)).await
    }

    async fn get_period(
        &self,
        asked: Request<pb::GetPeriodRequest>,
    ) -> Answered<Response<pb::GetPeriodResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_period(request)).await
    }

    async fn list_clearing(
        &self,
        asked: Request<pb::ListClearingRequest>,
    ) -> Answered<Response<pb::ListClearingResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_clearing(request)).await
    }

    async fn list_province_clearing(
        &self,
        asked: Request<pb::ListProvinceClearingRequest>,
    ) -> Answered<Response<pb::ListProvinceClearingResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_province_clearing(request)).await
    }

    async fn list_positions(
        &self,
        asked: Request<pb::ListPositionsRequest>,
    ) -> Answered<Response<pb::ListPositionsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_positions(request)).await
    }

    async fn get_fund(&self, asked: Request<pb::GetFundRequest>) -> Answered<Response<pb::GetFundResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_fund(request)).await
    }

    async fn get_statistics(
        &self,
        asked: Request<pb::GetStatisticsRequest>,
    ) -> Answered<Response<pb::GetStatisticsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_statistics(request)).await
    }

    async fn reconcile(
        &self,
        asked: Request<pb::ReconcileRequest>,
    ) -> Answered<Response<BoxStream<pb::ReconcileResponse>>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.reconcile(request)).await
    }

    async fn get_decision(
        &self,
        asked: Request<pb::GetDecisionRequest>,
    ) -> Answered<Response<pb::GetDecisionResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_decision(request)).await
    }

    async fn list_decisions(
        &self,
        asked: Request<pb::ListDecisionsRequest>,
    ) -> Answered<Response<pb::ListDecisionsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_decisions(request)).await
    }

    async fn get_activity(
        &self,
        asked: Request<pb::GetActivityRequest>,
    ) -> Answered<Response<pb::GetActivityResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_activity(request)).await
    }

    async fn forecast(
        &self,
        asked: Request<pb::ForecastRequest>,
    ) -> Answered<Response<pb::ForecastResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.forecast(request)).await
    }

    async fn find_enrolled(
        &self,
        asked: Request<pb::FindEnrolledRequest>,
    ) -> Answered<Response<pb::FindEnrolledResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.find_enrolled(request)).await
    }

    async fn check_donors(
        &self,
        asked: Request<pb::CheckDonorsRequest>,
    ) -> Answered<Response<pb::CheckDonorsResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.check_donors(request)).await
    }

    async fn list_aid(&self, asked: Request<pb::ListAidRequest>) -> Answered<Response<pb::ListAidResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.list_aid(request)).await
    }

    async fn get_person_keys(
        &self,
        asked: Request<pb::GetPersonKeysRequest>,
    ) -> Answered<Response<pb::GetPersonKeysResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_person_keys(request)).await
    }

    async fn get_restore(
        &self,
        asked: Request<pb::GetRestoreRequest>,
    ) -> Answered<Response<pb::GetRestoreResponse>> {
        let call = QueryCall::new(&self.shared, Viewer::of(&asked)?);
        answer(asked, |request| call.get_restore(request)).await
    }
}
