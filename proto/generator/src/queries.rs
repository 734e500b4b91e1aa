//! Generates the code for each query: the SDK's methods, the commands, and the node's service.

use super::concat_map;
use heck::ToSnakeCase;
use prost_reflect::{DescriptorPool, Kind, MethodDescriptor};

/// A query that takes an id, and returns a record or a list of them.
struct Lookup {
    method: MethodDescriptor,
    /// The method's name in Rust.
    call: String,
    question: String,
    /// The field with the id.
    id: String,
    /// The field of the answer with the records, and their type.
    part: String,
    record: String,
}

impl Lookup {
    /// Describes a query. Its id is the request's first string field, and its record is the response's first
    /// field other than `header`.
    fn of(method: MethodDescriptor) -> Lookup {
        let input = method.input();
        let output = method.output();
        let call = method.name().to_snake_case();
        let id = input.fields().find(|field| field.kind() == Kind::String);
        let part = output.fields().find(|field| field.name() != "header");
        let id = id.unwrap_or_else(|| panic!("the request of {call} has no id"));
        let part = part.unwrap_or_else(|| panic!("the response of {call} has only a header"));
        let Kind::Message(record) = part.kind() else { panic!("the response of {call} has no record") };
        Lookup {
            method,
            call,
            question: input.name().to_owned(),
            id: id.name().to_owned(),
            part: part.name().to_owned(),
            record: record.name().to_owned(),
        }
    }

