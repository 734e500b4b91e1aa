use super::flags::offered_transaction_types;
use super::transaction_types::{Form, TRANSACTION_TYPES};
use super::*;
use crate::cli::{Cli, Command};
use clap::Parser;
use client::trust::Name;
use serde_json::json;

const DAUGHTER: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
const FATHER: &str = "6f9619ff-8b86-4011-b42d-00c04fc96400";

fn parse<S: AsRef<str>>(words: impl IntoIterator<Item = S>) -> Result<SendArgs, clap::Error> {
    let words = words.into_iter().map(|word| word.as_ref().to_owned());
    match Cli::try_parse_from(["gongji".to_owned(), "send".to_owned()].into_iter().chain(words))?.command {
        Command::Send(args) => Ok(args),
        other => panic!("{other:?}"),
    }
}

fn fields(line: &str) -> Value {
    parse(line.split(' ')).unwrap_or_else(|error| panic!("{line}: {error}")).call.fields
}

/// The request of a user whose certificates have these names.
fn request(names: &str, line: &str) -> Result<Request, CliError> {
    let names: Vec<Name> = names.split(' ').map(|name| name.parse().expect("a name")).collect();
    let args = parse(line.split(' ')).unwrap_or_else(|error| panic!("{line}: {error}"));
    Request::new(args.call, RequestId::fresh(), Caller::from_proto(args.caller), &Roles::of_names(&names))
}

/// The example of each transaction type, as a call and as a transaction.
fn examples() -> impl Iterator<Item = (Call, v1::Transaction)> {
    offered_transaction_types().map(|transaction_type| {
        let line = submit::example(&transaction_type.name).expect("an example");
        let whole: Value = serde_json::from_str(&line).expect("JSON");
        (
            Call { transaction_type, fields: whole[&transaction_type.name].clone() },
            json::read(&line).expect("a transaction"),
        )
    })
}

#[test]
fn the_example_of_every_transaction_type_makes_the_same_transaction_as_flags() {
    assert_eq!(TRANSACTION_TYPES.len(), submit::example("all").expect("the examples").lines().count());
    for (call, example) in examples() {
        let caller = Caller::from_proto(example.caller.clone()).expect("a caller");
        let words = [call.to_arguments(), vec!["--caller".into(), caller::format(&caller)]].concat();
        let args = parse(&words).unwrap_or_else(|error| panic!("{words:?}: {error}"));
        let id = RequestId::fresh();
        let made = Request::new(args.call, id, Caller::from_proto(args.caller), &Roles::default());
        let made = made.unwrap_or_else(|error| panic!("{words:?}: {error}"));
        assert_eq!(made.transaction, v1::Transaction { request_id: id.to_string(), ..example });
    }
}

#[test]
fn the_caller_of_every_example_follows_from_its_own_certificate() {
    for (call, example) in examples() {
        let caller = Caller::from_proto(example.caller).expect("a caller");
        let name = match &caller {
            Caller::Person(_) => Name::Platform,
            other => caller::format(other).replace(':', "/").parse().expect("a name"),
        };
        let transaction_type = call.transaction_type;
        match Request::new(call, RequestId::fresh(), None, &Roles::of_names([&name])) {
            Ok(request) => assert_eq!(request.caller, caller, "{}", transaction_type.name),
            // The app's certificate names no person.
            Err(error) => {
                assert!(name == Name::Platform && error.next.contains("--caller person:"), "{error}")
            }
        }
    }
}

#[test]
fn the_caller_is_chosen_only_if_one_fits() {
    let settle = format!("settle --beneficiary {FATHER} --amount 20");
    let settle_at = format!("{settle} --institution H41010000001");
    let enrol = format!("enrol-person --person {DAUGHTER} --insurance employee --area 320500");
    let activate = format!("activate-wallet --person {DAUGHTER}");
    let credit = format!("book-credit --person {DAUGHTER} --amount 1 --reference A");
    let propose = format!("propose-relation --donor {DAUGHTER} --beneficiary {FATHER} --kinship parent");
    let many = "national platform province/32 province/41";
    let daughter = format!("person:{DAUGHTER}");
    for (names, line, caller) in [
        ("institution/H41010000001", &settle, "institution:H41010000001"),
        ("gateway/41", &settle_at, "institution:H41010000001"),
        (many, &settle_at, "institution:H41010000001"),
        (many, &format!("{settle} --caller institution:P41010000002"), "institution:P41010000002"),
        (many, &enrol, "province:32"),
        ("national", &enrol, "national"),
        (many, &activate, &daughter),
        ("staff/320500/li.na reader/32", &activate, "agency:320500"),
        ("bridge/32 province/32", &credit, "province:32"),
    ] {
        let made = request(names, line).unwrap_or_else(|error| panic!("{names}: {line}: {error}"));
        assert_eq!(caller::format(&made.caller), caller, "{names}: {line}");
    }
    for (names, line, next) in [
        (many, credit.as_str(), "--caller province:32 | --caller province:41"),
        ("platform", &propose, &format!("--caller {daughter} | --caller person:{FATHER}")),
        ("platform province/32", "set-quota --relation 7-0 --amount 1", "--caller person:UUID"),
        ("auditor", &credit, "--caller person:UUID"),
    ] {
        let error = request(names, line).expect_err("no caller follows");
        assert!(error.exit == 2 && error.next.starts_with(next), "{names}: {line}: {error}");
    }
}

