//! Keeps the platform's redirects at the gateway. A hospital that followed one to the platform would bypass
//! the ledger.

/// Where a `Location` leads.
#[derive(Debug, PartialEq, Eq)]
pub enum Target {
    /// To the gateway, with this `Location`.
    Gateway(String),
    Elsewhere,
}

struct Address<'a> {
    /// Empty if the address begins with `//`.
    scheme: &'a str,
    authority: &'a str,
    /// The path, with all that follows it.
    path: &'a str,
}

impl Address<'_> {
    fn parse(text: &str) -> Option<Address<'_>> {
        let (scheme, rest) = text.split_once("//").filter(|(scheme, _)| !scheme.contains(['/', '?', '#']))?;
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        Some(Address { scheme, authority, path })
    }

    fn is_at(&self, scheme: &str, authority: &str) -> bool {
        let default_port = if scheme.eq_ignore_ascii_case("https:") { ":443" } else { ":80" };
        let [own, other] = [self.authority, authority].map(|name| name.trim_end_matches(default_port));
        (self.scheme.is_empty() || self.scheme.eq_ignore_ascii_case(scheme))
            && own.eq_ignore_ascii_case(other)
    }
}

/// Finds the target of a `Location`. `upstream` is the platform's address, and `host` the one that the
/// hospital has called.
pub fn target(location: &str, upstream: &str, host: Option<&str>) -> Target {
    let Some(upstream) = Address::parse(upstream) else { return Target::Elsewhere };
    let at_gateway = match Address::parse(location) {
        None if location.starts_with('/') => {
            path_at_gateway(location, upstream.path).or(Some(location.to_owned()))
        }
        None => Some(location.to_owned()),
        Some(address) if address.is_at(upstream.scheme, upstream.authority) => {
            path_at_gateway(address.path, upstream.path)
        }
        Some(address) => host.filter(|host| address.is_at(address.scheme, host)).map(|_| location.to_owned()),
    };
    at_gateway.map_or(Target::Elsewhere, Target::Gateway)
}

/// The path at the gateway for a path at the platform, if the gateway can reach that.
fn path_at_gateway(path: &str, base: &str) -> Option<String> {
    let rest = path.strip_prefix(base).filter(|rest| rest.is_empty() || rest.starts_with(['/', '?', '#']))?;
    // Two slashes would name another host.
    Some(format!("/{}", rest.trim_start_matches('/')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_the_platform_and_of_the_gateway_lead_to_the_gateway() {
        for (upstream, location, expected) in [
            ("http://p:8080", "http://p:8080/v2?a=//b", Some("/v2?a=//b")),
            ("http://p:80", "HTTP://P?a", Some("/?a")),
            ("https://p", "//p:443//other/v2", Some("/other/v2")),
            ("http://p/fsi", "http://p/fsi/v2", Some("/v2")),
            ("http://p/fsi", "/fsi/v2", Some("/v2")),
            ("http://p", "v2?next=http://other", Some("v2?next=http://other")),
            ("http://p", "https://gateway/v2", Some("https://gateway/v2")),
            ("http://p/fsi", "http://p/fsi2", None),
            ("http://p", "https://p/v2", None),
            ("http://p", "http://p:8080/v2", None),
            ("http://p", "//p.example/v2", None),
        ] {
            let expected = expected.map_or(Target::Elsewhere, |path| Target::Gateway(path.into()));
            assert_eq!(target(location, upstream, Some("gateway")), expected, "{location} from {upstream}");
        }
    }
}
