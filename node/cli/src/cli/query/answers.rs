//! The calls for each kind of query, and the text of its answer.

use super::records::Record;
use super::runner::{Listing, PAGE_ROWS, QueryResult, QueryRunner, ask, pages, u64_field};
use super::tables::{
    BILL_COLUMNS, DISBURSEMENT_COLUMNS, GRANT_COLUMNS, OBLIGATION_COLUMNS, PAYMENT, payments_table, rows,
    table,
};
use super::{Premium, QueryTarget, RelationSide, clearing, overview, payment, person};
use crate::cli_error::{CliError, Exit};
use crate::show;
use proto::v1;
use proto::v1::ledger_client::LedgerClient;
use serde_json::Value;

impl QueryRunner {
    pub(super) async fn ask(&mut self, what: QueryTarget) -> Result<QueryResult, CliError> {
        let consistency = self.consistency;
        Ok(match what {
            QueryTarget::Record(Record::Balances { person }) => self.balances(person).await?,
            QueryTarget::Record(wanted) => {
                let (response, name) = wanted.ask(self).await?;
                record(response, name)
            }
            QueryTarget::Overview(args) => overview::ask(self, args).await?,
            QueryTarget::Relations { person, side } => overview::relations(self, &person, side).await?,
            QueryTarget::Decisions { name, serial, staff, refused, rows } => {
                let request = v1::ListDecisionsRequest {
                    name: name.unwrap_or_default(),
                    serial: serial.unwrap_or_default(),
                    staff: staff.unwrap_or_default(),
                    refused,
                    consistency,
                    ..Default::default()
                };
                self.decisions(request, rows).await?
            }
            QueryTarget::Policy => self.policy().await?,
            QueryTarget::Restore { institution } => {
                self.last_restore(institution.unwrap_or_default()).await?
            }
            QueryTarget::Tariff { area, premium, year } => self.tariff(area, premium, year).await?,
            QueryTarget::Receipt { request_id, caller } => self.result_of_request(request_id, caller).await?,
            QueryTarget::Payments { institution, reference } => self.payments(institution, reference).await?,
            QueryTarget::Bill { issuer, bill } => self.bill(issuer, &bill).await?,
            QueryTarget::Bills { person, side, amount } => {
                let request = v1::ListBillsRequest {
                    person,
                    side: side.to_proto(),
                    amount: amount.unwrap_or_default(),
                    ..Default::default()
                };
                pages!(self.list_bills(request) -> "bills").with_table("bills", &BILL_COLUMNS)
            }
            QueryTarget::Institutions { province } => {
                let request = v1::ListInstitutionsRequest { province, ..Default::default() };
                pages!(self.list_institutions(request) -> "institutions")
                    .with_table("institutions", &["institution", "kind", "area", "wallet_open", "successor"])
            }
            QueryTarget::Positions { month } => self.positions(month).await?,
            QueryTarget::History { person, side } => self.payment_history(&person, side).await?,
            QueryTarget::Calendar { year } => {
                let request = v1::GetCalendarRequest { year: year.into(), consistency };
                record(ask!(self.get_calendar(request)), "calendar")
            }
            QueryTarget::Booking { area, reference } => {
                let request = v1::GetBookingRequest { area, reference, consistency };
                record(ask!(self.get_booking(request)), "booking")
            }
            QueryTarget::Fund { province, month } => {
                let request = v1::GetFundRequest { province, month: month.unwrap_or_default(), consistency };
                record(ask!(self.get_fund(request)), "fund")
            }
            QueryTarget::Grants { person } => {
                let request = v1::ListGrantsRequest { person, ..Default::default() };
                pages!(self.list_grants(request) -> "grants").with_table("grants", &GRANT_COLUMNS)
            }
            QueryTarget::Obligations { month, payer, payee, area } => {
                let request = v1::ListObligationsRequest {
                    month,
                    payer_province: payer.unwrap_or_default(),
                    payee_province: payee.unwrap_or_default(),
                    area: area.unwrap_or_default(),
                    ..Default::default()
                };
                let listing = pages!(self.list_obligations(request) -> "obligations");
                listing.with_table("obligations", &OBLIGATION_COLUMNS)
            }
            QueryTarget::Disbursements { month, province, area } => {
                let (province, area) = (province.unwrap_or_default(), area.unwrap_or_default());
                let request = v1::ListDisbursementsRequest { month, province, area, ..Default::default() };
                let listing = pages!(self.list_disbursements(request) -> "disbursements");
                listing.with_table("disbursements", &DISBURSEMENT_COLUMNS)
            }
            QueryTarget::Clearing { month, payer, payee, province, area } => {
                let request = v1::ListClearingRequest {
                    month,
                    payer_province: payer.unwrap_or_default(),
                    payee_province: payee.unwrap_or_default(),
                    province: province.unwrap_or_default(),
                    area: area.unwrap_or_default(),
                    ..Default::default()
                };
                let listing = pages!(self.list_clearing(request) -> "lines");
                let text = clearing::table(&listing.records);
                listing.with_text("lines", text)
            }
        })
    }

