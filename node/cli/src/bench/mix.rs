//! Reads the share of each kind of transaction.

use program::spelling::nearest;
use workload::{Kind, RequestMix};

/// The mix of a province set up as recommended.
pub const DEFAULT: &str = "bill=70,revise=20,fund_quota=10";

const KINDS: [(&str, Kind); 6] = [
    ("bill", Kind::Bill),
    ("revise", Kind::Revise),
    ("fund_quota", Kind::FundQuota),
    ("settle", Kind::Settle),
    ("refund", Kind::Refund),
    ("set_quota", Kind::SetQuota),
];

/// Reads weights by name, such as [`DEFAULT`].
pub fn parse(text: &str) -> Result<RequestMix, String> {
    let mut weights = KINDS.map(|(_, kind)| (kind, 0));
    for part in text.split(',') {
        let (name, weight) = part.split_once('=').ok_or_else(|| format!("write it like {DEFAULT}"))?;
        let Some(index) = KINDS.iter().position(|(known, _)| *known == name.trim()) else {
            let hint = nearest(name, KINDS.iter().map(|(known, _)| *known));
            let hint = hint.unwrap_or("bill, revise, fund_quota");
            return Err(format!("{name:?} is not in the mix; did you mean {hint}?"));
        };
        let (_, slot) = &mut weights[index];
        *slot = weight.trim().parse().map_err(|_| format!("{weight:?} is no weight"))?;
    }
    if weights.iter().all(|(_, weight)| *weight == 0) {
        return Err("at least one weight must be above 0".into());
    }
    if weights.iter().any(|(_, weight)| *weight > 1_000_000) {
        return Err("a weight is at most 1000000".into());
    }
    Ok(RequestMix(weights.into_iter().filter(|(_, weight)| *weight > 0).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mix_is_weights_by_name() {
        let mix = RequestMix(vec![(Kind::Bill, 70), (Kind::Revise, 20), (Kind::FundQuota, 10)]);
        assert_eq!(parse(DEFAULT), Ok(mix));
        for bad in ["", "settle", "settle=x", "setle=1", "settle=0", "settle=-1", "settle=99999999"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
        assert!(parse("setle=1").is_err_and(|text| text.contains("did you mean settle?")));
    }
}
