//! The tree and its proofs, with the vectors that other languages share.
//!
//! `UPDATE_GOLDENFILES=1 cargo test --workspace --lib proof` writes the vectors. They are a stored format: no
//! line that was released may change.

use super::tree::{TreeHash, consistency_path, continues, inclusion_path, leaf_hash, root, root_of_path};
use super::*;
use serde_json::{Value, json};
use std::path::Path;

const VECTORS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/vectors");
const ORIGIN: &str = "gongji/01a2018f-7c1e-7000-8000-000000000001";
const NODES: [u64; 5] = [11_000_001, 31_000_001, 32_000_001, 41_000_001, 44_000_001];

/// Reads a file of vectors. Writes it first, if that is wanted.
fn vector(name: &str, text: &str) -> String {
    let path = Path::new(VECTORS).join(name);
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, text).expect("the vectors are writable");
    }
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Compares a file with its expected content.
fn golden(name: &str, text: &str) {
    assert_eq!(vector(name, text), text, "{name}");
}

/// Compares a file with its expected JSON. The order of keys depends on the features of `serde_json`.
fn golden_json(name: &str, expected: &Value) {
    let text = serde_json::to_string_pretty(expected).expect("JSON") + "\n";
    let known: Value = serde_json::from_str(&vector(name, &text)).expect("JSON");
    assert_eq!(known, *expected, "{name}");
}

fn hexes(hashes: &[TreeHash]) -> Value {
    hashes.iter().map(hex::encode).collect()
}

/// The leaves of the test vectors of Certificate Transparency.
fn leaves() -> Vec<Vec<u8>> {
    let long = (0x60..0x70).collect();
    vec![
        vec![],
        vec![0],
        vec![0x10],
        vec![0x20, 0x21],
        vec![0x30, 0x31],
        (0x40..0x44).collect(),
        (0x50..0x58).collect(),
        long,
    ]
}

#[test]
fn the_tree_is_that_of_rfc_6962() {
    let leaves = leaves();
    let hashes: Vec<TreeHash> = leaves.iter().map(|leaf| leaf_hash(leaf)).collect();
    let root = |size: usize| root(&hashes[..], size as u64).expect("in memory");
    // These are published with Certificate Transparency.
    assert_eq!(hex::encode(root(1)), "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d");
    assert_eq!(hex::encode(root(8)), "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328");
    let mut inclusion = Vec::new();
    let mut consistency = Vec::new();
    for size in 1..=leaves.len() as u64 {
        for leaf in 0..size {
            let path = inclusion_path(&hashes[..], leaf, size).expect("in memory");
            inclusion.push(json!({ "leaf": leaf, "size": size, "path": hexes(&path) }));
        }
        for old in 1..=size {
            let path = consistency_path(&hashes[..], old, size).expect("in memory");
            consistency.push(json!({ "old": old, "size": size, "path": hexes(&path) }));
        }
    }
    let entry = EntryLeaf { index: 1311, time_ms: 1_790_994_120_000, decisions: 8, root: root(8) };
    let vectors = json!({
        "leaves": leaves.iter().map(hex::encode).collect::<Vec<_>>(),
        "roots": (0..=leaves.len()).map(|size| hex::encode(root(size))).collect::<Vec<_>>(),
        "inclusion": inclusion,
        "consistency": consistency,
        "entry": { "index": 1311, "time_ms": 1_790_994_120_000_u64, "decisions": 8, "root": hex::encode(root(8)), "hash": hex::encode(entry.hash()) },
        "empty_entry": { "index": 1312, "hash": hex::encode(EntryLeaf::empty(1312).hash()) },
    });
    golden_json("tree.json", &vectors);
}

