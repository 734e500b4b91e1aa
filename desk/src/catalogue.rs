//! The verbs without a form of their own. The page makes their forms from the descriptors of the API.

use client::trust::Office;
use i18n::{chinese, chinese_value, in_chinese};
use serde_json::{Value, json};
use wire::verbs::{Choice, Field, Form, VERBS, Verb};

// The verbs by the offices that may send them. A test compares them with the table of rights.
const OF_NATION: &str = "activate_rules adjust_prepayment register_area register_province set_area_open set_calendar \
    set_policy set_time_back";
const OF_NATION_AND_PROVINCES: &str =
    "merge_area set_account_keeping set_area_terms set_province_terms set_tariff";
const OF_PROVINCES: &str =
    "fund_prepayment move_institution recall_prepayment register_institution replace_institution";
const OF_PROVINCES_AND_AREAS: &str = "abandon_transfer accept_transfer apply_transfer book_credit complete_transfer \
    debit_account decline_application fail_transfer import_quota import_relation \
    move_within_province payout receive_transfer reduce_quota return_payout send_transfer set_coverage set_direct_limits \
    set_insurance_status set_priority set_retired terminate_insurance";
const OF_ALL: &str = "enrol_person reverse";
/// No office is offered these, and nodes refuse them from rule level 8 on. Items of earlier versions may have them.
const WITHDRAWN: [&str; 2] = ["fund_application", "fund_quota"];

fn is_for(office: Office, verb: &str) -> bool {
    let lists: &[&str] = match office {
        Office::National => &[OF_NATION, OF_NATION_AND_PROVINCES, OF_ALL],
        Office::Province(_) => &[OF_NATION_AND_PROVINCES, OF_PROVINCES, OF_PROVINCES_AND_AREAS, OF_ALL],
        Office::Area(_) => &[OF_PROVINCES_AND_AREAS, OF_ALL],
    };
    lists.iter().flat_map(|list| list.split_whitespace()).any(|name| name == verb)
}

/// True if some office has this verb in the shared form.
pub fn has(verb: &str) -> bool {
    WITHDRAWN.contains(&verb)
        || [Office::National, Office::Province(0)].into_iter().any(|office| is_for(office, verb))
}

/// All these verbs, with their fields in both languages.
pub fn to_json(office: Office) -> Value {
    let describe = |verb: &Verb| {
        json!({
            "name": verb.name,
            "label": label(&verb.name, chinese(&verb.name)),
            "is_offered": is_for(office, &verb.name),
            "fields": verb.fields.iter().map(describe_field).collect::<Value>(),
        })
    };
    in_chinese(|| VERBS.iter().filter(|verb| has(&verb.name)).map(describe).collect())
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
    let names: Vec<&str> = field.path.iter().map(|name| chinese(name).unwrap_or(name)).collect();
    json!({
        "path": field.path,
        "label": label(&field.path.join(" / "), Some(&names.join(" / "))),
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
    use crate::verbs::Rule;
    use wire::json::JsonCodec;

    #[test]
    fn staff_can_do_at_the_desk_whatever_their_certificates_allow() {
        let rights = include_str!("../../docs/rights.md");
        let is_of_programs = |name: &str| {
            ["revise_bill", "report_export", "set_person_keys", "report_caught_up", "report_lost_bill"]
                .contains(&name)
        };
        for verb in VERBS.iter().filter(|verb| !verb.is_deprecated && !is_of_programs(&verb.name)) {
            let name = &verb.name;
            let row: String = rights
                .lines()
                .filter(|row| row.starts_with("| `") && row.contains(&format!("`{name}`")))
                .collect();
            assert!(!row.is_empty(), "the table lacks {name}");
            let message: proto::v1::Transaction =
                JsonCodec::of("Transaction").read(&json!({name: {}}).to_string()).expect("a transaction");
            assert_eq!(
                message.call.as_ref().and_then(Rule::of).is_some(),
                row.contains("`staff/") || WITHDRAWN.contains(&&**name),
                "{name}"
            );
            for office in [Office::National, Office::Province(32), Office::Area(320_500)] {
                let may_send = row.contains(&format!("`staff/{office}/"));
                assert_eq!(is_for(office, name), has(name) && may_send, "{name} of {office}");
            }
        }
    }
}
