//! Unary calls whose message types are erased, so that tonic's code for a call is compiled once.
//!
//! tonic is generic over the messages of each method, so each method would get its own copy of that code.
//! Here tonic gets boxed messages, and only the codec is compiled for each method. The generated clients and
//! servers keep their types, bytes and errors.

use std::any::Any;
use tonic::client::{Grpc, GrpcService};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body, BoxFuture, StdError};
use tonic::server::UnaryService;
use tonic::{Request, Response, Status};

/// A message of any type.
type Boxed = Box<dyn Any + Send + Sync>;

fn boxed<T: Any + Send + Sync>(message: T) -> Boxed {
    Box::new(message)
}

fn unboxed<T: Any>(message: Boxed) -> T {
    let Ok(message) = message.downcast() else { unreachable!("a method has the types of its codec") };
    *message
}

/// The codec of a method, for boxed messages.
#[derive(Clone, Copy)]
pub(crate) struct ErasedCodec {
    encode: fn(Boxed, &mut EncodeBuf<'_>) -> Result<(), Status>,
    decode: fn(&mut DecodeBuf<'_>) -> Result<Option<Boxed>, Status>,
}

/// Erases the types of a codec that has no state.
pub(crate) fn codec<C: Codec<Decode: Sync> + Default>(_: &C) -> ErasedCodec {
    ErasedCodec {
        encode: |message, to| C::default().encoder().encode(unboxed(message), to),
        decode: |from| Ok(C::default().decoder().decode(from)?.map(boxed)),
    }
}

impl Codec for ErasedCodec {
    type Encode = Boxed;
    type Decode = Boxed;
    type Encoder = ErasedCodec;
    type Decoder = ErasedCodec;

    fn encoder(&mut self) -> ErasedCodec {
        *self
    }

    fn decoder(&mut self) -> ErasedCodec {
        *self
    }
}

impl Encoder for ErasedCodec {
    type Item = Boxed;
    type Error = Status;

    fn encode(&mut self, message: Boxed, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        (self.encode)(message, to)
    }
}

impl Decoder for ErasedCodec {
    type Item = Boxed;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Boxed>, Status> {
        (self.decode)(from)
    }
}

type ResponseFuture = BoxFuture<Response<Boxed>, Status>;

/// A server's method, for boxed messages.
pub(crate) struct ErasedMethod(Box<dyn FnMut(Request<Boxed>) -> ResponseFuture + Send>);

/// Erases the types of a server's method. The compiler checks that they are those of the codec.
pub(crate) fn method<C, S>(_: C, mut method: S) -> ErasedMethod
where
    C: Codec<Encode: Sync>,
    S: UnaryService<C::Decode, Response = C::Encode, Future: Send> + Send + 'static,
{
    ErasedMethod(Box::new(move |request| {
        let response = method.call(request.map(unboxed));
        Box::pin(async move { Ok(response.await?.map(boxed)) })
    }))
}

impl UnaryService<Boxed> for ErasedMethod {
    type Response = Boxed;
    type Future = ResponseFuture;

    fn call(&mut self, request: Request<Boxed>) -> ResponseFuture {
        (self.0)(request)
    }
}

/// Calls a method for a client.
pub(crate) async fn call<T, C>(
    client: &mut Grpc<T>,
    request: Request<C::Encode>,
    path: PathAndQuery,
    typed: C,
) -> Result<Response<C::Decode>, Status>
where
    T: GrpcService<tonic::body::Body>,
    T::ResponseBody: Send + 'static,
    <T::ResponseBody as Body>::Error: Into<StdError>,
    C: Codec<Encode: Sync, Decode: Sync> + Default,
{
    Ok(client.unary(request.map(boxed), path, codec(&typed)).await?.map(unboxed))
}