#[test]
fn every_proof_of_a_small_tree_holds_and_no_other() {
    let leaves: Vec<TreeHash> = (0..40_u8).map(|leaf| leaf_hash(&[leaf])).collect();
    let tree = &leaves[..];
    let root = |size| root(tree, size).expect("in memory");
    for size in 0..=leaves.len() as u64 {
        for leaf in 0..size {
            let path = inclusion_path(tree, leaf, size).expect("in memory");
            let hash = leaves[leaf as usize];
            assert_eq!(root_of_path(hash, leaf, size, &path), Some(root(size)), "leaf {leaf} of {size}");
            for (other, size) in [(leaf + 1, size), (leaf ^ 1, size), (leaf, 2 * size), (size, size)] {
                assert_ne!(
                    root_of_path(hash, other, size, &path),
                    Some(root(size.min(40))),
                    "{other} of {size}"
                );
            }
            if let [shorter @ .., _] = &path[..] {
                assert_ne!(root_of_path(hash, leaf, size, shorter), Some(root(size)));
            }
        }
        for old in 0..=size {
            let path = consistency_path(tree, old, size).expect("in memory");
            assert!(continues((old, &root(old)), (size, &root(size)), &path), "{old} in {size}");
            assert!(
                !continues((old, &[7; 32]), (size, &root(size)), &path),
                "another history, {old} in {size}"
            );
            if 0 < old && old < size {
                assert!(!continues((old, &root(old)), (size, &[7; 32]), &path), "{old} in {size}");
                assert!(!continues((old, &root(old)), (size, &root(size)), &path[1..]), "{old} in {size}");
                assert!(!continues((size, &root(size)), (old, &root(old)), &path), "backwards");
            }
        }
    }
}

#[test]
fn the_text_that_a_sender_signs_is_the_same_in_all_languages() {
    let hospital = pb::Caller { who: Some(pb::caller::Who::Institution("H41010000001".into())) };
    let settle = pb::Settle {
        beneficiary: "0193f5a0-0000-7000-8000-000000000002".into(),
        institution: "H41010000001".into(),
        amount: "98.60".into(),
        ..Default::default()
    };
    let mut transactions = ["0193f5a0-0000-7000-8000-000000000011", "0193f5a0-0000-7000-8000-000000000012"]
        .map(|request_id| pb::Transaction {
            request_id: request_id.into(),
            caller: Some(hospital.clone()),
            call: Some(pb::transaction::Call::Settle(settle.clone())),
            ..Default::default()
        });
    let sent: Vec<String> =
        transactions.iter().map(|transaction| hex::encode(transaction.encode_to_vec())).collect();
    transactions.iter_mut().for_each(proto::defaults::fill);
    let signed: Vec<String> =
        transactions.iter().map(|transaction| hex::encode(transaction.encode_to_vec())).collect();
    let hashes = transactions.each_ref().map(transaction_hash);
    let vectors =
        json!({ "sent": sent, "with_defaults": signed, "text": sender_signature::signed_text(&hashes) });
    golden_json("seal.json", &vectors);
}

/// The secret key of a node in the vectors.
fn secret(node: u64) -> WitnessSecret {
    WitnessSecret::new(ORIGIN, node, &sha256(node.to_string().as_bytes()))
}

fn policy() -> String {
    WitnessPolicy::of_nodes(&NODES.map(|node| secret(node).key().clone()))
}

/// A decision with two neighbours, in a ledger of 1,400 entries that these nodes have signed.
fn sample(nodes: &[u64]) -> Proof {
    let decision = |place: u32| pb::Decision {
        result: Some(pb::Result {
            request_id: format!("0193f5a0-0000-7000-8000-00000000000{place}"),
            outcome: pb::Outcome::Done.into(),
            index: 1311,
            place,
            ..pb::Result::default()
        }),
        ..pb::Decision::default()
    };
    let decisions: Vec<TreeHash> = (0..3).map(|place| leaf_hash(&decision(place).encode_to_vec())).collect();
    let Ok(within) = root(&decisions[..], 3);
    let entry = EntryLeaf { index: 1311, time_ms: 1_790_994_120_000, decisions: 3, root: within };
    let mut entries: Vec<TreeHash> = (0..1_400).map(|index| EntryLeaf::empty(index).hash()).collect();
    entries[1311] = entry.hash();
    let Ok(root) = root(&entries[..], 1_400);
    let Ok(path) = inclusion_path(&entries[..], 1311, 1_400);
    let head = TreeHead { origin: ORIGIN.into(), size: 1_400, root };
    let signatures = nodes.iter().map(|node| secret(*node).sign(&head, 1_790_994_180)).collect();
    Proof::new(
        &entry,
        &decisions,
        (1, decision(1).encode_to_vec()),
        (1311, path),
        SignedHead { head, signatures },
    )
}

