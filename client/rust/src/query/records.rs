// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::*;

impl Client {
    /// A person's insurance, wallet and account.
    ///
    /// * `person`: The person's UUID
    pub async fn person(&self, person: impl Into<String>) -> Result<Read<pb::Person>, Error> {
        let question = pb::GetPersonRequest { person: person.into(), consistency: self.consistency.into() };
        ask!(self.get_person(question) -> person).found("person")
    }

    /// A person's balances: account, quotas given and quotas received.
    ///
    /// * `person`: The person's UUID
    pub async fn balances(&self, person: impl Into<String>) -> Result<Read<pb::Balances>, Error> {
        let question = pb::GetBalancesRequest { person: person.into(), consistency: self.consistency.into() };
        ask!(self.get_balances(question) -> balances).found("balances")
    }

    /// A relation with its quota.
    ///
    /// * `relation`: The relation: INDEX-PLACE, such as 1311-0
    pub async fn relation(&self, relation: impl Into<String>) -> Result<Read<pb::Relation>, Error> {
        let question =
            pb::GetRelationRequest { relation: relation.into(), consistency: self.consistency.into() };
        ask!(self.get_relation(question) -> relation).found("relation")
    }

    /// A settlement with its payments and refunds.
    ///
    /// * `payment`: The settlement: INDEX-PLACE, such as 1311-0
    pub async fn payment(&self, payment: impl Into<String>) -> Result<Read<pb::Payment>, Error> {
        let question =
            pb::GetPaymentRequest { payment: payment.into(), consistency: self.consistency.into() };
        ask!(self.get_payment(question) -> payment).found("payment")
    }

    /// A designated institution.
    ///
    /// * `institution`: The institution's code: H41010000001
    pub async fn institution(&self, institution: impl Into<String>) -> Result<Read<pb::Institution>, Error> {
        let question = pb::GetInstitutionRequest {
            institution: institution.into(),
            consistency: self.consistency.into(),
        };
        ask!(self.get_institution(question) -> institution).found("institution")
    }

    /// A province with its in-province kinship scope and its terms for donors.
    ///
    /// * `province`: The province: 32
    pub async fn province(&self, province: impl Into<String>) -> Result<Read<pb::Province>, Error> {
        let question =
            pb::GetProvinceRequest { province: province.into(), consistency: self.consistency.into() };
        ask!(self.get_province(question) -> province).found("province")
    }

    /// A pooling area with the dates from which it is open, and its terms for quotas.
    ///
    /// * `area`: The area: 320500
    pub async fn area(&self, area: impl Into<String>) -> Result<Read<pb::Area>, Error> {
        let question = pb::GetAreaRequest { area: area.into(), consistency: self.consistency.into() };
        ask!(self.get_area(question) -> area).found("area")
    }

    /// An offer of a quota.
    ///
    /// * `offer`: The offer: INDEX-PLACE, such as 1311-0
    pub async fn offer(&self, offer: impl Into<String>) -> Result<Read<pb::Offer>, Error> {
        let question = pb::GetOfferRequest { offer: offer.into(), consistency: self.consistency.into() };
        ask!(self.get_offer(question) -> offer).found("offer")
    }

    /// An application for quota (共济申请), with the answer of the donor's province.
    ///
    /// * `application`: The application: INDEX-PLACE, such as 1311-0
    pub async fn application(&self, application: impl Into<String>) -> Result<Read<pb::Application>, Error> {
        let question = pb::GetApplicationRequest {
            application: application.into(),
            consistency: self.consistency.into(),
        };
        ask!(self.get_application(question) -> application).found("application")
    }

    /// A spending hold.
    ///
    /// * `hold`: The hold: INDEX-PLACE, such as 1311-0
    pub async fn hold(&self, hold: impl Into<String>) -> Result<Read<pb::Hold>, Error> {
        let question = pb::GetHoldRequest { hold: hold.into(), consistency: self.consistency.into() };
        ask!(self.get_hold(question) -> hold).found("hold")
    }

    /// A refund, or the reversal of one, with the receiver of each part.
    ///
    /// * `refund`: The refund: INDEX-PLACE, such as 1311-0
    pub async fn refund_record(&self, refund: impl Into<String>) -> Result<Read<pb::RefundRecord>, Error> {
        let question = pb::GetRefundRequest { refund: refund.into(), consistency: self.consistency.into() };
        ask!(self.get_refund(question) -> refund).found("refund")
    }

    /// A transfer of insurance to another province (转移接续).
    ///
    /// * `case`: The case: INDEX-PLACE, such as 1311-0
    pub async fn case(&self, case: impl Into<String>) -> Result<Read<pb::Case>, Error> {
        let question = pb::GetCaseRequest { case: case.into(), consistency: self.consistency.into() };
        ask!(self.get_case(question) -> case).found("case")
    }

    /// A month that is closed or being closed (关账).
    ///
    /// * `month`: The month, such as 2026-10
    pub async fn period(&self, month: impl Into<String>) -> Result<Read<pb::Period>, Error> {
        let question = pb::GetPeriodRequest { month: month.into(), consistency: self.consistency.into() };
        ask!(self.get_period(question) -> period).found("period")
    }

    /// Who did this? A decision with the certificate that has sent it.
    ///
    /// * `decision`: The decision, or the record that it has made: INDEX-PLACE, such as 1311-0
    pub async fn decision_record(
        &self,
        decision: impl Into<String>,
    ) -> Result<Read<pb::DecisionRecord>, Error> {
        let question =
            pb::GetDecisionRequest { decision: decision.into(), consistency: self.consistency.into() };
        ask!(self.get_decision(question) -> decision).found("decision")
    }
}
