//! One direction of a stream. All frames arrive, in order.

use super::{Delivery, Link, Net, RETRANSMISSION_DELAY};
use crate::sim::coverage::FaultEffect;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};

use prost::Message;
use proto::v1::InstallSnapshotRequest;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;

/// The time after which a silent stream breaks.
const IDLE_TIMEOUT: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The contents of a stream's direction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Payload {
    /// The chunks of a snapshot. The network records its index for the checkers.
    Snapshot,
    Other,
}

impl Net {
    /// Sends a body over `link`, and returns the receiving end. The sending task ends with the
    /// current machine. `call` is the link from the caller to the callee, for both directions.
    pub(super) fn pipe(self: &Arc<Self>, call: Link, link: Link, mut body: Body, payload: Payload) -> Body {
        let (sender, frames) = mpsc::unbounded_channel();
        let net = self.clone();
        node::host::spawn(async move {
            let mut arrival = Instant::now();
            loop {
                let item: FrameResult = tokio::select! {
                    biased;
                    () = sender.closed() => return,
                    frame = body.frame() => frame.transpose(),
                };
                if net.is_blocked(call) {
                    return tokio::time::sleep(IDLE_TIMEOUT).await;
                }
                let is_last = !matches!(item, Ok(Some(_)));
                if payload == Payload::Snapshot
                    && let Ok(Some(frame)) = &item
                    && let Some(index) = snapshot_index(frame)
                {
                    net.inner.lock().snapshots.insert((link.to, index));
                }
                let (delay, is_late) = match net.draw_delivery(link) {
                    Delivery::Arrives(transit) => (transit.delay, transit.is_late),
                    Delivery::Lost => (RETRANSMISSION_DELAY, false),
                };
                arrival = arrival.max(Instant::now() + delay);
                if sender.send(FrameInFlight { arrival, is_late, item }).is_err() || is_last {
                    return;
                }
            }
        });
        let first = next_frame(self.clone(), frames, link).boxed();
        Body::new(StreamBody::new(unfold(first, link)))
    }
}

struct FrameInFlight {
    arrival: Instant,
    /// True if its delay is much longer than usual.
    is_late: bool,
    item: FrameResult,
}

/// A frame of a body, or none at its end.
type FrameResult = Result<Option<Frame<Bytes>>, Status>;
/// The frames on their way to the receiver.
type FrameReceiver = mpsc::UnboundedReceiver<FrameInFlight>;
/// A frame, and the receiver of the following ones.
type NextFrame = Option<(Result<Frame<Bytes>, Status>, Option<(Arc<Net>, FrameReceiver)>)>;

/// The frames in the order of their arrival.
fn unfold(
    first: BoxFuture<'static, NextFrame>,
    link: Link,
) -> impl futures::Stream<Item = Result<Frame<Bytes>, Status>> + Send + 'static {
    futures::stream::unfold(Some(first), move |step| async move {
        let (item, receiver) = step?.await?;
        let next = receiver.map(|(net, frames)| next_frame(net, frames, link).boxed());
        Some((item, next))
    })
}

async fn next_frame(net: Arc<Net>, mut frames: FrameReceiver, link: Link) -> NextFrame {
    let Some(FrameInFlight { arrival, is_late, item }) = frames.recv().await else {
        return Some((Err(Status::unavailable("connection reset")), None));
    };
    tokio::time::sleep_until(arrival).await;
    let mut remaining = IDLE_TIMEOUT;
    while net.is_cut(link) {
        if remaining.is_zero() {
            return Some((Err(Status::unavailable("connection broken")), None));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        remaining = remaining.saturating_sub(POLL_INTERVAL);
    }
    if is_late {
        net.coverage.hit(FaultEffect::Delay);
    }
    match item {
        Ok(Some(frame)) => Some((Ok(frame), Some((net, frames)))),
        Ok(None) => None,
        Err(status) => Some((Err(status), None)),
    }
}

/// The index of the snapshot that this frame belongs to.
fn snapshot_index(frame: &Frame<Bytes>) -> Option<u64> {
    // gRPC puts a flag and the length before each message. The nodes' checksum follows it.
    let (length, message) = frame.data_ref()?.get(1..)?.split_first_chunk::<4>()?;
    let message = message.get(..(u32::from_be_bytes(*length) as usize).checked_sub(4)?)?;
    let request = InstallSnapshotRequest::decode(message).ok()?;
    request.snapshot.split('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frame_of_a_snapshot_names_its_index() {
        let name = "00000000000000000042-3-32000001-a1b2c3d4";
        let request = InstallSnapshotRequest { snapshot: name.into(), ..InstallSnapshotRequest::default() };
        let mut message = request.encode_to_vec();
        message.extend([0; 4]);
        let mut frame = vec![0];
        frame.extend((message.len() as u32).to_be_bytes());
        frame.extend(&message);
        assert_eq!(snapshot_index(&Frame::data(Bytes::from(frame.clone()))), Some(42));
        frame.truncate(20);
        assert_eq!(snapshot_index(&Frame::data(Bytes::from(frame))), None);
    }
}
