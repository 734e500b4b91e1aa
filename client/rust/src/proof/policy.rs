//! The witnesses whose signatures count, and how many of them are needed.
//!
//! The file has C2SP's format `tlog-policy`. `gongji witnesses` writes it with a group for each province:
//!
//! ```text
//! witness 11000001 gongji/01a2018f-…/11000001+8d66cf3f+BG…
//! witness 32000001 gongji/01a2018f-…/32000001+1c06cf3f+BL…
//! group 11 any 11000001
//! group 32 any 32000001
//! group provinces 2 11 32
//! quorum provinces
//! ```

use super::head::{SignedHead, Unreadable, WitnessKey};
use super::{ProofRefused, normalize_whitespace};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write;
use std::str::FromStr;

/// A node's id is its province's two digits, followed by six more.
const NODE_IDS_PER_PROVINCE: u64 = 1_000_000;

/// The witnesses whose signatures count, and how many of them are needed.
#[derive(Clone, Debug)]
pub struct WitnessPolicy {
    witnesses: Vec<Witness>,
    /// The groups in the order of the file. Each has only members that stand before it.
    groups: Vec<Group>,
    /// The group that the line `quorum` names. All others only count through it.
    quorum: Group,
}

#[derive(Clone, Debug)]
struct Witness {
    name: String,
    key: WitnessKey,
}

#[derive(Clone, Debug)]
struct Group {
    name: String,
    needed: usize,
    members: Vec<String>,
}

/// The signatures that count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The members of the quorum that have signed. With the file of `gongji witnesses`, these are
    /// provinces by their two digits.
    pub signed: Vec<String>,
    /// The number of members that must sign.
    pub needed: usize,
    /// The number of all members.
    pub members: usize,
    /// The time of the latest signature, in seconds since 1970, by the signer's clock.
    pub time: u64,
}

impl Quorum {
    /// True if enough members have signed.
    pub fn is_reached(&self) -> bool {
        self.signed.len() >= self.needed
    }
}

impl WitnessPolicy {
    /// Writes the policy for the nodes of a ledger: more than half of the provinces must sign, each with
    /// any of its nodes.
    pub fn of_nodes(keys: &[WitnessKey]) -> String {
        let mut provinces: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        let mut text = String::new();
        for (node, key) in keys.iter().filter_map(|key| Some((key.node()?, key))) {
            provinces.entry(node / NODE_IDS_PER_PROVINCE).or_default().push(node);
            writeln!(text, "witness {node} {key}").expect("writing to a String cannot fail");
        }
        let mut members = String::new();
        for (province, nodes) in &provinces {
            let nodes: String = nodes.iter().map(|node| format!(" {node}")).collect();
            writeln!(text, "group {province} any{nodes}").expect("writing to a String cannot fail");
            members += &format!(" {province}");
        }
        let needed = provinces.len() / 2 + 1;
        text + &format!("group provinces {needed}{members}\nquorum provinces\n")
    }

    /// Returns the witnesses that have signed a head.
    ///
    /// # Errors
    /// There are too few, or the signature of a known witness is wrong.
    pub fn require(&self, signed: &SignedHead) -> Result<Quorum, ProofRefused> {
        let quorum = self.tally_signatures(signed)?;
        if quorum.is_reached() { Ok(quorum) } else { Err(ProofRefused::TooFewWitnesses(quorum)) }
    }

    /// Verifies the signatures, and finds the members of the quorum that they satisfy.
    fn tally_signatures(&self, signed: &SignedHead) -> Result<Quorum, Unreadable> {
        let mut satisfied = BTreeSet::new();
        let mut latest_time = 0;
        for Witness { name, key } in &self.witnesses {
            for signature in &signed.signatures {
                if let Some(time) = key.check(&signed.head, signature)? {
                    satisfied.insert(name.as_str());
                    latest_time = latest_time.max(time);
                }
            }
        }
        let signed_by = |group: &Group, satisfied: &BTreeSet<&str>| {
            let signed = group.members.iter().filter(|member| satisfied.contains(member.as_str()));
            signed.cloned().collect::<Vec<_>>()
        };
        for group in &self.groups {
            if signed_by(group, &satisfied).len() >= group.needed {
                satisfied.insert(&group.name);
            }
        }
        let Group { needed, members, .. } = &self.quorum;
        Ok(Quorum {
            signed: signed_by(&self.quorum, &satisfied),
            needed: *needed,
            members: members.len(),
            time: latest_time,
        })
    }
}

/// Whether a declared witness or group is a member of a group yet. It may be in one at most.
enum Membership {
    Ungrouped,
    Grouped,
}

impl FromStr for WitnessPolicy {
    type Err = Unreadable;

    fn from_str(text: &str) -> Result<WitnessPolicy, Unreadable> {
        let mut witnesses = Vec::<Witness>::new();
        let mut groups = Vec::new();
        let mut quorum = None;
        let mut declared: HashMap<String, Membership> = HashMap::new();
        let text = normalize_whitespace(text);
        for line in text.lines() {
            let words: Vec<&str> = line.split([' ', '\t']).filter(|word| !word.is_empty()).collect();
            match words[..] {
                [] => {}
                [first, ..] if first.starts_with('#') => {}
                ["witness", name, key] | ["witness", name, key, _] => {
                    let key: WitnessKey = key.parse()?;
                    if witnesses.iter().any(|known| known.key.public() == key.public()) {
                        return Err(Unreadable("two witnesses have the same key"));
                    }
                    declare(&mut declared, name)?;
                    witnesses.push(Witness { name: name.to_owned(), key });
                }
                ["group", name, needed, ref members @ ..] => {
                    for member in members {
                        match declared.get_mut(*member) {
                            Some(membership @ Membership::Ungrouped) => *membership = Membership::Grouped,
                            Some(Membership::Grouped) => {
                                return Err(Unreadable("a witness or group is in two groups"));
                            }
                            None => return Err(Unreadable("a group has an unknown member")),
                        }
                    }
                    let needed = match needed {
                        "any" => 1,
                        "all" => members.len(),
                        number => number.parse().unwrap_or(0),
                    };
                    if needed == 0 || needed > members.len() {
                        return Err(Unreadable("a group needs none of its members, or more than it has"));
                    }
                    declare(&mut declared, name)?;
                    let members = members.iter().map(|member| member.to_string()).collect();
                    groups.push(Group { name: name.to_owned(), needed, members });
                }
                ["quorum", "none"] => return Err(Unreadable("without a quorum, nothing is proved")),
                ["quorum", name] if quorum.is_none() && declared.contains_key(name) => {
                    quorum = Some(name.to_owned());
                }
                ["log", ..] => return Err(Unreadable("heads of gongji have no signature of a log")),
                _ => return Err(Unreadable("a line is not one of a witness policy")),
            }
        }
        let name = quorum.ok_or(Unreadable("it has no quorum"))?;
        let quorum = match groups.iter().position(|group: &Group| group.name == name) {
            Some(position) => groups.remove(position),
            None => Group { name: name.clone(), needed: 1, members: vec![name] },
        };
        Ok(WitnessPolicy { witnesses, groups, quorum })
    }
}

/// Declares the name of a witness or a group. The format reserves `none`.
fn declare(declared: &mut HashMap<String, Membership>, name: &str) -> Result<(), Unreadable> {
    if name == "none" || declared.insert(name.to_owned(), Membership::Ungrouped).is_some() {
        return Err(Unreadable("a name is used twice"));
    }
    Ok(())
}
