// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{Answered, OpenQuery, QueryService, Viewer, pb};
use tonic::codegen::BoxStream;
use tonic::{Request, Response};

#[tonic::async_trait]
impl pb::query_server::Query for QueryService {
    async fn get_person(
        &self,
        asked: Request<pb::GetPersonRequest>,
    ) -> Answered<Response<pb::GetPersonResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_person(request).await }).await
    }

    async fn get_balances(
        &self,
        asked: Request<pb::GetBalancesRequest>,
    ) -> Answered<Response<pb::GetBalancesResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_balances(request).await }).await
    }

    async fn get_spendable(
        &self,
        asked: Request<pb::GetSpendableRequest>,
    ) -> Answered<Response<pb::GetSpendableResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_spendable(request).await }).await
    }

    async fn list_bookings(
        &self,
        asked: Request<pb::ListBookingsRequest>,
    ) -> Answered<Response<pb::ListBookingsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_bookings(request).await }).await
    }

    async fn list_applications(
        &self,
        asked: Request<pb::ListApplicationsRequest>,
    ) -> Answered<Response<pb::ListApplicationsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_applications(request).await }).await
    }

    async fn list_accounts(
        &self,
        asked: Request<pb::ListAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListAccountsResponse>>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_accounts(request).await }).await
    }

    async fn list_book_accounts(
        &self,
        asked: Request<pb::ListBookAccountsRequest>,
    ) -> Answered<Response<BoxStream<pb::ListBookAccountsResponse>>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_book_accounts(request).await }).await
    }

    async fn get_booking(
        &self,
        asked: Request<pb::GetBookingRequest>,
    ) -> Answered<Response<pb::GetBookingResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_booking(request).await }).await
    }

    async fn get_relation(
        &self,
        asked: Request<pb::GetRelationRequest>,
    ) -> Answered<Response<pb::GetRelationResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_relation(request).await }).await
    }

    async fn list_relations(
        &self,
        asked: Request<pb::ListRelationsRequest>,
    ) -> Answered<Response<pb::ListRelationsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_relations(request).await }).await
    }

    async fn get_payment(
        &self,
        asked: Request<pb::GetPaymentRequest>,
    ) -> Answered<Response<pb::GetPaymentResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_payment(request).await }).await
    }

    async fn find_payment(
        &self,
        asked: Request<pb::FindPaymentRequest>,
    ) -> Answered<Response<pb::FindPaymentResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.find_payment(request).await }).await
    }

    async fn get_bill(&self, asked: Request<pb::GetBillRequest>) -> Answered<Response<pb::GetBillResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_bill(request).await }).await
    }

    async fn list_bills(
        &self,
        asked: Request<pb::ListBillsRequest>,
    ) -> Answered<Response<pb::ListBillsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_bills(request).await }).await
    }

    async fn list_lowered_bills(
        &self,
        asked: Request<pb::ListLoweredBillsRequest>,
    ) -> Answered<Response<pb::ListLoweredBillsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_lowered_bills(request).await }).await
    }

    async fn list_payments(
        &self,
        asked: Request<pb::ListPaymentsRequest>,
    ) -> Answered<Response<pb::ListPaymentsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_payments(request).await }).await
    }

    async fn list_grants(
        &self,
        asked: Request<pb::ListGrantsRequest>,
    ) -> Answered<Response<pb::ListGrantsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_grants(request).await }).await
    }

    async fn list_obligations(
        &self,
        asked: Request<pb::ListObligationsRequest>,
    ) -> Answered<Response<pb::ListObligationsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_obligations(request).await }).await
    }

    async fn list_movements(
        &self,
        asked: Request<pb::ListMovementsRequest>,
    ) -> Answered<Response<pb::ListMovementsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_movements(request).await }).await
    }

    async fn list_payment_runs(
        &self,
        asked: Request<pb::ListPaymentRunsRequest>,
    ) -> Answered<Response<pb::ListPaymentRunsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_payment_runs(request).await }).await
    }

    async fn list_payee_accounts(
        &self,
        asked: Request<pb::ListPayeeAccountsRequest>,
    ) -> Answered<Response<pb::ListPayeeAccountsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_payee_accounts(request).await }).await
    }

    async fn list_disbursements(
        &self,
        asked: Request<pb::ListDisbursementsRequest>,
    ) -> Answered<Response<pb::ListDisbursementsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_disbursements(request).await }).await
    }

    async fn list_reductions(
        &self,
        asked: Request<pb::ListReductionsRequest>,
    ) -> Answered<Response<pb::ListReductionsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_reductions(request).await }).await
    }

    async fn get_institution(
        &self,
        asked: Request<pb::GetInstitutionRequest>,
    ) -> Answered<Response<pb::GetInstitutionResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_institution(request).await }).await
    }

    async fn list_institutions(
        &self,
        asked: Request<pb::ListInstitutionsRequest>,
    ) -> Answered<Response<pb::ListInstitutionsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_institutions(request).await }).await
    }

    async fn get_policy(
        &self,
        asked: Request<pb::GetPolicyRequest>,
    ) -> Answered<Response<pb::GetPolicyResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_policy(request).await }).await
    }

    async fn get_province(
        &self,
        asked: Request<pb::GetProvinceRequest>,
    ) -> Answered<Response<pb::GetProvinceResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_province(request).await }).await
    }

    async fn get_area(&self, asked: Request<pb::GetAreaRequest>) -> Answered<Response<pb::GetAreaResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_area(request).await }).await
    }

    async fn get_tariff(
        &self,
        asked: Request<pb::GetTariffRequest>,
    ) -> Answered<Response<pb::GetTariffResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_tariff(request).await }).await
    }

    async fn get_calendar(
        &self,
        asked: Request<pb::GetCalendarRequest>,
    ) -> Answered<Response<pb::GetCalendarResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_calendar(request).await }).await
    }

    async fn get_offer(
        &self,
        asked: Request<pb::GetOfferRequest>,
    ) -> Answered<Response<pb::GetOfferResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_offer(request).await }).await
    }

    async fn get_application(
        &self,
        asked: Request<pb::GetApplicationRequest>,
    ) -> Answered<Response<pb::GetApplicationResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_application(request).await }).await
    }

    async fn get_hold(&self, asked: Request<pb::GetHoldRequest>) -> Answered<Response<pb::GetHoldResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_hold(request).await }).await
    }

    async fn get_refund(
        &self,
        asked: Request<pb::GetRefundRequest>,
    ) -> Answered<Response<pb::GetRefundResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_refund(request).await }).await
    }

    async fn get_case(&self, asked: Request<pb::GetCaseRequest>) -> Answered<Response<pb::GetCaseResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_case(request).await }).await
    }

    async fn get_period(
        &self,
        asked: Request<pb::GetPeriodRequest>,
    ) -> Answered<Response<pb::GetPeriodResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_period(request).await }).await
    }

    async fn list_clearing(
        &self,
        asked: Request<pb::ListClearingRequest>,
    ) -> Answered<Response<pb::ListClearingResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_clearing(request).await }).await
    }

    async fn list_province_clearing(
        &self,
        asked: Request<pb::ListProvinceClearingRequest>,
    ) -> Answered<Response<pb::ListProvinceClearingResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_province_clearing(request).await }).await
    }

    async fn list_positions(
        &self,
        asked: Request<pb::ListPositionsRequest>,
    ) -> Answered<Response<pb::ListPositionsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_positions(request).await }).await
    }

    async fn get_fund(&self, asked: Request<pb::GetFundRequest>) -> Answered<Response<pb::GetFundResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_fund(request).await }).await
    }

    async fn get_statistics(
        &self,
        asked: Request<pb::GetStatisticsRequest>,
    ) -> Answered<Response<pb::GetStatisticsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_statistics(request).await }).await
    }

    async fn reconcile(
        &self,
        asked: Request<pb::ReconcileRequest>,
    ) -> Answered<Response<BoxStream<pb::ReconcileResponse>>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.reconcile(request).await }).await
    }

    async fn get_decision(
        &self,
        asked: Request<pb::GetDecisionRequest>,
    ) -> Answered<Response<pb::GetDecisionResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_decision(request).await }).await
    }

    async fn list_decisions(
        &self,
        asked: Request<pb::ListDecisionsRequest>,
    ) -> Answered<Response<pb::ListDecisionsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_decisions(request).await }).await
    }

    async fn get_activity(
        &self,
        asked: Request<pb::GetActivityRequest>,
    ) -> Answered<Response<pb::GetActivityResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_activity(request).await }).await
    }

    async fn forecast(
        &self,
        asked: Request<pb::ForecastRequest>,
    ) -> Answered<Response<pb::ForecastResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.forecast(request).await }).await
    }

    async fn find_enrolled(
        &self,
        asked: Request<pb::FindEnrolledRequest>,
    ) -> Answered<Response<pb::FindEnrolledResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.find_enrolled(request).await }).await
    }

    async fn check_donors(
        &self,
        asked: Request<pb::CheckDonorsRequest>,
    ) -> Answered<Response<pb::CheckDonorsResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.check_donors(request).await }).await
    }

    async fn list_aid(&self, asked: Request<pb::ListAidRequest>) -> Answered<Response<pb::ListAidResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.list_aid(request).await }).await
    }

    async fn get_person_keys(
        &self,
        asked: Request<pb::GetPersonKeysRequest>,
    ) -> Answered<Response<pb::GetPersonKeysResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_person_keys(request).await }).await
    }

    async fn get_restore(
        &self,
        asked: Request<pb::GetRestoreRequest>,
    ) -> Answered<Response<pb::GetRestoreResponse>> {
        let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
        query.answer(asked, |call, request| async move { call.get_restore(request).await }).await
    }
}