#[test]
fn values_are_written_as_people_write_them() {
    for (written, amount) in [("20", "20.00"), ("20.5", "20.50"), ("0.05", "0.05"), ("1,200", "1200.00")] {
        assert_eq!(fields(&format!("refund --amount {written}")), json!({"amount": amount}));
    }
    assert_eq!(
        fields("settle --use-own-account false --quota-first --credential-kind identity-card --bill 20"),
        json!({"use_own_account": false, "quota_first": true, "credential": {"kind": "CREDENTIAL_KIND_IDENTITY_CARD"}, "bill": "20"})
    );
    assert_eq!(fields("set_priority --order 1-0,2-0 --order 3-0"), json!({"order": ["1-0", "2-0", "3-0"]}));
    assert_eq!(fields("set-quota --never"), json!({"never": {}}));
    assert_eq!(
        fields("set-quota --expires-at 2099-01-01"),
        json!({"expires_at": "2099-01-01T00:00:00+08:00"})
    );
    assert_eq!(
        fields("import-relation --kinship KINSHIP_CHILD --direct"),
        json!({"kinship": "KINSHIP_CHILD", "direct": {}})
    );
    assert_eq!(
        fields("import-relation --direct-month-max 5 --direct"),
        json!({"direct": {"month_max": "5.00"}})
    );

    for wrong in [
        "refund --amount 20.005",
        "refund --amount 98,60",
        "refund --amount -1",
        "refund --amount=",
        "refund --amount 1 --amount 2",
        "settle --bill=",
        "set-quota --never --expires-at soon",
        "set-quota --expires-at 2099-01-01T09:00:00",
        "enrol-person --insurance unspecified",
        "set-area-terms --terms-floor 5 --clear terms-floor",
        "set-area-terms --clear area",
        "refund --clear amount",
        "set-person-keys --fingerprints 0123abcd",
        "tick",
    ] {
        assert!(parse(wrong.split(' ')).is_err(), "{wrong}");
    }
}

#[test]
fn the_flags_of_a_call_make_it_again() {
    for line in [
        "settle --use-own-account false --all-or-nothing --reference=-7",
        "set-quota --expires-at soon",
        "propose-relation --direct",
        "set-province-terms --terms-direct-aid false --clear terms-raise-max,terms-raises-per-day",
        "set-time-back",
    ] {
        let call = parse(line.split(' ')).expect("a call").call;
        assert_eq!(parse(call.to_arguments()).expect("the same call").call.fields, call.fields, "{line}");
    }
}

#[test]
fn a_wrong_field_is_named_by_its_flag() {
    const IDENTITY_NUMBER: &str = "11010519491231002X";
    for (line, message) in [
        ("set-quota --relation 7-0", "--amount is missing"),
        ("suspend --reason other --file A-1", "--party-person | --party-institution is missing"),
        (
            "set-tariff --area 320500 --premium care --year 2099 --effective soon",
            "--not-offered | --any-amount | --exactly is missing",
        ),
        ("set-calendar --year 2099 --holidays 2099-01-01,x", "--holidays: is not a day"),
        ("set-calendar --year 9999999999", "--year: "),
        (&format!("activate-wallet --person {IDENTITY_NUMBER}"), "--person: "),
        (&format!("release-relation --relation 7-0 --caller person:{IDENTITY_NUMBER}"), "--caller: "),
    ] {
        let error = request("national", line).expect_err("it is wrong");
        assert!(error.exit == 2 && error.what.starts_with(message), "{line}: {error}");
        assert!(!error.to_string().contains(IDENTITY_NUMBER), "{error}");
    }
}

#[test]
fn the_fields_that_take_yuan_are_those_that_nodes_read_as_amounts() {
    for (call, _) in examples() {
        for field in call
            .transaction_type
            .fields
            .iter()
            .filter(|field| matches!(field.form, Form::Text | Form::Amount))
        {
            let mut call = call.clone();
            let value = if field.is_list { json!(["?"]) } else { json!("?") };
            *field.path.iter().fold(&mut call.fields, |message, name| &mut message[name]) = value;
            let error =
                Request::new(call, RequestId::fresh(), None, &Roles::default()).expect_err("it is wrong");
            let is_amount = error.what.contains("is not an amount");
            assert_eq!(is_amount, matches!(field.form, Form::Amount), "{}: {error}", field.flag);
        }
    }
}

#[test]
fn every_transaction_type_and_every_flag_has_help_in_both_languages() {
    let send = || {
        let mut program = crate::cli::command();
        program.build();
        program.find_subcommand("send").expect("the command").clone()
    };
    let english = send();
    let chinese = program::i18n::in_chinese(send);
    let text = |text: Option<&clap::builder::StyledStr>| text.expect("a text").to_string();
    let is_chinese = |text: &str| text.starts_with(|letter| letter >= '\u{3000}') && !text.contains('_');
    for transaction_type in offered_transaction_types() {
        let [english, chinese] = [&english, &chinese]
            .map(|send| send.find_subcommand(&transaction_type.command).expect("a transaction type"));
        assert!(
            !transaction_type.summary.is_empty() && !transaction_type.description.is_empty(),
            "{} has no comment",
            transaction_type.name
        );
        assert!(is_chinese(&text(chinese.get_about())), "{} has no Chinese name", transaction_type.name);
        assert!(
            text(english.get_after_help()).contains(&format!("gongji send {}", transaction_type.command))
        );
        for field in &transaction_type.fields {
            let flag = chinese.get_arguments().find(|flag| flag.get_long() == Some(field.flag.as_str()));
            let help = text(flag.expect("a flag").get_help());
            assert!(
                !field.comment.is_empty() && is_chinese(&help),
                "{} --{}: {help}",
                transaction_type.name,
                field.flag
            );
        }
    }
}
