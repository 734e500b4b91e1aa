//! The versions of the ledger's settings. A transaction replaces a setting as a whole, so its sender must see
//! what it replaces.
//!
//! A version has the fields of the transaction that would set it, as JSON.

use axum::http::StatusCode;
use client::{Client, Error};
use proto::v1 as pb;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::SystemTime;
use wire::json::JsonCodec;

/// The fields that name a setting. The versions that the ledger returns may lack them.
pub(crate) const SETTING_KEY_FIELDS: [&str; 4] = ["province", "area", "premium", "year"];

/// One setting, such as the terms of one area.
#[derive(Clone, Debug)]
pub struct Setting {
    transaction_type: String,
    /// The query that returns it, and the place of its versions in the answer.
    path: String,
    pointer: &'static str,
}

/// What a transaction does to a setting.
#[derive(Debug, Serialize)]
pub struct Replacement {
    /// The version that would be in force on its date.
    pub before: Value,
    /// The version that it sets.
    pub after: Value,
    /// The versions for later dates, which stay as they are.
    pub later: Vec<Value>,
}

impl Setting {
    /// The setting that a transaction with these fields replaces, if any.
    pub fn of(transaction_type: &str, fields: &Value) -> Option<Setting> {
        let [province, area, premium, year] = SETTING_KEY_FIELDS.map(|name| {
            fields[name].to_string().replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "")
        });
        let (path, pointer) = match transaction_type {
            "set_policy" => ("policy".into(), "/versions"),
            "set_province_terms" => (format!("provinces/{province}"), "/province/terms_versions"),
            "set_account_keeping" => (format!("provinces/{province}"), "/province/keeping_versions"),
            "set_area_terms" => (format!("areas/{area}"), "/area/terms_versions"),
            "set_area_open" => (format!("areas/{area}"), "/area/openings"),
            "set_tariff" => (format!("areas/{area}/tariffs/{premium}/{year}"), "/versions"),
            "set_calendar" => (format!("calendars/{year}"), "/calendar"),
            _ => return None,
        };
        Some(Setting { transaction_type: transaction_type.into(), path: format!("/v1/{path}"), pointer })
    }

    pub(crate) fn id(&self) -> String {
        format!("{} {}", self.transaction_type, self.path)
    }

    /// All versions by date. The first one has no date, and counts before any was set.
    ///
    /// # Errors
    /// The nodes do not answer, or refuse the reader.
    pub async fn read(&self, client: &Client) -> Result<Vec<Value>, Error> {
        let response = client.get_json(&self.path).await?;
        let unreadable = || Error::NoAnswer { cause: format!("{}: {}", self.path, response.status()).into() };
        let answer = match response.status() {
            StatusCode::OK => serde_json::from_slice(response.body()).map_err(|_| unreadable())?,
            StatusCode::NOT_FOUND => Value::Null,
            _ => return Err(unreadable()),
        };
        let set = match answer.pointer(self.pointer) {
            Some(Value::Array(versions)) => &versions[..],
            single => single.map(std::slice::from_ref).unwrap_or_default(),
        };
        // Fail at a field that this program does not know, because replacing the version would drop it.
        [json!({})].iter().chain(set).map(|version| self.complete(version).ok_or_else(unreadable)).collect()
    }

    /// Compares a transaction's fields with the versions. None if they are malformed.
    pub fn replacement(&self, fields: &Value, versions: &[Value]) -> Option<Replacement> {
        let after = self.complete(fields)?;
        let (earlier, later) =
            versions.split_at(versions.partition_point(|version| start(version) <= start(&after)));
        Some(Replacement { before: earlier.last()?.clone(), later: later.to_vec(), after })
    }

    /// The later versions that must be set again, so that none of them reverts a value that the replacement
    /// changes. A version that has changed that value itself keeps its own.
    pub(crate) fn later_versions_to_update(&self, replacement: &Replacement) -> Vec<Value> {
        // These settings have a single value, so a later version inherits nothing.
        if ["set_tariff", "set_area_open"].contains(&self.transaction_type.as_str()) {
            return Vec::new();
        }
        let mut old = with_keys(&replacement.before, &replacement.after);
        let mut new = replacement.after.clone();
        let mut changed = Vec::new();
        for version in by_date(&replacement.later).into_values() {
            let version = with_keys(version, &replacement.after);
            new = merge(&old, &new, &version);
            if new != version {
                changed.push(new.clone());
            }
            old = version;
        }
        changed
    }

    /// Adds the values that absent fields stand for.
    pub(crate) fn complete(&self, fields: &Value) -> Option<Value> {
        let mut whole = match self.transaction_type.as_str() {
            "set_policy" => json!({"policy": {"raise_max": "0.00"}}),
            "set_province_terms" => json!({"terms": {}}),
            "set_account_keeping" => json!({"application_seconds": 600}),
            "set_area_terms" => {
                json!({"terms": {"floor": "0.00", "pays_here": true, "pays_elsewhere": true, "pays_premiums": true}})
            }
            _ => json!({}),
        };
        overlay(&mut whole, fields);
        let codec = JsonCodec::of("Transaction");
        let message: pb::Transaction =
            codec.read(&json!({&self.transaction_type: whole}).to_string()).ok()?;
        Some(codec.write(&message)[&self.transaction_type].take())
    }
}

