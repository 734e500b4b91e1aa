//! The transaction types without a dedicated form. The page generates their forms from the descriptors of the
//! API.

use client::trust::Office;
use program::i18n::{chinese, chinese_value, in_chinese, in_english};
use serde_json::{Value, json};
use wire::transaction_types::{Choice, Field, Form, TRANSACTION_TYPES, TransactionType};

// The transaction types, by the offices that may send them. A test compares them with the table of rights.
const FOR_NATIONAL_AGENCY: &str = "activate_rules adjust_prepayment register_area register_province set_area_open set_calendar \
    set_policy set_time_back";
const FOR_NATIONAL_AND_PROVINCES: &str =
    "merge_area set_account_keeping set_area_terms set_province_terms set_tariff";
const FOR_PROVINCES: &str = "fund_prepayment move_institution name_institution recall_prepayment register_institution replace_institution";
const FOR_PROVINCES_AND_AREAS: &str = "abandon_transfer accept_transfer adjust_disbursement apply_transfer \
    book_credit complete_transfer debit_account decline_application fail_transfer import_quota import_relation \
    move_within_province payout receive_transfer reduce_quota return_payout send_transfer set_coverage set_direct_limits \
    set_insurance_status set_priority set_retired terminate_insurance";
const FOR_ALL_OFFICES: &str = "enrol_person reverse";
/// No office is offered these, and nodes refuse them from rule level 8 on. Items of earlier versions may have
/// them.
const WITHDRAWN_TYPES: [&str; 2] = ["fund_application", "fund_quota"];

/// The English names of the fields whose names in the API do not explain them. The page adds the unit of a
/// duration.
const ENGLISH_FIELD_NAMES: [(&str, &str); 33] = [
    ("request_window_ms", "time for which a request is remembered"),
    ("request_ahead_ms", "time by which a request may be early"),
    ("proposal_days", "days until a proposal lapses"),
    ("donors_max", "most donors of one person"),
    ("own_account_first", "the own account pays first"),
    ("hold_ms", "time for which money is held"),
    ("offers", "a new quota must be accepted"),
    ("offer_return_minute", "time at which open offers return"),
    ("one_offer_at_a_time", "only one open offer for each donor"),
    ("raises_per_day", "most quotas that a donor sets in a day"),
    ("raise_max", "largest quota at a time"),
    ("closed_from_minute", "no quotas are set from"),
    ("closed_until_minute", "no quotas are set until"),
    ("stopped_may_offer", "a donor whose insurance is stopped may set quotas"),
    ("change_releases", "a change of insurance ends relations"),
    ("refund_days", "days in which a payment can be refunded"),
    ("confirm_before_payment", "a line is paid only once both sides confirm it"),
    ("hard_stop", "aid stops when the prepayment fund is used up"),
    ("prepayment_percent", "size of a fund, in percent of an average month"),
    ("prepayment_months", "months in that average"),
    ("yellow_percent", "yellow alarm of a fund, in percent"),
    ("red_percent", "red alarm of a fund, in percent"),
    ("source_days", "working days to send a balance"),
    ("transfer_days", "working days for a whole transfer"),
    ("donor_binds_alone", "a donor binds a relative alone"),
    ("last_bill_days", "days in which bills are paid after a death"),
    ("floor", "balance that a donor must keep"),
    ("pays_here", "quotas pay at the area's own institutions"),
    ("pays_elsewhere", "quotas pay in other areas"),
    ("pays_premiums", "quotas pay premiums"),
    ("returns_late", "unused quota returns at the end of the next month"),
    ("outside", "the province's own book keeps the accounts"),
    ("application_seconds", "seconds until an application for quota lapses"),
];

/// The name of a field in the present language.
pub fn field_name(name: &str) -> String {
    let english = ENGLISH_FIELD_NAMES.iter().find(|(known, _)| *known == name).map(|(_, english)| *english);
    chinese(name).or(english).map_or_else(|| name.replace('_', " "), str::to_owned)
}

