//! A ledger whose obligations are set directly.

use ledger::command::{KinshipScope, Policy};
use ledger::digest::Digest;
use ledger::query::clearing::{self, ProvincePosition};
use ledger::rules::{AdjustPrepayment, ClosePeriod, FundPrepayment, Genesis, RegisterProvince};
use ledger::state::{ClearingRecord, ObligationRecord, PrepaymentRecord, Use};
use ledger::{
    Area, At, Call, Caller, Event, Fen, Month, Outcome, Province, Refusal, RequestId, Stamp, State, Sum,
    Transaction, apply,
};
use std::collections::BTreeMap;

/// A ledger that began in March 2026, with provinces 32, 34, 41 and 51.
pub struct ClearingTest {
    pub state: State,
    pub now: Stamp,
    pub index: u64,
}

impl ClearingTest {
    pub fn new(policy: Policy) -> ClearingTest {
        let mut test = ClearingTest {
            state: State::new(),
            now: Month { year: 2026, month: 3 }.start().plus_ms(1),
            index: 0,
        };
        test.expect_done(Caller::National, Call::Genesis(Genesis { cluster: [7; 16], policy }));
        for code in [32, 34, 41, 51] {
            let province = province(code);
            let kinship = KinshipScope::Wide;
            test.expect_done(
                Caller::National,
                Call::RegisterProvince(RegisterProvince { province, kinship, effective: None }),
            );
        }
        test
    }

    pub fn submit(&mut self, caller: Caller, call: Call) -> Outcome {
        self.index += 1;
        let mut request = RequestId::earliest_at(self.now.0);
        request.0[8..].copy_from_slice(&self.index.to_be_bytes());
        let at = At { index: self.index, stamp: self.now };
        let transaction = Transaction { request, caller, not_after: None, signature: vec![], call };
        apply(&mut self.state, at, &[transaction]).remove(0).outcome
    }

    pub fn expect_done(&mut self, caller: Caller, call: Call) -> Vec<Event> {
        match self.submit(caller, call.clone()) {
            Outcome::Done(events) => events.into_vec(),
            Outcome::Refused(refusal, _) => panic!("{call:?}: {refusal:?}"),
        }
    }

    pub fn expect_refused(&mut self, caller: Caller, call: Call, refusal: Refusal) {
        let outcome = self.submit(caller, call.clone());
        assert!(matches!(outcome, Outcome::Refused(given, _) if given == refusal), "{call:?}: {outcome:?}");
    }

    pub fn owe(&mut self, month: Month, payer: Area, payee: Area, usage: Use, charged: u128, refunded: u128) {
        self.owe_all(month, [(payer, payee, usage, charged, refunded)]);
    }

    pub fn owe_all(&mut self, month: Month, debts: impl IntoIterator<Item = (Area, Area, Use, u128, u128)>) {
        for (payer, payee, usage, charged, refunded) in debts {
            let record = ObligationRecord { charged: Sum::new(charged), refunded: Sum::new(refunded) };
            self.state.obligations.get_or_default((month, payer, payee))[usage as usize - 1] = record;
        }
        // Loading the parts rebuilds the indexes.
        let mut again = State::new();
        for part in self.state.parts() {
            let bytes = part.bytes().expect("a part that is there");
            again.load_part(part.name(), &bytes).expect("a part");
        }
        again.finish_loading();
        self.state = again;
    }

    /// The sum of the hashes of all obligations of a month.
    pub fn digest(&self, month: Month) -> Digest {
        let obligations = clearing::obligations(&self.state, month, None, usize::MAX).into_iter();
        let digests = obligations.map(|obligation| {
            obligation.record.digest(month, obligation.payer, obligation.payee, obligation.usage)
        });
        digests.fold(Digest::default(), Digest::plus)
    }

    pub fn close(&mut self, month: Month) -> Vec<Event> {
        self.expect_done(Caller::National, Call::ClosePeriod(ClosePeriod { month }))
    }

    pub fn fund(&mut self, code: u8, size: u64, amount: u64) {
        let province = province(code);
        self.expect_done(
            Caller::National,
            Call::AdjustPrepayment(AdjustPrepayment { province, size: fen(size) }),
        );
        if amount > 0 {
            let call = Call::FundPrepayment(FundPrepayment { province, amount: fen(amount) });
            self.expect_done(Caller::Province(province), call);
        }
    }

    pub fn prepayment(&self, code: u8) -> PrepaymentRecord {
        *self.state.funds.get(province(code)).expect("a fund")
    }

    pub fn line(&self, month: Month, payer: Area, payee: Area) -> ClearingRecord {
        self.state.lines.get((month, payer, payee)).expect("a line")
    }

    /// All lines, in pages of three.
    pub fn lines(&self, month: Month) -> BTreeMap<(Area, Area), ClearingRecord> {
        let mut all = BTreeMap::new();
        let mut after = None;
        loop {
            let page = clearing::lines(&self.state, month, after, 3);
            let Some(last) = page.last() else { return all };
            after = Some((last.payer, last.payee));
            for line in page {
                assert!(all.insert((line.payer, line.payee), line.record).is_none(), "a line twice");
            }
        }
    }

    pub fn positions(&self, month: Month) -> Vec<ProvincePosition> {
        let positions = clearing::positions(&self.state, month);
        assert_eq!(positions.provinces.iter().map(ProvincePosition::net).sum::<i128>(), 0);
        positions.provinces
    }
}

pub fn province(code: u8) -> Province {
    Province::new(code).expect("a province")
}

pub fn area(code: u32) -> Area {
    Area::new(code).expect("an area")
}

pub fn fen(amount: u64) -> Fen {
    Fen::new(amount).expect("an amount")
}

pub fn suzhou() -> Area {
    area(320_500)
}

pub fn lianyungang() -> Area {
    area(320_700)
}

pub fn hefei() -> Area {
    area(340_100)
}

pub fn zhengzhou() -> Area {
    area(410_100)
}
