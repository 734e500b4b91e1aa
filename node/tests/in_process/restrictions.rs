//! What a cluster refuses is in its log: revoked certificates, unsigned transactions, and the ids of removed
//! nodes.

use crate::nation::{NODE, Nation, name, try_handshake};
use crate::single_node::member;
use crate::support::{stop, wait_for};
use client::{Caller, Client};
use node::offline::backup::{Founder, recover};
use node::raft::Member;
use node::trust::issue::DAY;
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use proto::v1::ledger_client::LedgerClient;
use std::fs;
use std::time::SystemTime;

const LEARNER: u64 = 41_000_001;
const SUCCESSOR: u64 = 32_000_002;

async fn add_learner(operator: &Client, node: &Node) -> Result<(), tonic::Status> {
    let request = pb::AddLearnerRequest { member: Some(member(node)), wait: true };
    ClusterClient::new(operator.channel()).add_learner(request).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_cluster_refuses_what_the_old_one_refused() {
    let nation = Nation::new();
    let old = nation.formed_of(vec![Settings { seals_from: Some(1), ..nation.settings() }]).await.remove(0);
    let operator = nation.client(&old, &["operator"]);
    let learner = Node::start(nation.settings_of(LEARNER, "learner")).await.expect("it starts");
    add_learner(&operator, &learner).await.expect("it joins");
    learner.shutdown().await;
    ClusterClient::new(operator.channel())
        .remove(pb::RemoveRequest { node: LEARNER })
        .await
        .expect("removed");
    let stolen = nation.certificate("stolen", &["province/41"]);
    nation.authority.revoke(&name("province/41"), None).expect("revoked");
    fs::copy(nation.path("ca/ca.crl"), nation.path("node/ca.crl")).expect("copied");
    let recorded = async || {
        let record = old.state().offline_reader().ok()?.restrictions.get(()).cloned()?;
        (record.removed_nodes == [LEARNER] && !record.revocation_lists.is_empty()).then_some(())
    };
    wait_for("the ledger has the restrictions", recorded).await;
    old.shutdown().await;

    // The new node has neither the list nor the setting.
    let settings = Settings { expected: Default::default(), ..nation.settings_of(SUCCESSOR, "successor") };
    let restore = |node, data_dir| {
        let member = Member { peer: "127.0.0.1:1".into(), api: "127.0.0.1:2".into(), ..Member::default() };
        tokio::task::block_in_place(|| {
            recover(
                &[nation.path("data")],
                &Founder { data_dir, node, member, ..Founder::default() },
                None,
                false,
            )
        })
    };
    let refused = restore(LEARNER, nation.path("elsewhere")).expect_err("its id is used up");
    assert!(refused.to_string().contains("was removed"), "{refused}");
    restore(SUCCESSOR, settings.data_dir.clone()).expect("restored");
    let new = Node::start(settings).await.expect("it starts");

    let refused = try_handshake(&stolen, new.api_address()).await.expect_err("from the first moment");
    assert!(refused.contains("Revoked"), "{refused}");
    let national = nation.client(&new, &["national"]).acting_as(Caller::National);
    national.register_area("320500").send().await.expect("signed").done().expect("done");
    let transaction = Some(national.register_area("320600").transaction());
    let unsigned = pb::SubmitRequest { transaction, ..Default::default() };
    let refused = LedgerClient::new(national.channel()).submit(unsigned).await.expect_err("unsigned");
    assert_eq!(proto::status::reason_of(&refused), Some(pb::Reason::SealMissing), "{refused:?}");

    let settings = Settings { data_dir: nation.path("empty"), ..nation.settings_of(LEARNER, "learner") };
    let learner = Node::start(settings).await.expect("it starts");
    let refused = add_learner(&nation.client(&new, &["operator"]), &learner).await.expect_err("removed");
    assert!(refused.message().contains("removed"), "{refused:?}");
    stop(vec![new, learner]).await;
}

/// A list that the authority made a day ago, with the certificate in a folder.
fn revoked_yesterday(nation: &Nation, folder: &str) -> String {
    let keys = client::Keyring::open(nation.path(folder)).expect("a keyring").keys();
    let holder = keys.authorities().own(keys.pair(&client::trust::Purpose::Read)).expect("valid");
    let read = |path| fs::read_to_string(nation.path(path)).expect("a file of the authority");
    let key = rcgen::KeyPair::from_pem(&read("ca/ca.key")).expect("a key");
    let issuer = rcgen::Issuer::from_ca_cert_pem(&read("ca/ca.crt"), key).expect("an authority");
    let yesterday = (SystemTime::now() - DAY).into();
    let list = rcgen::CertificateRevocationListParams {
        this_update: yesterday,
        next_update: (SystemTime::now() + DAY).into(),
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: vec![rcgen::RevokedCertParams {
            serial_number: hex::decode(&holder.serial).expect("a number").into(),
            revocation_time: yesterday,
            reason_code: None,
            invalidity_date: None,
        }],
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    list.signed_by(&issuer).and_then(|list| list.pem()).expect("a list")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_signs_what_was_accepted_before_the_cluster_had_a_revocation() {
    let nation = Nation::new();
    let signed = |node, folder| Settings { seals_from: Some(1), ..nation.settings_of(node, folder) };
    let first = nation.formed_of(vec![signed(NODE, "node")]).await.remove(0);
    let national = nation.client(&first, &["national"]).acting_as(Caller::National);
    let list = revoked_yesterday(&nation, "national");
    let done = national.register_area("320500").send().await.expect("signed").done().expect("done");

    let settings = signed(LEARNER, "late");
    fs::write(nation.path("late/ca.crl"), list).expect("written");
    let keyring = Some(client::Keyring::open(nation.path("late")).expect("a keyring"));
    let second = Node::start(Settings { keyring, ..settings }).await.expect("it starts");
    let operator = nation.client(&first, &["operator"]);
    add_learner(&operator, &second).await.expect("it joins");
    try_handshake(&nation.path("national"), second.api_address()).await.expect_err("it has the list");
    nation.client(&second, &["auditor"]).prove(done.index, done.place).await.expect("it is proved");
    let status = crate::support::status_of(&nation.client(&second, &["operator"])).await;
    assert!(!status.warnings.contains(&pb::Warning::History.into()), "{}", status.trouble);
    stop(vec![first, second]).await;
}
