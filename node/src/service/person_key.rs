//! Refuses the calls of a client that computes person ids with a pseudonymisation key that the ledger does
//! not have.
//!
//! With a wrong key, every patient would appear to be unknown and without donors. So a client sends the
//! fingerprint of its key in the metadata [`proto::KEY_FINGERPRINT`].

use super::shared::NodeContext;
use crate::trust::identity::Identity;
use futures::future::BoxFuture;
use ledger::id::KeyFingerprint;
use proto::status;
use proto::v1::Reason;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::server::NamedService;

/// The billing methods, where a wrong answer makes a platform charge cash or keep this node.
const BILLING_METHODS: [&str; 4] = [
    "/gongji.v1.Query/CheckDonors",
    "/gongji.v1.Query/Forecast",
    "/gongji.v1.Query/GetRestore",
    "/gongji.v1.Ledger/Submit",
];

/// Wraps a service, and refuses calls with a wrong key fingerprint.
#[derive(Clone)]
pub(super) struct WithKeyCheck<S>(pub S, pub Arc<NodeContext>);

impl<S: NamedService> NamedService for WithKeyCheck<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<http::Request<Body>> for WithKeyCheck<S>
where
    S: Service<http::Request<Body>, Response = http::Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let Some(stated) = request.headers().get(proto::KEY_FINGERPRINT) else {
            return Box::pin(self.0.call(request));
        };
        let stated = wire::parse_fingerprint(stated.to_str().unwrap_or_default());
        let sender = Identity::of(request.extensions());
        let is_of_bill = BILLING_METHODS.contains(&request.uri().path());
        let shared = self.1.clone();
        // The call does nothing until it is awaited.
        let call = self.0.call(request);
        Box::pin(async move {
            let checked = async {
                let problem = "must be the 8 hex digits of the fingerprint of a pseudonymisation key";
                let stated = stated.map_err(|_| status::bad_field(proto::KEY_FINGERPRINT, problem))?;
                let sender = sender?;
                check_key_fingerprint(&shared, stated, &sender).await?;
                if is_of_bill { check_ledger_has_persons(&shared, &sender).await } else { Ok(()) }
            };
            match checked.await {
                Ok(()) => call.await,
                Err(refusal) => Ok(refusal.into_http()),
            }
        })
    }
}

/// Accepts a key that the ledger has, or any key while it has none. A stale state proves only the first case,
/// so the node catches up before it decides the others.
async fn check_key_fingerprint(
    shared: &NodeContext,
    stated: KeyFingerprint,
    sender: &Identity,
) -> Result<(), Status> {
    let is_recorded = || shared.read(|state| state.person_keys.get(()).map(|keys| keys.contains(&stated)));
    if is_recorded().await? == Some(true) {
        return Ok(());
    }
    for consistency in [Some(shared.caught_up()), None] {
        shared.wait_until_fresh(consistency.as_ref()).await?;
        if is_recorded().await? != Some(false) {
            return Ok(());
        }
    }
    Err(refusal(shared, stated, sender, ""))
}

/// Fails if the ledger has no persons, as after `cluster init` in place of `add-learner`, so that the client
/// tries its other nodes. Once a key is recorded, clients may enrol persons, but those that settle bills are
/// still refused.
async fn check_ledger_has_persons(shared: &NodeContext, sender: &Identity) -> Result<(), Status> {
    let settles = sender.is_institution() || sender.gateway_provinces().next().is_some();
    if shared
        .read(|state| state.persons.is_empty() && (settles || state.person_keys.get(()).is_none()))
        .await?
    {
        return Err(status::status(Reason::NotFormed, "this node's ledger has no persons"));
    }
    Ok(())
}

/// Counts and logs the refusal of a key.
pub(super) fn refusal(
    shared: &NodeContext,
    stated: KeyFingerprint,
    sender: &Identity,
    message: &str,
) -> Status {
    shared.counters.wrong_person_keys.fetch_add(1, Ordering::Relaxed);
    let sender = sender.name_and_serial();
    let fingerprint = wire::format_fingerprint(stated);
    tracing::error!(sender, fingerprint, "a client has another pseudonymisation key than the ledger");
    status::status(Reason::WrongPersonKey, message)
}