/// True if `present` has a version that is in neither `seen` nor `own`, so somebody else has set it.
pub(crate) fn has_foreign_version(present: &[Value], seen: &[Value], own: &[Value]) -> bool {
    let [seen, own] = [seen, own].map(by_date);
    by_date(present).into_iter().any(|(date, version)| {
        let mut known = seen.get(&date).into_iter().chain(own.get(&date));
        !known.any(|other| with_keys(version, other) == **other)
    })
}

/// The versions that count: the last one of each date.
fn by_date(versions: &[Value]) -> BTreeMap<Option<SystemTime>, &Value> {
    versions.iter().map(|version| (start(version), version)).collect()
}

/// A version with the keys of another.
fn with_keys(version: &Value, other: &Value) -> Value {
    let mut version = version.clone();
    for key in SETTING_KEY_FIELDS.into_iter().filter(|key| other.get(key).is_some()) {
        version[key] = other[key].clone();
    }
    version
}

/// A three-way merge: updates `later` after its predecessor has changed from `old` to `new`. Only the values
/// that it had inherited change.
fn merge(old: &Value, new: &Value, later: &Value) -> Value {
    let Some(fields) = later.as_object() else { return if later == old { new } else { later }.clone() };
    let names = fields.keys().chain(new.as_object().into_iter().flat_map(|fields| fields.keys()));
    let merged = names.map(|name| (name.clone(), merge(&old[name], &new[name], &later[name])));
    merged.filter(|(name, value)| !value.is_null() || later.get(name) == Some(value)).collect()
}

fn overlay(base: &mut Value, top: &Value) {
    match top.as_object().filter(|_| base.is_object()) {
        Some(fields) => fields.iter().for_each(|(name, value)| overlay(&mut base[name], value)),
        None => *base = top.clone(),
    }
}

/// The time from which a version is in force. A calendar has none.
pub fn start(version: &Value) -> Option<SystemTime> {
    time_in(version, "effective").or_else(|| time_in(version, "from"))
}

/// The time in a field of a version.
pub fn time_in(version: &Value, field: &str) -> Option<SystemTime> {
    version[field].as_str()?.parse::<prost_types::Timestamp>().ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_lasts_until_a_version_that_has_changed_the_same_value() {
        let setting = Setting::of("set_province_terms", &json!({"province": "32"})).expect("a setting");
        let version = |month: u8, terms: Value| {
            let fields = json!({"effective": format!("2099-0{month}-01T00:00:00Z"), "terms": terms});
            setting.complete(&fields).expect("a version")
        };
        let versions = [
            version(1, json!({"raise_max": "100.00"})),
            version(3, json!({"raise_max": "100.00", "direct_aid": true})),
            version(4, json!({"raise_max": "100.00", "direct_aid": true, "raises_per_day": 9})),
            version(5, json!({"raise_max": "500.00", "direct_aid": true, "raises_per_day": 9})),
        ];
        let mut february = version(2, json!({"raises_per_day": 3}));
        february["province"] = "32".into();
        let carried =
            setting.later_versions_to_update(&setting.replacement(&february, &versions).expect("fields"));
        let expected = [
            version(3, json!({"direct_aid": true, "raises_per_day": 3})),
            version(4, json!({"direct_aid": true, "raises_per_day": 9})),
        ];
        assert_eq!(carried, expected.each_ref().map(|version| with_keys(version, &february)));

        let present = [&versions[..], &expected[..1]].concat();
        assert!(
            !has_foreign_version(&present, &versions, &carried)
                && has_foreign_version(&present, &versions, &[])
        );
    }
}
