//! The service for clients that submit transactions, look up results, and watch the decisions of the ledger.

use super::Reply;
use super::authorization::{Viewer, authorize_results};
use super::submit::Submitter;
use crate::service::shared::NodeContext;
use crate::trust::identity::Identity;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::encoded::{
    EncodedBatch, EncodedResult, EncodedResults, EncodedStreamBatch, EncodedStreamResults, ledger_server,
};
use proto::{status, v1 as pb};
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// The maximum number of messages in flight on one submit stream. Beyond that, the stream is not read, so its
/// client gets backpressure.
const MAX_IN_FLIGHT_PER_STREAM: usize = 16;

/// The gRPC service `gongji.v1.Ledger`.
pub struct LedgerService {
    shared: Arc<NodeContext>,
}

impl LedgerService {
    pub(crate) fn new(shared: Arc<NodeContext>) -> LedgerService {
        LedgerService { shared }
    }
}

#[tonic::async_trait]
impl ledger_server::Ledger for LedgerService {
    async fn submit(&self, request: Request<pb::SubmitRequest>) -> Reply<EncodedResult> {
        let submitter = Submitter::of(&self.shared, &request)?;
        let pb::SubmitRequest { transaction, seal } = request.into_inner();
        let message = transaction.ok_or_else(|| status::bad_field("transaction", "is missing"))?;
        Ok(Response::new(EncodedResult { result: submitter.submit_one(message, seal).await? }))
    }

    async fn submit_batch(&self, request: Request<EncodedBatch>) -> Reply<EncodedResults> {
        let submitter = Submitter::of(&self.shared, &request)?;
        let EncodedBatch { transactions, seal } = request.into_inner();
        Ok(Response::new(EncodedResults { results: submitter.submit_batch(transactions, seal).await? }))
    }

    type SubmitStreamStream = BoxStream<'static, Result<EncodedStreamResults, Status>>;

    async fn submit_stream(
        &self,
        request: Request<Streaming<EncodedStreamBatch>>,
    ) -> Reply<Self::SubmitStreamStream> {
        let submitter = Submitter::of(&self.shared, &request)?;
        // Clients keep their streams open for ever. When the node stops or was removed, it takes no more
        // messages, and the clients move on to another node.
        let stop = crate::service::shared::until_stop_or_removal(self.shared.clone());
        let replies = request.into_inner().take_until(stop).map(move |message| {
            let submitter = submitter.clone();
            async move {
                let EncodedStreamBatch { sequence, transactions, seal } = message?;
                let results = submitter.submit_batch(transactions, seal).await?;
                Ok(EncodedStreamResults { sequence, results })
            }
        });
        Ok(Response::new(replies.buffer_unordered(MAX_IN_FLIGHT_PER_STREAM).boxed()))
    }

    async fn get_receipt(&self, request: Request<pb::GetReceiptRequest>) -> Reply<pb::GetReceiptResponse> {
        let identity = Identity::of(request.extensions())?;
        let viewer = Viewer::of(&request)?;
        let request = request.into_inner();
        let request_id = wire::request_id_from_proto("request_id", &request.request_id)?;
        let caller = wire::caller_from_proto(request.caller.as_ref())?;
        if !identity.may_read_all() {
            authorize_results(&self.shared, &identity, &caller).await?;
        }

        self.shared.wait_until_fresh(request.consistency.as_ref()).await?;
        let read = self.shared.read(|reader| {
            // An empty result is valid, too. The header says at which index nothing was found.
            let record = reader.requests.get(reader.request_identity(request_id, caller));
            let result = record.map(|record| wire::answer_to_proto(request_id, &record.first().into()));
            (result, Some(self.shared.reply_header(reader)))
        });
        let (result, header) = read.await?;
        if let Some(pb::Result { index, place, .. }) = &result {
            viewer.write_access_now(&self.shared, &format!("decision {index}-{place}"));
        }
        Ok(Response::new(pb::GetReceiptResponse { result, header }))
    }

    type WatchStream = BoxStream<'static, Result<pb::WatchResponse, Status>>;

    async fn watch(&self, request: Request<pb::WatchRequest>) -> Reply<Self::WatchStream> {
        super::watch::watch(&self.shared, &request)
    }

    type FeedStream = BoxStream<'static, Result<pb::FeedResponse, Status>>;

    async fn feed(&self, request: Request<pb::FeedRequest>) -> Reply<Self::FeedStream> {
        super::feed::feed(&self.shared, &request).map(Response::new)
    }

    async fn prove(&self, request: Request<pb::ProveRequest>) -> Reply<pb::ProveResponse> {
        super::prove::prove(&self.shared, &Viewer::of(&request)?, request.get_ref()).await.map(Response::new)
    }

    async fn get_head(&self, request: Request<pb::GetHeadRequest>) -> Reply<pb::GetHeadResponse> {
        super::prove::get_head(&self.shared, request.get_ref()).await.map(Response::new)
    }
}