    /// The balances of a person. The person's record is read too, because it tells whether the account is
    /// externally held.
    async fn balances(&mut self, person: String) -> Result<QueryResult, CliError> {
        let (response, name) = Record::Balances { person: person.clone() }.ask(self).await?;
        let owner = ask!(self.get_person(v1::GetPersonRequest { person, consistency: self.consistency }));
        let text = person::balances(&response[name], &owner["person"]);
        Ok(QueryResult { response, text })
    }

    /// The current policy, with the dates of all versions.
    async fn policy(&mut self) -> Result<QueryResult, CliError> {
        let response = ask!(self.get_policy(v1::GetPolicyRequest { consistency: self.consistency }));
        let versions = show::rows(rows(&response["versions"]), &["effective"]);
        let text = format!("{}\n\n{versions}", show::record(&response["policy"]));
        Ok(QueryResult { response, text })
    }

    async fn last_restore(&mut self, institution: String) -> Result<QueryResult, CliError> {
        let request =
            v1::GetRestoreRequest { institution, consistency: self.consistency, ..Default::default() };
        let response = ask!(self.get_restore(request));
        let restore = &response["restore"];
        let text =
            if restore.is_null() { tr!("this ledger was never restored") } else { show::record(restore) };
        Ok(QueryResult { response, text })
    }

    async fn tariff(&mut self, area: String, premium: Premium, year: u16) -> Result<QueryResult, CliError> {
        let kind = match premium {
            Premium::Resident => v1::Premium::Resident,
            Premium::Care => v1::Premium::Care,
        };
        let request = v1::GetTariffRequest {
            area,
            premium: kind.into(),
            year: year.into(),
            consistency: self.consistency,
        };
        let response = ask!(self.get_tariff(request));
        if !response["current"].is_null() {
            return Ok(record(response, "current"));
        }

        let text = match premium {
            Premium::Resident => tr!("none set"),
            Premium::Care => tr!("none set: not offered"),
        };
        Ok(QueryResult { response, text })
    }

    async fn result_of_request(
        &mut self,
        request_id: String,
        caller: v1::Caller,
    ) -> Result<QueryResult, CliError> {
        let request =
            v1::GetReceiptRequest { request_id, caller: Some(caller), consistency: self.consistency };
        let response = LedgerClient::new(self.node.channel.clone()).get_receipt(request).await;
        let response = self.read(response)?;
        if response["result"].is_null() {
            let index = u64_field(&response["header"], "index");
            let message = tr!("nothing is remembered under this request id at index {index}", index);
            let cause = tr!("it was not decided by then, it has expired, or it was from another caller");
            let next = tr!(
                "check --caller; to be certain, send the same transaction again with the same request id"
            );
            return Err(CliError::new(Exit::NotFound, message).because(cause).next(next));
        }
        Ok(record(response, "result"))
    }

    async fn payments(&mut self, institution: String, reference: String) -> Result<QueryResult, CliError> {
        let request = v1::FindPaymentRequest { institution, reference, consistency: self.consistency };
        let response = ask!(self.find_payment(request));
        let text = match rows(&response["payments"]) {
            [] => tr!("none"),
            payments => payments.iter().map(payment::record).collect::<Vec<_>>().join("\n\n"),
        };
        Ok(QueryResult { response, text: text + "\n" })
    }

