//! Generates the node's table of who may call each method, from the options `callers` and `personal`.

use super::concat_map;
use heck::ToUpperCamelCase;
use prost_reflect::{DescriptorPool, MethodDescriptor, Value};

/// An option that has no default.
fn required_option(method: &MethodDescriptor, name: &str) -> Value {
    let option = method.parent_pool().get_extension_by_name(&format!("gongji.v1.{name}")).expect("an option");
    assert!(method.options().has_extension(&option), "the rpc {} needs the option ({name})", method.name());
    method.options().get_extension(&option).into_owned()
}

fn row(method: MethodDescriptor) -> String {
    let service = method.parent_service();
    let callers = required_option(&method, "callers");
    let roles = callers.as_str().unwrap_or_default().split(' ').map(|role| role.to_upper_camel_case());
    let is_personal = service.name() == "Query" && required_option(&method, "personal") == Value::Bool(true);
    format!(
        "\"/{}/{}\" => Access::{}(&[{}]),\n",
        service.full_name(),
        method.name(),
        if is_personal { "personal" } else { "general" },
        roles.collect::<Vec<_>>().join(", ")
    )
}

/// The table for all services but that between nodes.
pub fn table(api: &DescriptorPool) -> String {
    let services = api.services().filter(|service| service.name() != "Peer");
    let rows = concat_map(services, |service| concat_map(service.methods(), row));
    format!(
        "use super::Access;
        use super::Role::*;

        /// What the `rpc` with this path declares.
        pub(super) fn declared(path: &str) -> Option<Access> {{
            Some(match path {{ {rows} _ => return None }})
        }}"
    )
}

#[test]
#[should_panic(expected = "the rpc Vote needs the option (callers)")]
fn a_method_without_callers_is_refused() {
    let api =
        DescriptorPool::decode(&include_bytes!("../../rust/generated/descriptors.bin")[..]).expect("the API");
    let peer = api.get_service_by_name("gongji.v1.Peer").expect("a service");
    row(peer.methods().find(|method| method.name() == "Vote").expect("a method"));
}