#[test]
fn a_proof_holds_with_the_witnesses_alone() {
    golden("witnesses", &policy());
    let text = sample(&NODES[..4]).to_string();
    golden("receipt.tlog-proof", &text);
    let witnesses: WitnessPolicy = policy().parse().expect("a policy");
    let proof: Proof = text.parse().expect("a proof");
    let proved = proof.verify(&witnesses).expect("it holds");
    assert_eq!((proved.index, proved.decision.result.expect("a result").place), (1311, 1));
    assert_eq!(proved.quorum.signed, ["11", "31", "32", "41"]);
    assert_eq!((proved.quorum.needed, proved.quorum.members, proved.quorum.time), (3, 5, 1_790_994_180));
    let refused = sample(&NODES[..2]).verify(&witnesses).expect_err("two of five");
    assert_eq!(refused.to_string(), "2 of 5 witnesses have signed, and 3 must");
    // The same node does not count twice.
    let refused = sample(&[NODES[0]; 3]).verify(&witnesses).expect_err("one of five");
    assert_eq!(refused.to_string(), "1 of 5 witnesses have signed, and 3 must");
}

#[test]
fn a_proof_holds_however_it_was_wrapped() {
    let proof = sample(&NODES);
    let head = head(1_000, 1_400, None);
    let wrap: [fn(&str) -> String; 6] = [
        |text| text.replace('\n', "\r\n"),
        |text| text.replace('\n', "\r"),
        |text| text.replace('\n', " \t\n"),
        |text| format!("\u{feff}{text}"),
        |text| format!("\n{text}\r\n\r\n"),
        |text| text.trim_end().to_owned(),
    ];
    for wrap in wrap {
        let text = wrap(&proof.to_string());
        assert_eq!(text.parse::<Proof>().as_ref(), Ok(&proof), "{text:?}");
        assert_eq!(wrap(&head.to_string()).parse::<Continuation>().as_ref(), Ok(&head));
        let witnesses: WitnessPolicy = wrap(&policy()).parse().expect("a policy");
        assert!(proof.verify(&witnesses).is_ok());
    }
    // A line that was broken in two is not the same text.
    assert!(proof.to_string().replace("extra ", "extra \n").parse::<Proof>().is_err());
}

#[test]
fn every_flipped_bit_of_a_proof_is_refused() {
    let witnesses: WitnessPolicy = policy().parse().expect("a policy");
    let text = sample(&NODES).to_string();
    for bit in 0..text.len() * 8 {
        let mut bytes = text.clone().into_bytes();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let proof = String::from_utf8(bytes).ok().and_then(|text| text.parse::<Proof>().ok());
        assert!(proof.is_none_or(|proof| proof.verify(&witnesses).is_err()), "bit {bit}");
    }
    assert!(text.parse::<Proof>().expect("a proof").verify(&witnesses).is_ok());
}

/// Somebody who changes a proof can also correct the hash that finds damaged files.
#[test]
fn a_forged_proof_never_shows_anything_else() {
    let witnesses: WitnessPolicy = policy().parse().expect("a policy");
    let genuine = sample(&NODES);
    let truth = genuine.verify(&witnesses).expect("it holds");
    let encoded = genuine.entry.encode_to_vec();
    let rest = genuine.inclusion_text();
    let mut accepted = 0;
    let mut check = |entry: &[u8], rest: &[u8]| {
        let (Ok(mut entry), Ok(rest)) = (pb::ProvedEntry::decode(entry), std::str::from_utf8(rest)) else {
            return;
        };
        entry.rest = sha256(rest.as_bytes()).to_vec().into();
        let text = format!("{FORMAT}\nextra {}\n{rest}", BASE64_STANDARD.encode(entry.encode_to_vec()));
        let Ok(Ok(proved)) = text.parse::<Proof>().map(|proof| proof.verify(&witnesses)) else { return };
        accepted += 1;
        assert_eq!(
            (&proved.decision, proved.index, proved.time_ms),
            (&truth.decision, truth.index, truth.time_ms)
        );
        assert_eq!(proved.head, truth.head);
    };
    for bit in 0..encoded.len() * 8 {
        let mut entry = encoded.clone();
        entry[bit / 8] ^= 1 << (bit % 8);
        check(&entry, rest.as_bytes());
    }
    for bit in 0..rest.len() * 8 {
        let mut rest = rest.clone().into_bytes();
        rest[bit / 8] ^= 1 << (bit % 8);
        check(&encoded, &rest);
    }
    // One signature with an unknown name is ignored, because the others suffice.
    assert!(accepted > 0);
}

