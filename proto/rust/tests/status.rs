//! Tests that a reason is the same after it was put into a gRPC status and read.

use gongji_proto::v1::{NodeStatus, Reason};
use gongji_proto::{status, text};
use tonic::{Code, Status};

#[test]
fn a_reason_travels_with_its_particulars() {
    let sent = status::with_metadata(Reason::IndexCompacted, "", &[("oldest", "1311")]);
    assert_eq!(sent.code(), Code::OutOfRange);
    assert_eq!(sent.message(), "The log is no longer kept from this index on");
    assert_eq!(status::reason_of(&sent), Some(Reason::IndexCompacted));
    assert_eq!(status::metadata_of(&sent, "oldest").as_deref(), Some("1311"));
    assert_eq!(status::metadata_of(&sent, "newest"), None);
}

#[test]
fn a_malformed_field_travels_by_name() {
    let sent = status::bad_field("settle.amount", "is negative");
    assert_eq!(sent.code(), Code::InvalidArgument);
    assert_eq!(status::reason_of(&sent), Some(Reason::InvalidArgument));
    assert_eq!(status::field_of(&sent), Some(("settle.amount".to_owned(), "is negative".into())));
}

#[test]
fn a_foreign_status_has_no_reason() {
    let foreign = Status::unavailable("broken pipe");
    assert_eq!(status::reason_of(&foreign), None);
    assert_eq!(status::field_of(&foreign), None);
}

#[test]
fn a_template_travels_beside_the_english() {
    let problem = text!("is {} than {name:?}", text!("{} days older", 3), "{}");
    assert_eq!(problem, "is 3 days older than \"{}\"");

    let sent = status::status(Reason::MemberAbsent, problem.clone());
    assert_eq!(problem, sent.message());
    assert_eq!(status::reason_of(&sent), Some(Reason::MemberAbsent));
    assert!(status::metadata(&sent).is_empty());
    assert_eq!(status::message_of(&sent).as_proto(), problem.as_proto());

    let sent = status::bad_field("day", problem.clone());
    assert_eq!(status::field_of(&sent).expect("a field").1.as_proto(), problem.as_proto());
    assert_eq!(status::message_of(&sent), format!("day: {problem}"));
}

#[test]
fn the_trouble_of_an_older_node_is_kept_beside_a_new_note() {
    let mut node = NodeStatus { trouble: "old; older".into(), ..NodeStatus::default() };
    node.prepend_notes([text!("new since {}", 7)]);
    assert_eq!(node.trouble, "new since 7; old; older");
    assert_eq!(node.trouble_notes(), ["new since 7", "old; older"]);
}
