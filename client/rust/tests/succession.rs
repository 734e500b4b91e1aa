//! An old cluster that comes back pays nothing for a client that has seen its restored successor.

use crate::failover::{MODES, pay};
use crate::support::{FakeNode, Reaction, entry, impatient_client, payment};
use gongji_client::{Client, Error, Reason, v1 as pb};
use proto::status;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

const HOUR: Duration = Duration::from_secs(3_600);
const FIRST: &str = "01a00000-0000-7000-8000-000000000000";
const RESTORED: &str = "01b00000-0000-7000-8000-000000000003";

fn join(node: &FakeNode, cluster: &str) {
    let info = pb::ServerInfoResponse { ledger: FIRST.into(), cluster: cluster.into(), ..Default::default() };
    *node.info.lock().expect("not poisoned") = info;
}

async fn node_of(cluster: &str, reactions: Vec<Reaction>) -> FakeNode {
    let node = FakeNode::start(&Arc::default(), reactions).await;
    join(&node, cluster);
    node
}

fn client_of(addresses: &[&str]) -> Client {
    impatient_client(addresses).within(HOUR).attempting(HOUR)
}

/// An address at which one node after the other runs.
struct Host {
    address: String,
    node: Arc<Mutex<(String, JoinSet<()>)>>,
}

impl Host {
    async fn running(node: &FakeNode) -> Host {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let host = Host { address, node: Arc::default() };
        host.run(node);
        let running = host.node.clone();
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let (address, connections) = &mut *running.lock().expect("not poisoned");
                let address = address.replace("http://", "");
                connections.spawn(async move {
                    let mut node = TcpStream::connect(address).await.expect("the node runs");
                    _ = copy_bidirectional(&mut client, &mut node).await;
                });
            }
        });
        host
    }

    /// Ends the connections of the former node.
    fn run(&self, node: &FakeNode) {
        *self.node.lock().expect("not poisoned") = (node.address.clone(), JoinSet::new());
    }
}

#[tokio::test]
async fn a_new_client_finds_the_successor_and_stays_with_it_while_it_has_no_leader() {
    for mode in MODES {
        let old = node_of(FIRST, Vec::new()).await;
        let new = node_of(RESTORED, vec![Reaction::Fail(status::status(Reason::NoLeader, "")); 3]).await;
        let client = client_of(&[&old.address, &new.address]);
        pay(&client, mode).await.expect("answered").done().expect("done");
        assert_eq!((old.calls(), new.ledger.len()), (0, 1), "{mode:?}");
        assert_eq!(client.replaced_addresses().await, [old.address.as_str()]);

        // The clients for single nodes know the same.
        let at_old = client.each_node().expect("addresses").remove(0).within(Duration::from_millis(100));
        let refused = at_old.person("father").await.expect_err("it is not asked");
        assert!(matches!(refused, Error::NoAnswer { .. }), "{refused}");
        assert_eq!(old.calls(), 0, "{mode:?}");

        // The restore may be a rehearsal, which concerns no client without its address.
        pay(&client_of(&[&old.address]), mode).await.expect("answered").done().expect("done");
    }
}

#[tokio::test]
async fn a_client_follows_a_restore_at_the_same_address_and_never_goes_back() {
    for mode in MODES {
        let old = node_of(FIRST, Vec::new()).await;
        let new = node_of(RESTORED, Vec::new()).await;
        let host = Host::running(&old).await;
        let client = client_of(&[&host.address]);
        for node in [&old, &new] {
            host.run(node);
            pay(&client, mode).await.expect("answered").done().expect("done");
            assert_eq!(node.ledger.len(), 1, "{mode:?}");
        }

        host.run(&old);
        let hurried = client.within(Duration::from_millis(200));
        // The first attempt may still meet the broken connection, and then has an unknown outcome.
        while !pay(&hurried, mode)
            .await
            .is_err_and(|error| error.to_string().contains("a restore has replaced"))
        {
            assert_eq!(old.ledger.len(), 1, "{mode:?}");
        }
        assert_eq!(old.calls(), 1, "{mode:?}");
    }
}

#[tokio::test]
async fn open_streams_leave_the_old_cluster_once_a_new_node_has_joined_its_successor() {
    let old = node_of(FIRST, Vec::new()).await;
    let new = FakeNode::start(&Arc::default(), []).await;
    for node in [&old, &new] {
        node.ledger.entries.lock().expect("not poisoned").extend([entry(1), entry(2)]);
    }
    let client = client_of(&[&old.address, &new.address]);
    let submitter = client.submitter();
    submitter.submit(payment(&client)).await.expect("answered").done().expect("done");
    let mut watch = client.watch(1);
    watch.next().await.expect("an entry");

    let at_new = client.each_node().expect("addresses").remove(1);
    at_new.server_info().await.expect("the empty node answers");
    join(&new, RESTORED);
    at_new.server_info().await.expect("it answers");

    watch.next().await.expect("an entry");
    assert_eq!(new.calls(), 1, "the watch has moved");
    submitter.submit(payment(&client)).await.expect("answered").done().expect("done");
    assert_eq!((old.ledger.len(), new.ledger.len()), (1, 1));
}
