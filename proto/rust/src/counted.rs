//! Limits the length of lists in requests before they are decoded.
//!
//! An empty transaction takes 2 bytes on the wire and 256 in memory. So a message of 4 MiB could
//! need 900 MiB. The services for clients use this codec. It differs from plain protobuf only in
//! the messages that it refuses.

use crate::status;
use prost::bytes::{Buf, Bytes};
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost::{DecodeError, Message, Name};
use std::marker::PhantomData;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder};
use tonic_prost::ProstCodec;

/// The most transactions in one message.
pub const BATCH_MAX: usize = 8_190;
/// The maximum number of transactions in a message that does not count as a bulk request.
pub const SHORT_MAX: usize = 64;
/// The most elements in any other list of a request.
pub const LIST_MAX: usize = 1_000;

/// A message that has lists, directly or in an inner message.
struct ListMessage {
    name: &'static str,
    is_request: bool,
    fields: &'static [Field],
}

/// A field that is a list, or a message that has lists.
struct Field {
    number: u32,
    name: &'static str,
    is_list: bool,
    /// The index of its message in [`LIST_MESSAGES`].
    inner: Option<usize>,
}

static LIST_MESSAGES: &[ListMessage] = include!("../generated/lists.rs");

/// The protobuf codec with limited lists.
#[derive(Clone, Copy, Debug)]
pub struct Counted<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for Counted<T, U> {
    fn default() -> Self {
        Counted(PhantomData)
    }
}

impl<T, U> Codec for Counted<T, U>
where
    T: Message + Send + 'static,
    U: Message + Name + Default + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = <ProstCodec<T, U> as Codec>::Encoder;
    type Decoder = Counting<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstCodec::<T, U>::default().encoder()
    }

    fn decoder(&mut self) -> Counting<U> {
        Counting(PhantomData)
    }
}

/// Decodes messages with limited lists.
#[derive(Clone, Copy, Debug)]
pub struct Counting<T>(PhantomData<T>);

impl<T: Message + Name + Default> Decoder for Counting<T> {
    type Item = T;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<T>, Status> {
        decode_with_list_limit(from.copy_to_bytes(from.remaining())).map(Some)
    }
}

fn decode_with_list_limit<T: Message + Name + Default>(bytes: Bytes) -> Result<T, Status> {
    // An element has at least two bytes.
    if bytes.len() > 2 * LIST_MAX
        && let Some(request) = LIST_MESSAGES.iter().find(|message| message.is_request && message.name == T::NAME)
        // Bytes that cannot be read here cannot be decoded, either. The decoder reports the error.
        && let Ok(Some(OverlongList { field, problem })) = find_overlong_list(&bytes, request)
    {
        return Err(status::bad_field(field, problem));
    }
    T::decode(bytes).map_err(|error| Status::internal(error.to_string()))
}

/// A field that exceeds the limits of lists.
struct OverlongList {
    field: &'static str,
    problem: String,
}