    /// The comment of the method, on one line.
    fn comment(&self) -> String {
        let file = self.method.parent_service().parent_file();
        let info = file.file_descriptor_proto().source_code_info.as_ref();
        let location =
            info.and_then(|info| info.location.iter().find(|location| location.path == self.method.path()));
        let text = location.and_then(|location| location.leading_comments.as_deref()).unwrap_or_default();
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// The description of the record. The command line looks it up in its Chinese catalogue.
    fn help(&self) -> String {
        method_option(&self.method, "help").unwrap_or_else(|| self.comment().trim_end_matches('.').into())
    }

    /// The description of the id.
    fn argument(&self) -> String {
        method_option(&self.method, "argument").unwrap_or_default()
    }
}

fn method_option(method: &MethodDescriptor, name: &str) -> Option<String> {
    let option = method.parent_pool().get_extension_by_name(&format!("gongji.v1.{name}")).expect("an option");
    method.options().get_extension(&option).as_str().filter(|text| !text.is_empty()).map(String::from)
}

fn methods(api: &DescriptorPool) -> Vec<MethodDescriptor> {
    api.get_service_by_name("gongji.v1.Query").expect("the service Query").methods().collect()
}

/// The queries that find one record by its id.
fn record_lookups(api: &DescriptorPool) -> impl Iterator<Item = Lookup> {
    methods(api).into_iter().filter(|method| method_option(method, "argument").is_some()).map(Lookup::of)
}

/// The queries for lists that come in pages.
fn list_lookups(api: &DescriptorPool) -> impl Iterator<Item = Lookup> {
    let is_list = |method: &MethodDescriptor| {
        let part = method.output().fields().find(|field| field.name() != "header");
        let has_records = part.is_some_and(|part| part.kind().as_message().is_some());
        has_records && method.input().get_field_by_name("page_token").is_some()
    };
    methods(api).into_iter().filter(is_list).map(Lookup::of)
}

/// The SDK's method for each record.
pub fn generate_sdk_record_methods(api: &DescriptorPool) -> String {
    let methods = concat_map(record_lookups(api), |lookup| {
        let help = lookup.help();
        let argument = lookup.argument();
        let Lookup { call, question, id, part, record, .. } = lookup;
        format!(
            "
            /// {help}.
            ///
            /// * `{id}`: {argument}
            pub async fn {}(&self, {id}: impl Into<String>) -> Result<Read<pb::{record}>, Error> {{
                let question = pb::{question} {{ {id}: {id}.into(), consistency: self.consistency.into() }};
                ask!(self.{call}(question) -> {part}).found({part:?})
            }}\n",
            record.to_snake_case()
        )
    });
    format!("use super::*;\n\nimpl Client {{ {methods} }}")
}

/// The SDK's method for each list, and the reading of its pages.
pub fn generate_sdk_list_methods(api: &DescriptorPool) -> String {
    let methods = concat_map(list_lookups(api), |lookup| {
        let Lookup { method, call, question, id, .. } = &lookup;
        let input = method.input();
        let enum_fields =
            || input.fields().filter_map(|field| Some((field.kind().as_enum()?.clone(), field)));
        let parameters =
            concat_map(enum_fields(), |(kind, field)| format!("{}: pb::{},", field.name(), kind.name()));
        let arguments = concat_map(enum_fields(), |(_, field)| format!("{0}: {0}.into(),", field.name()));
        format!(
            "
            /// {}
            pub fn {}(&self, {id}: impl Into<String>, {parameters}) -> Pages<pb::{question}> {{
                let question = pb::{question} {{
                    {id}: {id}.into(), {arguments} consistency: self.consistency.into(), ..Default::default()
                }};
                Pages {{ client: self.clone(), question, ended: false }}
            }}\n",
            lookup.comment(),
            call.trim_start_matches("list_"),
        )
    });
    let pages = concat_map(list_lookups(api), |Lookup { call, question, part, record, .. }| {
        format!(
            "
            impl PagedQuestion for pb::{question} {{
                type Row = pb::{record};

                fn size(&mut self, rows: u32) {{ self.page_size = rows; }}

                fn turn(&mut self, token: String) {{ self.page_token = token; }}

                async fn ask(self, client: &Client, channel: Channel, limit: Duration)
                    -> Result<Page<Self::Row>, tonic::Status> {{
                    let answer = querying(channel).{call}(client.request(self, limit)).await?.into_inner();
                    Ok((answer.header, answer.{part}, answer.next_page_token))
                }}
            }}\n"
        )
    });
    format!("use super::*;\n\nimpl Client {{ {methods} }}\n{pages}")
}

/// The command of `gongji query` for each record.
pub fn generate_cli_commands(api: &DescriptorPool) -> String {
    let command = |lookup: &Lookup| lookup.method.name().trim_start_matches("Get").to_owned();
    let variants = concat_map(record_lookups(api), |lookup| {
        let help = lookup.help();
        let argument = lookup.argument();
        let id = &lookup.id;
        format!(
            "#[command(about = {help:?})]\n{} {{\n#[arg(help = {argument:?})]\n{id}: String }},\n",
            command(&lookup)
        )
    });
    let asks = concat_map(record_lookups(api), |lookup| {
        let Lookup { call, question, id, part, .. } = &lookup;
        format!(
            "Record::{} {{ {id} }} => {{
                let answer = runner.client.{call}(v1::{question} {{ {id}, consistency }}).await;
                Ok((runner.read(answer)?, {part:?}))
            }}\n",
            command(&lookup)
        )
    });
    format!(
        "use super::{{CliError, QueryRunner, Value, v1}};

        /// The records that are found by their id. The API has their names and texts.
        #[derive(Debug, clap::Subcommand)]
        pub(super) enum Record {{ {variants} }}

        impl Record {{
            /// Returns the answer, and the name of the record in it.
            pub(super) async fn ask(self, runner: &mut QueryRunner) -> Result<(Value, &'static str), CliError> {{
                let consistency = runner.consistency;
                match self {{ {asks} }}
            }}
        }}"
    )
}

/// The node's service, which answers each query with the method of `QueryCall` that has the same name.
pub fn service(api: &DescriptorPool) -> String {
    let methods = concat_map(methods(api), |method| {
        let call = method.name().to_snake_case();
        let input = method.input();
        let output = method.output();
        let question = input.name();
        let answer = format!("pb::{}", output.name());
        let answer = if method.is_server_streaming() { format!("BoxStream<{answer}>") } else { answer };
        format!(
            "
            async fn {call}(&self, asked: Request<pb::{question}>) -> Answered<Response<{answer}>> {{
                let query = OpenQuery::new(&self.shared, Viewer::of(&asked)?);
                query.answer(asked, |call, request| async move {{ call.{call}(request).await }}).await
            }}\n"
        )
    });
    format!(
        "use super::{{Answered, OpenQuery, QueryService, Viewer, pb}};
        use tonic::codegen::BoxStream;
        use tonic::{{Request, Response}};

        #[tonic::async_trait]
        impl pb::query_server::Query for QueryService {{ {methods} }}"
    )
}
