//! Tests of the language, and how other tests speak Chinese.

use super::*;
use std::cell::Cell;

thread_local! {
    /// True while a test speaks Chinese.
    pub static IN_CHINESE: Cell<bool> = const { Cell::new(false) };
}

/// Runs a part of a test in Chinese.
pub fn in_chinese<T>(run: impl FnOnce() -> T) -> T {
    IN_CHINESE.set(true);
    let result = run();
    IN_CHINESE.set(false);
    result
}

#[test]
fn a_text_is_found_by_its_template_and_filled_in() {
    let say = |template: &str, chinese: &str, said: &str| {
        Template::new(template).translate(said, chinese, &|value| Some(value.to_owned()))
    };
    assert_eq!(
        say("{count} of {} revoked", "{}：已吊销 {count} 张", "2 of province/32 revoked").as_deref(),
        Some("province/32：已吊销 2 张")
    );
    assert_eq!(say("{{{name:?}}}", "{name}", "{\"a\"}").as_deref(), Some("\"a\""));
    assert_eq!(say("{a} is {b}", "{a}{b}", "a was b"), None);
    assert_eq!(say("ok", "好", "okay"), None);
    assert_eq!(say("{} line {line}", "{} 第 {line} 行", "x line 2, column 3"), None, "a line is a number");
}

#[test]
fn the_first_place_that_names_a_language_counts() {
    let speaks = |arguments: &[&str], variables: &[(&str, &str)]| {
        let arguments: Vec<String> = arguments.iter().map(|text| (*text).to_owned()).collect();
        let found = |name: &str| {
            variables.iter().find(|(found, _)| *found == name).map(|(_, value)| (*value).to_owned())
        };
        is_zh(&arguments, found)
    };
    assert!(!speaks(&[], &[]));
    assert!(speaks(&[], &[("LANG", "zh_CN.UTF-8")]));
    assert!(!speaks(&[], &[("LANG", "zh_CN.UTF-8"), ("LC_ALL", "C.UTF-8")]));
    assert!(speaks(&[], &[("LC_ALL", ""), ("LC_MESSAGES", "zh_CN.utf8"), ("LANG", "en_US.UTF-8")]));
    for other in ["zh_CN.GB18030", "zh_CN.GBK", "zh_CN"] {
        assert!(!speaks(&[], &[("LC_ALL", other)]), "{other} cannot show UTF-8");
        assert!(speaks(&[], &[("LC_ALL", other), ("GONGJI_LANG", "zh")]), "somebody asked for it");
    }
    assert!(speaks(&[], &[("GONGJI_LANG", "zh"), ("LC_ALL", "en_US.UTF-8")]));
    assert!(!speaks(&["status", "--lang", "en"], &[("GONGJI_LANG", "zh")]));
    assert!(speaks(&["--lang=zh", "status"], &[]));
}

#[test]
fn damaged_files_are_told_in_chinese() {
    for (english, chinese) in [
        ("the certificates in c cannot be used: a.crt: it holds no certificate", "a.crt：其中没有证书"),
        (
            "the certificates in c cannot be used: a.key: it holds no private key, or one with a password",
            "a.key：其中没有",
        ),
        ("not a JSON object: key must be a string (column 2)", "半角双引号中（第 2 列）"),
        ("not a JSON object: invalid type: string \"caller\", expected a map (column 8)", "写在一行内"),
        ("not a JSON object: expected `,` or `}` (column 8)", "半角逗号"),
        ("a line is not one of a witness policy", "公钥文件"),
    ] {
        let said = in_chinese(|| heard(english));
        assert!(said.contains(chinese), "{said}");
    }
}
