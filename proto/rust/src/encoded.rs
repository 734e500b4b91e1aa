//! The service `Ledger` with batches whose items stay encoded. They have the same bytes on the wire as those
//! of [`v1`].
//!
//! A decoded transaction or result takes several times its bytes, in a dozen allocations. Thousands of them
//! would not fit into the CPU cache. So nodes and the SDK decode and encode one at a time.

use crate::v1::{self, Seal};
use prost::bytes::Bytes;
use prost::{Message, Name};

/// [`v1::SubmitResponse`] with an encoded result.
#[derive(Clone, PartialEq, Message)]
pub struct EncodedResult {
    /// The result.
    #[prost(bytes = "vec", tag = "1")]
    pub result: Vec<u8>,
}

/// [`v1::SubmitBatchRequest`] with encoded transactions.
#[derive(Clone, PartialEq, Message)]
pub struct EncodedBatch {
    /// The transactions.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub transactions: Vec<Bytes>,
    /// The sender's signature.
    #[prost(message, optional, tag = "2")]
    pub seal: Option<Seal>,
}

/// [`v1::SubmitBatchResponse`] with encoded results.
#[derive(Clone, PartialEq, Message)]
pub struct EncodedResults {
    /// A result for each transaction.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub results: Vec<Bytes>,
}

/// [`v1::SubmitStreamRequest`] with encoded transactions.
#[derive(Clone, PartialEq, Message)]
pub struct EncodedStreamBatch {
    /// The batch's sequence number, which the response echoes.
    #[prost(uint64, tag = "1")]
    pub sequence: u64,
    /// The transactions.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub transactions: Vec<Bytes>,
    /// The sender's signature.
    #[prost(message, optional, tag = "3")]
    pub seal: Option<Seal>,
}

/// [`v1::SubmitStreamResponse`] with encoded results.
#[derive(Clone, PartialEq, Message)]
pub struct EncodedStreamResults {
    /// The number of the batch.
    #[prost(uint64, tag = "1")]
    pub sequence: u64,
    /// A result for each transaction.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub results: Vec<Bytes>,
}

/// Gives these messages the names of their API counterparts, for the generated server and for the limits on
/// lists.
macro_rules! stand_for {
    ($($encoded:ident $message:ident,)*) => {$(
        use $encoded as $message;

        impl Name for $encoded {
            const NAME: &str = v1::$message::NAME;
            const PACKAGE: &str = v1::$message::PACKAGE;
        }
    )*};
}

stand_for! {
    EncodedResult SubmitResponse,
    EncodedBatch SubmitBatchRequest,
    EncodedResults SubmitBatchResponse,
    EncodedStreamBatch SubmitStreamRequest,
    EncodedStreamResults SubmitStreamResponse,
}

pub use generated::ledger_server;

#[allow(missing_docs, clippy::all)]
mod generated {
    use super::{
        SubmitBatchRequest, SubmitBatchResponse, SubmitResponse, SubmitStreamRequest, SubmitStreamResponse,
    };
    use crate::v1::*;

    include!("../generated/encoded.rs");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a message as one of another type, which must give the same bytes.
    fn transcode<T: Message + Default>(message: &impl Message) -> T {
        let transcode = T::decode(&*message.encode_to_vec()).expect("it has the same fields");
        assert_eq!(transcode.encode_to_vec(), message.encode_to_vec());
        transcode
    }

    #[test]
    fn batches_have_the_bytes_of_the_api() {
        // No field is left out here, so a new one must be added to both forms.
        let transactions =
            vec![v1::Transaction { request_id: "one".into(), ..Default::default() }, Default::default()];
        let results = vec![v1::Result { index: 7, ..Default::default() }, Default::default()];
        let seal = Some(Seal { signature: Bytes::from_static(b"signed"), ..Default::default() });
        let batch = v1::SubmitBatchRequest { transactions: transactions.clone(), seal: seal.clone() };
        assert_eq!(transcode::<EncodedBatch>(&batch).transactions[0], transactions[0].encode_to_vec());
        transcode::<EncodedStreamBatch>(&v1::SubmitStreamRequest { sequence: 3, transactions, seal });
        transcode::<EncodedResult>(&v1::SubmitResponse { result: Some(results[0].clone()) });
        transcode::<EncodedResults>(&v1::SubmitBatchResponse { results: results.clone() });
        transcode::<EncodedStreamResults>(&v1::SubmitStreamResponse { sequence: 3, results });
    }
}
