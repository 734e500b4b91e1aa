//! `gongji console`.

use crate::program::one;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_console_that_is_open_to_all_needs_no_link() {
    let (_dir, one) = one().await;
    let output = one.gongji(["console"]).await;
    assert_eq!(
        (output.code, output.out),
        (0, format!("http://{}/\n", one.node.console_address())),
        "{}",
        output.err
    );
    one.node.shutdown().await;
}
