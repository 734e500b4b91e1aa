// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

/// Generated server implementations.
pub mod ledger_server {
    #![allow(
        unused_variables,
        dead_code,
        missing_docs,
        clippy::wildcard_imports,
        clippy::let_unit_value,
        clippy::double_must_use,
    )]
    use tonic::codegen::*;
    /// Generated trait containing gRPC methods that should be implemented for use with LedgerServer.
    #[async_trait]
    pub trait Ledger: std::marker::Send + std::marker::Sync + 'static {
        /// Decides one transaction.
        async fn submit(
            &self,
            request: tonic::Request<super::SubmitRequest>,
        ) -> std::result::Result<tonic::Response<super::SubmitResponse>, tonic::Status>;
        /// Decides several transactions in their order. A refused or malformed one does not affect the others.
        /// More than 64 are bulk work: payments go first, and the batch may be decided in several log entries.
        async fn submit_batch(
            &self,
            request: tonic::Request<super::SubmitBatchRequest>,
        ) -> std::result::Result<
            tonic::Response<super::SubmitBatchResponse>,
            tonic::Status,
        >;
        /// Server streaming response type for the SubmitStream method.
        type SubmitStreamStream: tonic::codegen::tokio_stream::Stream<
                Item = std::result::Result<super::SubmitStreamResponse, tonic::Status>,
            >
            + std::marker::Send
            + 'static;
        /// Decides batches on a stream, without waiting for the answer to one before sending the next.
        /// Answers may come out of order, and are matched by `sequence`. If the stream breaks, the
        /// outcomes of unanswered batches are unknown: send them again with the same ids.
        async fn submit_stream(
            &self,
            request: tonic::Request<tonic::Streaming<super::SubmitStreamRequest>>,
        ) -> std::result::Result<
            tonic::Response<Self::SubmitStreamStream>,
            tonic::Status,
        >;
        /// Returns the remembered result of a request id. Results are remembered for as long as the policy
        /// says, usually one day. Later, a payment can be found by its `reference` in the reconciliation
        /// of the day.
        async fn get_receipt(
            &self,
            request: tonic::Request<super::GetReceiptRequest>,
        ) -> std::result::Result<
            tonic::Response<super::GetReceiptResponse>,
            tonic::Status,
        >;
        /// Server streaming response type for the Watch method.
        type WatchStream: tonic::codegen::tokio_stream::Stream<
                Item = std::result::Result<super::WatchResponse, tonic::Status>,
            >
            + std::marker::Send
            + 'static;
        /// Sends the decisions about the transactions of the client's own callers from an index on, in the
        /// order of the log, without gaps or repetitions. The national agency and auditors get all decisions, and with
        /// `with_transactions` the whole journal.
        ///
        /// With the metadata `gongji-filter: party`, the watch also has the decisions of other callers whose
        /// events `Feed` would send, with only these events. If the client may not know their cause, the
        /// caller is `node`, and the transaction is absent. It is also absent if the client sees only the parts
        /// of donors in a payment. The node confirms the filter with the same metadata in its response. Older
        /// nodes ignore it.
        ///
        /// The first message is a heartbeat. Further ones are sent when there is nothing else for a few
        /// seconds. A node that has had no leader for five election timeouts sends what it has, and ends the
        /// watch with NO_LEADER: continue at another node.
        ///
        /// The watch fails with OUT_OF_RANGE in two cases. INDEX_COMPACTED means that `from_index` is no
        /// longer kept, and the metadata "oldest" has the first index that is. INDEX_IN_FUTURE means that
        /// the cluster has not reached the index before `from_index`, and the metadata "newest" has its
        /// last committed index.
        async fn watch(
            &self,
            request: tonic::Request<super::WatchRequest>,
        ) -> std::result::Result<tonic::Response<Self::WatchStream>, tonic::Status>;
        /// Server streaming response type for the Feed method.
        type FeedStream: tonic::codegen::tokio_stream::Stream<
                Item = std::result::Result<super::FeedResponse, tonic::Status>,
            >
            + std::marker::Send
            + 'static;
        /// Sends every event that concerns the client from an index on, whoever caused it, in the order of
        /// the log, without gaps or repetitions. Each event comes with its parties and its postings.
        ///
        /// A province or an area gets the events about its persons, institutions and money, by the areas of
        /// that moment, and the settings of the scheme. An institution gets those of its payments. The app
        /// gets those about all persons, or about the one in the metadata `gongji-person`. The national agency and
        /// auditors get all. Amounts that a query would hide from the client are empty.
        ///
        /// Heartbeats and failures are those of `Watch`.
        async fn feed(
            &self,
            request: tonic::Request<super::FeedRequest>,
        ) -> std::result::Result<tonic::Response<Self::FeedStream>, tonic::Status>;
        /// Proves a decision to anybody, without trusting a node. The proof is a file that `gongji verify`
        /// and the SDKs check offline. It has the whole decision, so a client that sees only the parts of
        /// donors in a payment gets CALLER_NOT_YOURS.
        ///
        /// The node collects signatures of the other nodes if there are none for this decision yet. If it
        /// cannot get enough within a few seconds, the call fails with NOT_PROVED_YET.
        async fn prove(
            &self,
            request: tonic::Request<super::ProveRequest>,
        ) -> std::result::Result<tonic::Response<super::ProveResponse>, tonic::Status>;
        /// Returns the newest head of the ledger's history with the signatures of the nodes, and the proof
        /// that it only adds to an earlier head. Fails with NOT_PROVED_YET like `Prove`.
        async fn get_head(
            &self,
            request: tonic::Request<super::GetHeadRequest>,
        ) -> std::result::Result<tonic::Response<super::GetHeadResponse>, tonic::Status>;
    }
    /// Submits transactions and returns their results. Any node accepts them and forwards them to the
    /// leader.
    ///
    /// If a rule refuses a transaction, the call itself succeeds, and its Result says REFUSED. Any
    /// status other than OK means that this call brought no decision:
    /// * INVALID_ARGUMENT: the request is malformed and can never succeed. google.rpc.BadRequest names
    ///   the field.
    /// * UNAVAILABLE: the cluster has no leader. Send the same bytes again.
    /// * DEADLINE_EXCEEDED: the outcome is unknown. Send the same bytes again, or ask with GetReceipt.
    ///
    /// Each such status has google.rpc.ErrorInfo with the domain "gongji.v1" and the name of a Reason. A
    /// status without it comes from the client's own library, for example after a lost connection. Treat
    /// it as unknown, even CANCELLED: the payment may have been done.
    ///
    /// The ledger records the sender's certificate with each decision. An agency's program can also name its
    /// clerk in the metadata `gongji-staff`, and the one who has approved in `gongji-approver`.
    #[derive(Debug)]
    pub struct LedgerServer<T> {
        inner: Arc<T>,
        accept_compression_encodings: EnabledCompressionEncodings,
        send_compression_encodings: EnabledCompressionEncodings,
        max_decoding_message_size: Option<usize>,
        max_encoding_message_size: Option<usize>,
    }
    impl<T> LedgerServer<T> {
        pub fn new(inner: T) -> Self {
            Self::from_arc(Arc::new(inner))
        }
        pub fn from_arc(inner: Arc<T>) -> Self {
            Self {
                inner,
                accept_compression_encodings: Default::default(),
                send_compression_encodings: Default::default(),
                max_decoding_message_size: None,
                max_encoding_message_size: None,
            }
        }
        pub fn with_interceptor<F>(
            inner: T,
            interceptor: F,
        ) -> InterceptedService<Self, F>
        where
            F: tonic::service::Interceptor,
        {
            InterceptedService::new(Self::new(inner), interceptor)
        }
        /// Enable decompressing requests with the given encoding.
        #[must_use]
        pub fn accept_compressed(mut self, encoding: CompressionEncoding) -> Self {
            self.accept_compression_encodings.enable(encoding);
            self
        }
        /// Compress responses with the given encoding, if the client supports it.
        #[must_use]
        pub fn send_compressed(mut self, encoding: CompressionEncoding) -> Self {
            self.send_compression_encodings.enable(encoding);
            self
        }
        /// Limits the maximum size of a decoded message.
        ///
        /// Default: `4MB`
        #[must_use]
        pub fn max_decoding_message_size(mut self, limit: usize) -> Self {
            self.max_decoding_message_size = Some(limit);
            self
        }
        /// Limits the maximum size of an encoded message.
        ///
        /// Default: `usize::MAX`
        #[must_use]
        pub fn max_encoding_message_size(mut self, limit: usize) -> Self {
            self.max_encoding_message_size = Some(limit);
            self
        }
    }
    impl<T, B> tonic::codegen::Service<http::Request<B>> for LedgerServer<T>
    where
        T: Ledger,
        B: Body + std::marker::Send + 'static,
        B::Error: Into<StdError> + std::marker::Send + 'static,
    {
        type Response = http::Response<tonic::body::Body>;
        type Error = std::convert::Infallible;
        type Future = BoxFuture<Self::Response, Self::Error>;
        fn poll_ready(
            &mut self,
            _cx: &mut Context<'_>,
        ) -> Poll<std::result::Result<(), Self::Error>> {
            Poll::Ready(Ok(()))
        }
        fn call(&mut self, req: http::Request<B>) -> Self::Future {
            match req.uri().path() {
                "/gongji.v1.Ledger/Submit" => {
                    #[allow(non_camel_case_types)]
                    struct SubmitSvc<T: Ledger>(pub Arc<T>);
                    impl<T: Ledger> tonic::server::UnaryService<super::SubmitRequest>
                    for SubmitSvc<T> {
                        type Response = super::SubmitResponse;
                        type Future = BoxFuture<
                            tonic::Response<Self::Response>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::SubmitRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::submit(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = SubmitSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.unary(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/SubmitBatch" => {
                    #[allow(non_camel_case_types)]
                    struct SubmitBatchSvc<T: Ledger>(pub Arc<T>);
                    impl<
                        T: Ledger,
                    > tonic::server::UnaryService<super::SubmitBatchRequest>
                    for SubmitBatchSvc<T> {
                        type Response = super::SubmitBatchResponse;
                        type Future = BoxFuture<
                            tonic::Response<Self::Response>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::SubmitBatchRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::submit_batch(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = SubmitBatchSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.unary(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/SubmitStream" => {
                    #[allow(non_camel_case_types)]
                    struct SubmitStreamSvc<T: Ledger>(pub Arc<T>);
                    impl<
                        T: Ledger,
                    > tonic::server::StreamingService<super::SubmitStreamRequest>
                    for SubmitStreamSvc<T> {
                        type Response = super::SubmitStreamResponse;
                        type ResponseStream = T::SubmitStreamStream;
                        type Future = BoxFuture<
                            tonic::Response<Self::ResponseStream>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<
                                tonic::Streaming<super::SubmitStreamRequest>,
                            >,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::submit_stream(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = SubmitStreamSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.streaming(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/GetReceipt" => {
                    #[allow(non_camel_case_types)]
                    struct GetReceiptSvc<T: Ledger>(pub Arc<T>);
                    impl<T: Ledger> tonic::server::UnaryService<super::GetReceiptRequest>
                    for GetReceiptSvc<T> {
                        type Response = super::GetReceiptResponse;
                        type Future = BoxFuture<
                            tonic::Response<Self::Response>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::GetReceiptRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::get_receipt(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = GetReceiptSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.unary(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/Watch" => {
                    #[allow(non_camel_case_types)]
                    struct WatchSvc<T: Ledger>(pub Arc<T>);
                    impl<
                        T: Ledger,
                    > tonic::server::ServerStreamingService<super::WatchRequest>
                    for WatchSvc<T> {
                        type Response = super::WatchResponse;
                        type ResponseStream = T::WatchStream;
                        type Future = BoxFuture<
                            tonic::Response<Self::ResponseStream>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::WatchRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::watch(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = WatchSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.server_streaming(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/Feed" => {
                    #[allow(non_camel_case_types)]
                    struct FeedSvc<T: Ledger>(pub Arc<T>);
                    impl<
                        T: Ledger,
                    > tonic::server::ServerStreamingService<super::FeedRequest>
                    for FeedSvc<T> {
                        type Response = super::FeedResponse;
                        type ResponseStream = T::FeedStream;
                        type Future = BoxFuture<
                            tonic::Response<Self::ResponseStream>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::FeedRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::feed(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = FeedSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.server_streaming(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/Prove" => {
                    #[allow(non_camel_case_types)]
                    struct ProveSvc<T: Ledger>(pub Arc<T>);
                    impl<T: Ledger> tonic::server::UnaryService<super::ProveRequest>
                    for ProveSvc<T> {
                        type Response = super::ProveResponse;
                        type Future = BoxFuture<
                            tonic::Response<Self::Response>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::ProveRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::prove(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = ProveSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.unary(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                "/gongji.v1.Ledger/GetHead" => {
                    #[allow(non_camel_case_types)]
                    struct GetHeadSvc<T: Ledger>(pub Arc<T>);
                    impl<T: Ledger> tonic::server::UnaryService<super::GetHeadRequest>
                    for GetHeadSvc<T> {
                        type Response = super::GetHeadResponse;
                        type Future = BoxFuture<
                            tonic::Response<Self::Response>,
                            tonic::Status,
                        >;
                        fn call(
                            &mut self,
                            request: tonic::Request<super::GetHeadRequest>,
                        ) -> Self::Future {
                            let inner = Arc::clone(&self.0);
                            let fut = async move {
                                <T as Ledger>::get_head(&inner, request).await
                            };
                            Box::pin(fut)
                        }
                    }
                    let accept_compression_encodings = self.accept_compression_encodings;
                    let send_compression_encodings = self.send_compression_encodings;
                    let max_decoding_message_size = self.max_decoding_message_size;
                    let max_encoding_message_size = self.max_encoding_message_size;
                    let inner = self.inner.clone();
                    let fut = async move {
                        let method = GetHeadSvc(inner);
                        let codec = crate::counted::Counted::default();
                        let mut grpc = tonic::server::Grpc::new(codec)
                            .apply_compression_config(
                                accept_compression_encodings,
                                send_compression_encodings,
                            )
                            .apply_max_message_size_config(
                                max_decoding_message_size,
                                max_encoding_message_size,
                            );
                        let res = grpc.unary(method, req).await;
                        Ok(res)
                    };
                    Box::pin(fut)
                }
                _ => {
                    Box::pin(async move {
                        let mut response = http::Response::new(
                            tonic::body::Body::default(),
                        );
                        let headers = response.headers_mut();
                        headers
                            .insert(
                                tonic::Status::GRPC_STATUS,
                                (tonic::Code::Unimplemented as i32).into(),
                            );
                        headers
                            .insert(
                                http::header::CONTENT_TYPE,
                                tonic::metadata::GRPC_CONTENT_TYPE,
                            );
                        Ok(response)
                    })
                }
            }
        }
    }
    impl<T> Clone for LedgerServer<T> {
        fn clone(&self) -> Self {
            let inner = self.inner.clone();
            Self {
                inner,
                accept_compression_encodings: self.accept_compression_encodings,
                send_compression_encodings: self.send_compression_encodings,
                max_decoding_message_size: self.max_decoding_message_size,
                max_encoding_message_size: self.max_encoding_message_size,
            }
        }
    }
    /// Generated gRPC service name
    pub const SERVICE_NAME: &str = "gongji.v1.Ledger";
    impl<T> tonic::server::NamedService for LedgerServer<T> {
        const NAME: &'static str = SERVICE_NAME;
    }
}
