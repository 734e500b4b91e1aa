//! Tests of templates, of the choice of the language, and of the texts of nodes.

use super::*;
use crate::tr;
use proto::{status, text};

#[test]
fn a_template_is_filled_with_its_values_as_they_are() {
    let text = || tr!("{count} of {} revoked", 2, "{count} of no leader");
    assert_eq!(text(), "2 of {count} of no leader revoked");
    assert_eq!(in_chinese(text), "已吊销 {count} of no leader 的 2 张证书");
    assert_eq!(tr!("{name:?} in {:.1} s", "a\"b", 1.26), format!("{:?} in 1.3 s", "a\"b"));
    assert_eq!(in_chinese(|| ["refund", "USE_PHARMACY"].map(chinese_value)), [None, Some("药店")]);
}

#[test]
fn the_first_place_that_names_a_language_counts() {
    let is_zh = |arguments: &[&str], variables: &[(&str, &str)]| {
        let arguments: Vec<String> = arguments.iter().map(|text| (*text).to_owned()).collect();
        let variable = |name: &str| {
            variables.iter().find(|(found, _)| *found == name).map(|(_, value)| (*value).to_owned())
        };
        detect(&arguments, variable) == Language::Zh
    };
    assert!(!is_zh(&[], &[]));
    assert!(is_zh(&[], &[("LANG", "zh_CN.UTF-8")]));
    assert!(!is_zh(&[], &[("LANG", "zh_CN.UTF-8"), ("LC_ALL", "C.UTF-8")]));
    assert!(is_zh(&[], &[("LC_ALL", ""), ("LC_MESSAGES", "zh_CN.utf8"), ("LANG", "en_US.UTF-8")]));
    for other in ["zh_CN.GB18030", "zh_CN.GBK", "zh_CN"] {
        assert!(!is_zh(&[], &[("LC_ALL", other)]), "{other} cannot show UTF-8");
        assert!(is_zh(&[], &[("LC_ALL", other), ("GONGJI_LANG", "zh")]), "somebody asked for it");
    }
    assert!(is_zh(&[], &[("GONGJI_LANG", "zh"), ("LC_ALL", "en_US.UTF-8")]));
    assert!(!is_zh(&["status", "--lang", "en"], &[("GONGJI_LANG", "zh")]));
    assert!(is_zh(&["--lang=zh", "status"], &[]));
}

#[test]
fn the_status_of_a_node_arrives_in_chinese_with_its_nested_values() {
    let clock = text!("{} ahead", text!("{number} days", 3));
    let sent = status::status(
        Reason::NotHandedOver,
        text!("the clock of node {node} is {clock}: set it first", 5, clock),
    );
    let received = status::message_of(&sent);
    assert_eq!(in_chinese(|| translate(&received)), "节点 5 的时钟快 3 天，请先校准");
    assert_eq!(translate(&received), "the clock of node 5 is 3 days ahead: set it first");
}

#[test]
fn a_value_that_looks_like_a_template_stays_as_it_is() {
    for value in ["it is empty", "node 5 answers there", "{node} {}"] {
        let text = text!("node {node} is at {known}", 3, value);
        assert_eq!(in_chinese(|| translate(&text)), format!("节点 3 登记的地址是 {value}"));
    }
}

#[test]
fn a_text_with_an_unknown_part_stays_in_english() {
    let unknown = text!("something new went wrong with {}", text!("it is empty"));
    let of_old_node = Text::from("node 5 answers there");
    for text in [text!("error: {}", unknown), text!("error: {}", of_old_node), unknown, of_old_node] {
        assert_eq!(text, in_chinese(|| translate(&text)));
    }
    let labelled = text!("database: {}", Text::from("too many clients"));
    assert_eq!(in_chinese(|| translate(&labelled)), "数据库：too many clients");
}
