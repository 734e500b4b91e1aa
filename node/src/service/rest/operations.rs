//! The tags and the headers of the operations in `docs/openapi.json`.

use super::limits::FieldLimits;
use crate::trust::access::Access;
use prost_reflect::MethodDescriptor;
use serde_json::{Value, json};

/// The groups of operations, with their descriptions. Generators make a class of each, so an operation has
/// only one.
const TAGS: &[(&str, &str)] = &[
    (
        "Transactions",
        "Everything that changes the ledger. The app sends `enrol_and_propose`, `set_quota` and \
            `release_relation`. A province's platform sends `revise_bill`.",
    ),
    ("Persons", "The records of a person: relatives, quotas, applications and history."),
    ("Payments", "Bills, payments, holds and refunds, and the reconciliation of a day."),
    ("Events", "What the ledger decides, in its order."),
    ("Accounts", "The accounts of an area or a province, for a comparison with its own book."),
    ("Clearing", "What areas and provinces owe one another for a month."),
    ("Registers", "The settings of the scheme."),
    ("Audit", "Proofs and senders of decisions."),
    ("Cluster", "The nodes and their activity."),
];

/// The list of all tags.
pub(super) fn tags() -> Value {
    TAGS.iter().map(|(name, description)| json!({"name": name, "description": description})).collect()
}

/// The option `tag` of a method.
pub(super) fn tag(method: &MethodDescriptor) -> &'static str {
    let option = method.parent_pool().get_extension_by_name("gongji.v1.tag").expect("an option");
    let found = TAGS.iter().find(|(name, _)| method.options().get_extension(&option).as_str() == Some(name));
    found.unwrap_or_else(|| panic!("the rpc {} needs a known option (tag)", method.name())).0
}

/// The headers that the node reads for an operation. Each is for some clients only, so none is required.
pub(super) fn headers(id: &str, method: &MethodDescriptor, limits: &FieldLimits) -> Vec<Value> {
    let is_personal = Access::of(&format!("/gongji.v1.Query/{}", method.name())).is_personal;
    let mut headers = Vec::new();
    let mut add = |name: &str, mut schema: Value, description: &str| {
        schema["type"] = "string".into();
        headers.push(json!({"name": name, "in": "header", "required": false, "description": description, "schema": schema}));
    };
    if matches!(id, "Submit" | "Forecast") {
        add(
            "Idempotency-Key",
            limits.of_parameter("request_id").into(),
            "The request id, if the body has none.",
        );
    }
    if matches!(id, "Submit" | "SubmitBatch") {
        let login = json!({"pattern": "^[A-Za-z0-9._-]{1,32}$"});
        add(proto::STAFF, login.clone(), "For agencies: the login of the clerk for whom the program sends.");
        add(proto::APPROVER, login, "For agencies and their staff: the login of the clerk who has approved.");
    }
    if matches!(id, "Submit" | "SubmitBatch" | "Forecast" | "CheckDonors") || is_personal {
        let description = "For a program that computes the ids of persons: the fingerprint of its key. Another key than the ledger's is refused.";
        add(proto::KEY_FINGERPRINT, json!({"pattern": "^[0-9a-f]{8}$"}), description);
    }
    let person = match id {
        "Feed" | "ListEvents" => {
            Some("For the app: the person whose events it wants. Without it, it gets those of all persons.")
        }
        "Watch" | "Prove" | "GetActivity" => Some("For the app: the person for whom it asks."),
        _ if is_personal => Some("Required of the app: the person for whom it asks."),
        _ => None,
    };
    if let Some(description) = person {
        add(proto::PERSON, limits.of_parameter("person").into(), description);
    }
    if id == "Watch" {
        let party = json!({"pattern": format!("^{}$", proto::BY_PARTY)});
        add(proto::FILTER, party, "`party` adds the decisions of other callers that concern the client.");
    }
    if matches!(id, "Watch" | "Feed") {
        let pattern = if id == "Feed" { "^[0-9]{1,18}(-[0-9]{1,9}-[0-9]{1,9})?$" } else { "^[0-9]{1,18}$" };
        add(
            "Last-Event-ID",
            json!({"pattern": pattern}),
            "The last id that the client has received. It replaces `from_index`.",
        );
    }
    add(
        proto::ON_BEHALF_OF,
        json!({}),
        "For a desk: the clerk or reader whose rights apply, such as `staff/320500/li.na`.",
    );
    headers
}
