//! Calls a node, and reads its answers as JSON.

use super::tables::table;
use crate::cli_error::CliError;
use crate::connect::{Connection, status_error};
use node::wire::json::JsonCodec;
use prost::{Message, Name};
use proto::v1;
use proto::v1::query_client::QueryClient;
use serde_json::{Value, json};
use tonic::transport::Channel;
use tonic::{Response, Status};

pub(super) const PAGE_ROWS: u32 = 1_000;

/// The result of a query, in both formats.
pub(super) struct QueryResult {
    /// The response as JSON.
    pub response: Value,
    /// The response as text for people.
    pub text: String,
}

/// All pages of a list.
pub(super) struct Listing {
    /// The header of the first page.
    pub header: Value,
    pub records: Vec<Value>,
}

impl Listing {
    /// The result that has the records in the field `name`.
    pub(super) fn with_text(self, name: &str, text: String) -> QueryResult {
        QueryResult { response: json!({"header": self.header, name: self.records}), text }
    }

    /// The result whose text is a table with these fields.
    pub(super) fn with_table(self, name: &str, fields: &[&str]) -> QueryResult {
        let text = table(&self.records, fields);
        self.with_text(name, text)
    }
}

pub(super) struct QueryRunner {
    pub client: QueryClient<Channel>,
    pub node: Connection,
    pub consistency: Option<v1::Consistency>,
}

impl QueryRunner {
    /// Returns an answer as JSON.
    pub(super) fn read<A: Message + Name>(
        &self,
        answer: Result<Response<A>, Status>,
    ) -> Result<Value, CliError> {
        let answer = answer.map_err(|status| status_error(&status, &self.node.address, "query"))?;
        Ok(JsonCodec::of(A::NAME).write(answer.get_ref()))
    }
}

/// Makes one call, and returns its response as JSON.
macro_rules! ask {
    ($runner:ident.$method:ident($request:expr)) => {{
        let response = $runner.client.$method($request).await;
        $runner.read(response)?
    }};
}

/// Reads all pages of a list whose records are in the field `$rows`. Returns a [`Listing`].
macro_rules! pages {
    ($runner:ident.$method:ident($request:expr) -> $rows:literal) => {{
        let mut request = $request;
        request.page_size = PAGE_ROWS;
        request.consistency = $runner.consistency;
        let mut listing = Listing { header: Value::Null, records: Vec::new() };
        loop {
            let mut page = ask!($runner.$method(request.clone()));
            if listing.header.is_null() {
                listing.header = page["header"].take();
            }
            listing.records.extend_from_slice(rows(&page[$rows]));
            request.page_token = page["next_page_token"].as_str().unwrap_or_default().to_owned();
            if request.page_token.is_empty() {
                break listing;
            }
        }
    }};
}

pub(super) use {ask, pages};

/// A number of 64 bits, which JSON has as a string.
pub(super) fn u64_field(header: &Value, field: &str) -> u64 {
    header[field].as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}