    async fn bill(&mut self, issuer: String, own_number: &str) -> Result<QueryResult, CliError> {
        let bill = gateway::bill_in_ledger(own_number);
        let response =
            ask!(self.get_bill(v1::GetBillRequest { issuer, bill, consistency: self.consistency }));
        let mut bill = response["bill"].clone();
        let payments: Vec<Value> = rows(&bill["payments"].take()).iter().map(payment::row).collect();
        let text = format!("{}\n\n{}", show::record(&bill), payments_table(&payments, &PAYMENT));
        Ok(QueryResult { response, text })
    }

    /// The newest decisions of a sender. A gateway has millions, so not all pages are read.
    async fn decisions(
        &mut self,
        mut request: v1::ListDecisionsRequest,
        limit: u32,
    ) -> Result<QueryResult, CliError> {
        let mut listing = Listing { header: Value::Null, records: Vec::new() };
        loop {
            request.page_size =
                if request.refused { PAGE_ROWS } else { limit - listing.records.len() as u32 };
            let mut page = ask!(self.list_decisions(request.clone()));
            listing.header = page["header"].take();
            listing.records.extend_from_slice(rows(&page["decisions"]));
            request.page_token = page["next_page_token"].as_str().unwrap_or_default().to_owned();
            if request.page_token.is_empty() || listing.records.len() >= limit as usize {
                break;
            }
        }
        if !request.page_token.is_empty() || listing.records.len() > limit as usize {
            listing.records.truncate(limit as usize);
            show::warning(tr!("there are older rows: raise --rows"));
        } else if listing.records.is_empty() && !request.refused {
            show::warning(tr!(
                "a name, a serial number or a login must be given whole, and an agency finds only its own senders"
            ));
        }
        let with_sender = |decision: &Value| {
            let fields = [decision, &decision["sender"]].into_iter().filter_map(Value::as_object).flatten();
            let mut row = Value::Object(fields.map(|(name, value)| (name.clone(), value.clone())).collect());
            row["bill"] = decision["transaction"]["revise_bill"]["bill"].clone();
            if let Some(transaction_type) = decision["verb"].as_str().and_then(program::i18n::chinese) {
                row["verb"] = transaction_type.into();
            }
            row
        };
        let flat: Vec<Value> = listing.records.iter().map(with_sender).collect();
        let text = match request.refused {
            true => table(&flat, &["decision", "at", "name", "verb", "bill", "outcome", "reason"]),
            false => {
                table(&flat, &["decision", "at", "name", "serial", "staff", "approver", "verb", "outcome"])
            }
        };
        Ok(listing.with_text("decisions", text))
    }

    async fn positions(&mut self, month: String) -> Result<QueryResult, CliError> {
        let request = v1::ListPositionsRequest { month, consistency: self.consistency };
        let response = ask!(self.list_positions(request));
        let status = match response["closed_at"].as_str() {
            Some(time) => tr!("closed at {}", time),
            None => tr!("not closed: the figures so far"),
        };
        let table = table(rows(&response["positions"]), &["province", "owes", "is_owed", "net"]);
        Ok(QueryResult { response, text: format!("{table}\n{status}") })
    }

    async fn payment_history(&mut self, person: &str, side: RelationSide) -> Result<QueryResult, CliError> {
        let request = v1::ListPaymentsRequest {
            person: person.to_owned(),
            side: side.to_proto(),
            ..Default::default()
        };
        let listing = pages!(self.list_payments(request) -> "payments");
        let text = match side {
            RelationSide::Donor => {
                payments_table(&overview::parts_of(person, &listing.records), &overview::AID_COLUMNS)
            }
            RelationSide::Beneficiary => {
                payments_table(&listing.records.iter().map(payment::row).collect::<Vec<_>>(), &PAYMENT)
            }
        };
        Ok(listing.with_text("payments", text))
    }
}

/// The result for a response with one record, in the field `name`.
fn record(response: Value, name: &str) -> QueryResult {
    let found = &response[name];
    let text = match name {
        "person" => person::record(found),
        "payment" => payment::record(found),
        "relation" => {
            let mut relation = found.clone();
            relation["money"] = response["money"].clone();
            show::record(&relation)
        }
        _ => show::record(&payment::without_redacted_fields(found.clone())),
    };
    QueryResult { response, text }
}
