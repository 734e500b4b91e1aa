//! `gongji console`.

use crate::program::start_single_node;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_console_that_is_open_to_all_needs_no_link() {
    let (_dir, cluster) = start_single_node().await;
    let output = cluster.gongji(["console"]).await;
    assert_eq!(
        (output.code, output.out),
        (0, format!("http://{}/\n", cluster.node.console_address())),
        "{}",
        output.err
    );
    cluster.node.shutdown().await;
}