/// The head of a ledger with this many entries, with the proof that it continues an earlier one. The entry
/// at `changed` is another one than in the true history.
fn head(since: u64, size: u64, changed: Option<usize>) -> Continuation {
    let mut entries: Vec<TreeHash> = (0..size).map(|index| EntryLeaf::empty(index).hash()).collect();
    changed.into_iter().for_each(|index| entries[index] = [7; 32]);
    let Ok(root) = root(&entries[..], size);
    let Ok(path) = consistency_path(&entries[..], since, size);
    let head = TreeHead { origin: ORIGIN.into(), size, root };
    let signatures = NODES.iter().map(|node| secret(*node).sign(&head, 1_790_994_180)).collect();
    Continuation::new(since, path, SignedHead { head, signatures })
}

#[test]
fn the_head_of_a_month_proves_that_the_history_before_was_kept() {
    let witnesses: WitnessPolicy = policy().parse().expect("a policy");
    let september = head(0, 1_000, None);
    let october = head(1_000, 1_400, None);
    golden("october.head", &october.to_string());
    let earlier = september.head();
    assert!(october.verify(Some(earlier), &witnesses).expect("it continues").is_reached());
    let refused = |head: &Continuation| head.verify(Some(earlier), &witnesses).expect_err("refused");
    for changed in [0, 500, 999] {
        assert_eq!(refused(&head(1_000, 1_400, Some(changed))), ProofRefused::HistoryChanged);
    }
    assert_eq!(refused(&head(999, 1_400, None)), ProofRefused::AnotherHead { since: 999 });
    let text = october.to_string();
    assert_eq!(text.parse(), Ok(october));
    for bit in 0..text.len() * 8 {
        let mut bytes = text.clone().into_bytes();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let read = String::from_utf8(bytes).ok().and_then(|text| text.parse::<Continuation>().ok());
        let quorum = read.and_then(|read| read.verify(Some(earlier), &witnesses).ok());
        // Without the node's name, a signature is one of somebody else, and the others suffice.
        assert!(quorum.is_none_or(|quorum| quorum.signed.len() == 4), "bit {bit}");
    }
}

#[test]
fn a_policy_that_proves_nothing_is_refused() {
    let good = policy();
    assert!(good.parse::<WitnessPolicy>().is_ok());
    let refused = |text: &str| text.parse::<WitnessPolicy>().expect_err(text).to_string();
    let table = [
        ("quorum provinces", "", "it has no quorum"),
        ("quorum provinces", "quorum none", "without a quorum, nothing is proved"),
        ("provinces 3", "provinces 0", "a group needs none of its members, or more than it has"),
        ("provinces 3", "provinces 6", "a group needs none of its members, or more than it has"),
        ("any 31000001", "any 11000001", "a witness or group is in two groups"),
    ];
    for (right, wrong, message) in table {
        assert_eq!(refused(&good.replace(right, wrong)), message);
    }
    let twice = secret(NODES[0]).key().to_string().replace("11000001+", "12000001+");
    assert!(
        refused(&format!("witness 12 {twice}\n{good}")).contains("not the key of a witness"),
        "its id is another"
    );
    assert_eq!(
        refused(&format!("witness 12 {}\n{good}", secret(NODES[0]).key())),
        "two witnesses have the same key"
    );
}
