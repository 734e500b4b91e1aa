//! Tests of templates, of the choice of the language, and of relayed texts.

use super::relayed::{CLAP_TEXTS, CONNECTION, FIELD_ERROR_TEXTS, NODE_FAULT_TEXTS, NODE_NOTE_TEXTS, STATUS};
use super::*;
use crate::{text, tr};

#[test]
fn a_message_keeps_its_english_for_the_log() {
    in_chinese(|| {
        let inner = text!("cannot write the output");
        let outer = text!("error: {}", inner);
        assert_eq!(outer.to_string(), "错误：无法写出结果");
        assert_eq!(outer.english(), "error: cannot write the output");
    });
}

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
fn a_relayed_text_is_matched_with_the_templates_of_its_source() {
    for (source, english, chinese) in [
        (CONNECTION, "a.crt: it holds no certificate", "a.crt：其中没有证书"),
        (CONNECTION, "a.key: it holds no private key, or one with a password", "a.key：其中没有"),
        (CONNECTION, "a line is not one of a witness policy", "公钥文件"),
        (FIELD_ERROR_TEXTS, "not a JSON object: key must be a string (column 2)", "半角双引号中（第 2 列）"),
        (
            FIELD_ERROR_TEXTS,
            "not a JSON object: invalid type: string \"caller\", expected a map (column 8)",
            "写在一行内",
        ),
        (FIELD_ERROR_TEXTS, "not a JSON object: expected `,` or `}` (column 8)", "半角逗号"),
        (STATUS, "node 3 at a:1, its address for other nodes: node 5 answers there", "a:1：应答的是节点 5"),
        (NODE_NOTE_TEXTS, "clock is 3 days ahead: set it (chronyc makestep)", "时钟快 3 天"),
        (NODE_FAULT_TEXTS, "ls -la no leader; give an empty directory", "ls -la no leader；请"),
        (CLAP_TEXTS, "error: unexpected argument 'it is empty' found", "没有 it is empty 这个参数"),
    ] {
        let text = in_chinese(|| source.translate(english));
        assert!(text.contains(chinese), "{text}");
        assert_eq!(source.translate(english), english);
    }
    for other in ["node 5 answers there", "a.crt: something new went wrong"] {
        assert_eq!(in_chinese(|| NODE_FAULT_TEXTS.translate(other)), other);
    }
}
