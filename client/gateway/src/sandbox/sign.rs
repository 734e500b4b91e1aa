//! 9001 and 9002: an operator signs in and out (签到、签退).

use super::Context;
use crate::clock;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::message::{Output, Request};
use std::time::{Duration, SystemTime};

/// The time for which `TEST-SIGN-EXPIRE` accepts a sign-in.
const SIGN_IN_LIFETIME: Duration = Duration::from_secs(120);

/// The number of a sign-in is its time.
pub(super) fn sign_in(context: &Context<'_>) -> Result<Output, GatewayError> {
    context.request.input(&["signIn"])?.required("opter_no")?;
    let signed = Fields::default()
        .with("sign_no", clock::seconds(context.now).to_string())
        .with("sign_time", clock::date_time(context.now));
    Ok(Output::with("signinoutb", signed))
}

/// Signs out.
pub(super) fn sign_out(context: &Context<'_>) -> Result<Output, GatewayError> {
    context.request.input(&["signOut"])?;
    Ok(Output::with("signoutoutb", Fields::default().with("sign_time", clock::date_time(context.now))))
}

/// True if the operator has signed in within the last two minutes.
pub(super) fn has_fresh_sign_in(request: &Request, now: SystemTime) -> bool {
    let signed = request.sign_no.as_deref().and_then(|number| number.parse::<u64>().ok());
    signed.is_some_and(|signed| clock::seconds(now).abs_diff(signed) <= SIGN_IN_LIFETIME.as_secs())
}
