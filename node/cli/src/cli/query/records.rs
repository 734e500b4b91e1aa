// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{CliError, QueryRunner, Value, v1};

/// The records that are found by their id. The API has their names and texts.
#[derive(Debug, clap::Subcommand)]
pub(super) enum Record {
    #[command(about = "A person's insurance, wallet and account")]
    Person {
        #[arg(help = "The person's UUID")]
        person: String,
    },
    #[command(about = "A person's balances: account, quotas given and quotas received")]
    Balances {
        #[arg(help = "The person's UUID")]
        person: String,
    },
    #[command(about = "A relation with its quota")]
    Relation {
        #[arg(help = "The relation: INDEX-PLACE, such as 1311-0")]
        relation: String,
    },
    #[command(about = "A settlement with its payments and refunds")]
    Payment {
        #[arg(help = "The settlement: INDEX-PLACE, such as 1311-0")]
        payment: String,
    },
    #[command(about = "A designated institution")]
    Institution {
        #[arg(help = "The institution's code: H41010000001")]
        institution: String,
    },
    #[command(about = "A province with its in-province kinship scope and its terms for donors")]
    Province {
        #[arg(help = "The province: 32")]
        province: String,
    },
    #[command(about = "A pooling area with the dates from which it is open, and its terms for quotas")]
    Area {
        #[arg(help = "The area: 320500")]
        area: String,
    },
    #[command(about = "An offer of a quota")]
    Offer {
        #[arg(help = "The offer: INDEX-PLACE, such as 1311-0")]
        offer: String,
    },
    #[command(about = "An application for quota (共济申请), with the answer of the donor's province")]
    Application {
        #[arg(help = "The application: INDEX-PLACE, such as 1311-0")]
        application: String,
    },
    #[command(about = "A spending hold")]
    Hold {
        #[arg(help = "The hold: INDEX-PLACE, such as 1311-0")]
        hold: String,
    },
    #[command(about = "A refund, or the reversal of one, with the receiver of each part")]
    Refund {
        #[arg(help = "The refund: INDEX-PLACE, such as 1311-0")]
        refund: String,
    },
    #[command(about = "A transfer of insurance to another province (转移接续)")]
    Case {
        #[arg(help = "The case: INDEX-PLACE, such as 1311-0")]
        case: String,
    },
    #[command(about = "A month that is closed or being closed (关账)")]
    Period {
        #[arg(help = "The month, such as 2026-10")]
        month: String,
    },
    #[command(about = "Who did this? A decision with the certificate that has sent it")]
    Decision {
        #[arg(help = "The decision, or the record that it has made: INDEX-PLACE, such as 1311-0")]
        decision: String,
    },
}

impl Record {
    /// Returns the answer, and the name of the record in it.
    pub(super) async fn ask(self, runner: &mut QueryRunner) -> Result<(Value, &'static str), CliError> {
        let consistency = runner.consistency;
        match self {
            Record::Person { person } => {
                let answer = runner.client.get_person(v1::GetPersonRequest { person, consistency }).await;
                Ok((runner.read(answer)?, "person"))
            }
            Record::Balances { person } => {
                let answer = runner.client.get_balances(v1::GetBalancesRequest { person, consistency }).await;
                Ok((runner.read(answer)?, "balances"))
            }
            Record::Relation { relation } => {
                let answer =
                    runner.client.get_relation(v1::GetRelationRequest { relation, consistency }).await;
                Ok((runner.read(answer)?, "relation"))
            }
            Record::Payment { payment } => {
                let answer = runner.client.get_payment(v1::GetPaymentRequest { payment, consistency }).await;
                Ok((runner.read(answer)?, "payment"))
            }
            Record::Institution { institution } => {
                let answer = runner
                    .client
                    .get_institution(v1::GetInstitutionRequest { institution, consistency })
                    .await;
                Ok((runner.read(answer)?, "institution"))
            }
            Record::Province { province } => {
                let answer =
                    runner.client.get_province(v1::GetProvinceRequest { province, consistency }).await;
                Ok((runner.read(answer)?, "province"))
            }
            Record::Area { area } => {
                let answer = runner.client.get_area(v1::GetAreaRequest { area, consistency }).await;
                Ok((runner.read(answer)?, "area"))
            }
            Record::Offer { offer } => {
                let answer = runner.client.get_offer(v1::GetOfferRequest { offer, consistency }).await;
                Ok((runner.read(answer)?, "offer"))
            }
            Record::Application { application } => {
                let answer = runner
                    .client
                    .get_application(v1::GetApplicationRequest { application, consistency })
                    .await;
                Ok((runner.read(answer)?, "application"))
            }
            Record::Hold { hold } => {
                let answer = runner.client.get_hold(v1::GetHoldRequest { hold, consistency }).await;
                Ok((runner.read(answer)?, "hold"))
            }
            Record::Refund { refund } => {
                let answer = runner.client.get_refund(v1::GetRefundRequest { refund, consistency }).await;
                Ok((runner.read(answer)?, "refund"))
            }
            Record::Case { case } => {
                let answer = runner.client.get_case(v1::GetCaseRequest { case, consistency }).await;
                Ok((runner.read(answer)?, "case"))
            }
            Record::Period { month } => {
                let answer = runner.client.get_period(v1::GetPeriodRequest { month, consistency }).await;
                Ok((runner.read(answer)?, "period"))
            }
            Record::Decision { decision } => {
                let answer =
                    runner.client.get_decision(v1::GetDecisionRequest { decision, consistency }).await;
                Ok((runner.read(answer)?, "decision"))
            }
        }
    }
}
