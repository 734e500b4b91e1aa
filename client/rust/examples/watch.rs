//! Prints the decisions of the ledger from an index on, even if nodes fail: `target/debug/examples/watch
//! 127.0.0.1:7711,127.0.0.1:7721 1`
//!
//! The certificates are read from `~/.config/gongji`, or from the folder in `GONGJI_CERTS`.

use gongji_client::{Client, Outcome};
use std::env;
use std::error::Error;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [nodes, from] = arguments.as_slice() else {
        return Err("usage: watch NODE[,NODE…] FROM_INDEX".into());
    };
    let mut watch = Client::connect(nodes.split(',')).await?.watch(from.parse()?);
    loop {
        let entry = watch.next().await?;
        for decision in &entry.decisions {
            match &decision.outcome {
                Outcome::Done(success) | Outcome::Reversed { success, .. } => {
                    println!("{}-{} {} done", entry.index, success.place, success.request_id);
                    for event in success.events.iter().filter_map(|event| event.kind.as_ref()) {
                        println!("    {event:?}");
                    }
                }
                Outcome::Refused(no) => println!("{}-{} {} {no}", entry.index, no.place, no.request_id),
                Outcome::Unknown(id) => println!("{}: {id} without an outcome", entry.index),
            }
        }
        // A real program stores the index of each entry that it has processed, and continues from
        // the next one after a restart.
    }
}
