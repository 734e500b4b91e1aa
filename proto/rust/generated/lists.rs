// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

&[
ListMessage { name: "Autopilot", is_request: false, fields: &[
Field { number: 1, name: "may_vote", is_list: true, inner: None },
] },
ListMessage { name: "SetAutopilotRequest", is_request: true, fields: &[
Field { number: 1, name: "autopilot", is_list: false, inner: Some(0) },
] },
ListMessage { name: "InitRequest", is_request: true, fields: &[
Field { number: 3, name: "voters", is_list: true, inner: None },
] },
ListMessage { name: "SubmitStreamRequest", is_request: true, fields: &[
Field { number: 2, name: "transactions", is_list: true, inner: Some(6) },
Field { number: 3, name: "seal", is_list: false, inner: Some(4) },
] },
ListMessage { name: "Seal", is_request: false, fields: &[
Field { number: 2, name: "certificates", is_list: true, inner: None },
] },
ListMessage { name: "SetPersonKeys", is_request: false, fields: &[
Field { number: 1, name: "fingerprints", is_list: true, inner: None },
] },
ListMessage { name: "Transaction", is_request: false, fields: &[
Field { number: 24, name: "set_priority", is_list: false, inner: Some(9) },
Field { number: 52, name: "set_calendar", is_list: false, inner: Some(8) },
Field { number: 93, name: "set_restrictions", is_list: false, inner: Some(7) },
Field { number: 96, name: "set_person_keys", is_list: false, inner: Some(5) },
] },
ListMessage { name: "SetRestrictions", is_request: false, fields: &[
Field { number: 2, name: "removed_nodes", is_list: true, inner: None },
] },
ListMessage { name: "SetCalendar", is_request: false, fields: &[
Field { number: 2, name: "holidays", is_list: true, inner: None },
Field { number: 3, name: "workdays", is_list: true, inner: None },
] },
ListMessage { name: "SetPriority", is_request: false, fields: &[
Field { number: 2, name: "order", is_list: true, inner: None },
] },
ListMessage { name: "SubmitBatchRequest", is_request: true, fields: &[
Field { number: 1, name: "transactions", is_list: true, inner: Some(6) },
Field { number: 2, name: "seal", is_list: false, inner: Some(4) },
] },
ListMessage { name: "SubmitRequest", is_request: true, fields: &[
Field { number: 1, name: "transaction", is_list: false, inner: Some(6) },
Field { number: 2, name: "seal", is_list: false, inner: Some(4) },
] },
ListMessage { name: "FindEnrolledRequest", is_request: true, fields: &[
Field { number: 1, name: "persons", is_list: true, inner: None },
] },
ListMessage { name: "ForecastRequest", is_request: true, fields: &[
Field { number: 1, name: "transaction", is_list: false, inner: Some(6) },
] },
]