/// Finds a list that is too long, without decoding the message. An inner message with lists must not appear
/// twice, because prost would merge the lists of both.
fn find_overlong_list(mut bytes: &[u8], message: &ListMessage) -> Result<Option<OverlongList>, DecodeError> {
    let mut counts = vec![0; message.fields.len()];
    while bytes.has_remaining() {
        let (number, wire) = decode_key(&mut bytes)?;
        let index = message.fields.iter().position(|field| field.number == number);
        let Some(index) = index.filter(|_| wire == WireType::LengthDelimited) else {
            skip_field(wire, number, &mut bytes, DecodeContext::default())?;
            continue;
        };

        let field = &message.fields[index];
        counts[index] += 1;
        let limit = if field.name == "transactions" { BATCH_MAX } else { LIST_MAX };
        if field.is_list && counts[index] > limit {
            return Ok(Some(OverlongList {
                field: field.name,
                problem: format!("more than {limit} in one message"),
            }));
        }
        if !field.is_list && counts[index] > 1 {
            return Ok(Some(OverlongList { field: field.name, problem: "stands twice".into() }));
        }

        let length = usize::try_from(decode_varint(&mut bytes)?).unwrap_or(usize::MAX);
        let value = &bytes[..length.min(bytes.len())];
        // Counting continues after an unreadable inner message, because an encoded batch accepts any bytes as
        // a transaction.
        if let Some(inner) = field.inner
            && let Ok(Some(found)) = find_overlong_list(value, &LIST_MESSAGES[inner])
        {
            return Ok(Some(found));
        }
        bytes.advance(value.len());
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encoded::{EncodedBatch, EncodedStreamBatch};
    use crate::v1 as pb;

    fn refused<T: Message + Name + Default>(bytes: Vec<u8>) -> String {
        let mut error = None;
        let bytes = Bytes::from(bytes);
        let memory = allocation_counter::measure(|| error = decode_with_list_limit::<T>(bytes).err());
        assert!(memory.bytes_max < 1 << 20, "{} bytes for a message that is refused", memory.bytes_max);
        let (field, what) = status::field_of(&error.expect("it is refused")).expect("a field");
        format!("{field}: {what}")
    }

    #[test]
    fn four_mebibytes_of_empty_transactions_take_no_memory() {
        let empty = [0x0a, 0].repeat(2 << 20);
        let text = "transactions: more than 8190 in one message";
        assert_eq!(refused::<pb::SubmitBatchRequest>(empty), text);
        let empty = [0x12, 0].repeat(2 << 20);
        assert_eq!(refused::<pb::SubmitStreamRequest>(empty), text);
        let voters = [0x1a, 0].repeat(2 << 20);
        assert_eq!(refused::<pb::InitRequest>(voters), "voters: more than 1000 in one message");
        // The list follows a group. Groups are unknown here, and are skipped.
        let after_skipped = [&[0x7b, 0x7c][..], &[0x0a, 0].repeat(2 << 20)].concat();
        assert_eq!(refused::<pb::SubmitBatchRequest>(after_skipped), text);
    }

    #[test]
    fn an_unreadable_transaction_does_not_end_the_count() {
        // Its request id claims more bytes than it has.
        let after_skipped = |key: u8| [&[key, 2, 0x0a, 9][..], &[key, 0].repeat(2 << 20)].concat();
        let text = "transactions: more than 8190 in one message";
        assert_eq!(refused::<EncodedBatch>(after_skipped(0x0a)), text);
        assert_eq!(refused::<EncodedStreamBatch>(after_skipped(0x12)), text);
    }

    fn ordered(count: usize) -> pb::Transaction {
        let call = pb::SetPriority { order: vec![String::new(); count], ..Default::default() };
        pb::Transaction { call: Some(pb::transaction::Call::SetPriority(call)), ..Default::default() }
    }

    #[test]
    fn lists_within_are_counted_each_for_itself() {
        let largest = pb::SubmitBatchRequest { transactions: vec![ordered(100); BATCH_MAX], seal: None };
        assert_eq!(
            decode_with_list_limit::<pb::SubmitBatchRequest>(largest.encode_to_vec().into())
                .expect("it fits"),
            largest
        );
        let one = pb::SubmitRequest { transaction: Some(ordered(LIST_MAX + 1)), seal: None };
        assert_eq!(refused::<pb::SubmitRequest>(one.encode_to_vec()), "order: more than 1000 in one message");
        let twice =
            pb::SubmitRequest { transaction: Some(ordered(LIST_MAX)), seal: None }.encode_to_vec().repeat(2);
        assert_eq!(refused::<pb::SubmitRequest>(twice), "transaction: stands twice");
        let more = pb::SubmitBatchRequest {
            transactions: vec![pb::Transaction::default(); BATCH_MAX + 1],
            seal: None,
        };
        let text = "transactions: more than 8190 in one message";
        assert_eq!(refused::<pb::SubmitBatchRequest>(more.encode_to_vec()), text);
    }

    #[test]
    fn answers_may_be_longer_than_requests() {
        let answer = pb::SubmitBatchResponse { results: vec![pb::Result::default(); 5 * LIST_MAX] };
        assert_eq!(
            decode_with_list_limit::<pb::SubmitBatchResponse>(answer.encode_to_vec().into())
                .expect("it is read"),
            answer
        );
    }
}