fn is_offered_to(office: Office, transaction_type: &str) -> bool {
    let lists: &[&str] = match office {
        Office::National => &[FOR_NATIONAL_AGENCY, FOR_NATIONAL_AND_PROVINCES, FOR_ALL_OFFICES],
        Office::Province(_) => {
            &[FOR_NATIONAL_AND_PROVINCES, FOR_PROVINCES, FOR_PROVINCES_AND_AREAS, FOR_ALL_OFFICES]
        }
        Office::Area(_) => &[FOR_PROVINCES_AND_AREAS, FOR_ALL_OFFICES],
    };
    lists.iter().flat_map(|list| list.split_whitespace()).any(|name| name == transaction_type)
}

/// True if the generic form has this transaction type for any office.
pub fn has(transaction_type: &str) -> bool {
    WITHDRAWN_TYPES.contains(&transaction_type)
        || [Office::National, Office::Province(0)]
            .into_iter()
            .any(|office| is_offered_to(office, transaction_type))
}

/// All transaction types of the generic form, with their fields in both languages.
pub fn to_json(office: Office) -> Value {
    let describe = |transaction_type: &TransactionType| {
        json!({
            "name": transaction_type.name,
            "label": label(&transaction_type.name, chinese(&transaction_type.name)),
            "is_offered": is_offered_to(office, &transaction_type.name),
            "fields": transaction_type.fields.iter().map(describe_field).collect::<Value>(),
        })
    };
    in_chinese(|| {
        TRANSACTION_TYPES
            .iter()
            .filter(|transaction_type| has(&transaction_type.name))
            .map(describe)
            .collect()
    })
}

fn describe_field(field: &Field) -> Value {
    let (form, choices) = match &field.form {
        Form::Text => ("text", &[][..]),
        Form::Amount => ("amount", &[][..]),
        Form::Number => ("number", &[][..]),
        Form::Time => ("time", &[][..]),
        Form::Bool => ("bool", &[][..]),
        Form::Presence => ("presence", &[][..]),
        Form::Enum(choices) => ("choice", &choices[..]),
    };
    let choice = |choice: &Choice| json!({"value": choice.name, "label": label(&choice.short, chinese_value(&choice.name))});
    let names = || field.path.iter().map(|name| field_name(name)).collect::<Vec<_>>().join(" / ");
    json!({
        "path": field.path,
        "label": label(&in_english(names), Some(&names())),
        "comment": field.comment,
        "form": form,
        "choices": choices.iter().map(choice).collect::<Value>(),
        "is_list": field.is_list,
        "oneof": field.oneof,
    })
}

fn label(name: &str, chinese: Option<&str>) -> Value {
    let mut english = name.replace(['_', '-'], " ");
    english[..1].make_ascii_uppercase();
    json!({"zh": chinese.unwrap_or(name), "en": english})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transaction_types::Rule;
    use wire::json::JsonCodec;

    #[test]
    fn staff_can_do_at_the_desk_whatever_their_certificates_allow() {
        let rights = include_str!("../../../docs/reference/rights.md");
        let is_of_programs = |name: &str| {
            [
                "revise_bill",
                "report_export",
                "set_person_keys",
                "report_caught_up",
                "report_lost_bill",
                "report_repeated",
                "report_sums",
            ]
            .contains(&name)
        };
        for transaction_type in TRANSACTION_TYPES.iter().filter(|transaction_type| {
            !transaction_type.is_deprecated && !is_of_programs(&transaction_type.name)
        }) {
            let name = &transaction_type.name;
            let row: String = rights
                .lines()
                .filter(|row| row.starts_with("| `") && row.contains(&format!("`{name}`")))
                .collect();
            assert!(!row.is_empty(), "the table lacks {name}");
            let message: proto::v1::Transaction =
                JsonCodec::of("Transaction").read(&json!({name: {}}).to_string()).expect("a transaction");
            assert_eq!(
                message.call.as_ref().and_then(Rule::of).is_some(),
                row.contains("`staff/") || name == "set_quota" || WITHDRAWN_TYPES.contains(&&**name),
                "{name}"
            );
            for office in [Office::National, Office::Province(32), Office::Area(320_500)] {
                let may_send = row.contains(&format!("`staff/{office}/"));
                assert_eq!(is_offered_to(office, name), has(name) && may_send, "{name} of {office}");
            }
        }
    }
}
