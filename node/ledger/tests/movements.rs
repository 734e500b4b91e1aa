//! The movements of a month must add up to its obligations, whatever the size of the pages.

use crate::stage::Stage;
use ledger::query::movements::{Movement, MovementKind, PageLimits, page};
use ledger::state::{ObligationRecord, Use};
use ledger::{Area, Month, Position, Province, State};
use std::collections::{BTreeMap, BTreeSet};

const UNLIMITED: PageLimits = PageLimits { transactions: 1_000_000, rows: 1_000_000 };

/// Charged and refunded sums, by payer, payee and use.
type Lines = BTreeMap<(Area, Area, Use), (u128, u128)>;

fn obligations(state: &State, month: Month) -> Lines {
    let mut lines = Lines::new();
    for (&(_, payer, payee), debts) in state.obligations.iter().filter(|((of, ..), _)| *of == month) {
        let debts =
            Use::ALL.into_iter().zip(debts).filter(|(_, record)| **record != ObligationRecord::default());
        lines.extend(
            debts.map(|(usage, record)| {
                ((payer, payee, usage), (record.charged.get(), record.refunded.get()))
            }),
        );
    }
    lines
}

fn sums(rows: &[Movement]) -> Lines {
    let mut lines = Lines::new();
    for row in rows {
        let (charged, refunded) = lines.entry((row.payer, row.payee, row.usage)).or_default();
        match row.fen {
            0.. => *charged += u128::from(row.fen.unsigned_abs()),
            _ => *refunded += u128::from(row.fen.unsigned_abs()),
        }
    }
    lines
}

fn movements(state: &State, month: Month, province: Option<Province>, limits: PageLimits) -> Vec<Movement> {
    let mut rows = Vec::new();
    let mut after = None::<Position>;
    loop {
        let found = page(state, month, province, after, limits);
        rows.extend(found.rows);
        assert!(found.next.is_none() || found.next > after, "a page goes on");
        after = found.next;
        if after.is_none() {
            return rows;
        }
    }
}

/// Checks everything that must be true of each month.
fn check(state: &State, months: &BTreeSet<Month>) -> Vec<Movement> {
    let mut whole = Vec::new();
    for month in months {
        let all = movements(state, *month, None, UNLIMITED);
        assert_eq!(sums(&all), obligations(state, *month), "{month:?}");
        let names: Vec<_> = all.iter().map(|row| (row.position, row.line)).collect();
        assert!(names.is_sorted_by(|a, b| a < b), "in the order of the log, each name once");
        assert!(all.iter().all(|row| row.at.month() == *month && row.payer != row.payee && row.fen != 0));
        for transactions in [1, 2, 3, 7] {
            for rows in [1, 4, 1_000] {
                assert!(
                    movements(state, *month, None, PageLimits { transactions, rows }) == all,
                    "{transactions} looked at, {rows} rows"
                );
            }
        }
        for code in [32, 34, 37, 41] {
            let province = Province::new(code).expect("a province");
            let own = movements(state, *month, Some(province), PageLimits { transactions: 5, rows: 3 });
            let expected: Vec<Movement> = all.iter().filter(|row| row.concerns(province)).cloned().collect();
            assert_eq!(own, expected, "of {code}");
        }
        whole.extend(all);
    }
    whole
}

/// A small random generator with a fixed seed.
struct Rng(u64);

impl Rng {
    fn below(&mut self, sides: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % sides
    }

    fn choose<'a, T>(&mut self, of: &'a [T]) -> &'a T {
        &of[self.below(of.len())]
    }
}

/// People of four provinces who pay, give, move, and change their minds.
fn initial_stage() -> Stage {
    let mut stage = Stage::new();
    let commands = "world
        insure B resident zhengzhou 0
        insure C employee luoyang 20000
        insure D1 employee suzhou 90000
        insure D2 employee lianyungang 90000
        insure D3 employee hefei 90000
        insure D4 employee zhengzhou 90000
        relate R1 D1 B parent 30000
        relate R2 D2 B parent 20000
        relate R3 D3 B parent 20000
        relate R4 D4 B parent 20000
        relate R5 D1 C parent 9000
        relate R6 C D1 child 5000";
    let lines: Vec<&str> = commands.lines().map(str::trim).collect();
    let out = stage.run(&lines).expect("valid commands");
    assert!(!out.contains("refused"), "{out}");
    stage
}

/// A random command. It may refer to things that have ended, and is refused then.
fn random_commands(rng: &mut Rng, stage: &Stage, number: usize) -> Vec<String> {
    let persons = ["B", "C", "D1", "D2", "D3", "D4"];
    let person = *rng.choose(&persons);
    let institution = rng.choose(&["hospital", "pharmacy", "clinic", "drugstore"]);
    let amount = 1 + rng.below(4_000);
    let letter = *rng.choose(&['F', 'F', 'F', 'F', 'P']);
    let some = |rng: &mut Rng, letter: char| {
        let known: Vec<&String> = stage.named.keys().filter(|name| name.starts_with(letter)).collect();
        (!known.is_empty()).then(|| (*rng.choose(&known)).clone())
    };
    let command = match rng.below(100) {
        0..35 => format!(
            "settle as=P{number} id=P{number} beneficiary={person} institution={institution} amount={amount}"
        ),
        35..38 => format!(
            "pay-premium as=P{number} id=P{number} beneficiary={person} premium=resident year={} amount={amount}",
            2000 + number
        ),
        38..58 => match some(rng, 'P') {
            Some(payment) => {
                format!("refund as=F{number} id=F{number} payment={payment} amount={}", amount / 2 + 1)
            }
            None => "tick".into(),
        },
        58..68 => match some(rng, letter) {
            Some(original) => format!("reverse as=U{number} original={original}"),
            None => "tick".into(),
        },
        68..72 => format!(
            "move-within-province person={person} to={}",
            rng.choose(&["suzhou", "lianyungang", "zhengzhou", "luoyang"])
        ),
        72..76 => {
            let to = rng.choose(&["suzhou", "zhengzhou", "hefei", "jinan"]);
            return vec![
                format!("set-insurance-status person={person} status=stopped"),
                format!("apply-transfer as=T{number} person={person} to={to}"),
                format!("quietly accept-transfer case=T{number}"),
                format!("quietly send-transfer case=T{number}"),
            ];
        }
        76..92 => match some(rng, 'T') {
            Some(case) => {
                let transaction_type = rng.choose(&["receive", "complete", "complete", "fail", "abandon"]);
                format!("{transaction_type}-transfer case={case}")
            }
            None => "tick".into(),
        },
        92..94 => {
            let donor = rng.choose(&persons[2..]);
            return vec![
                format!("propose-relation as=R{number} donor={donor} beneficiary=B kinship=parent"),
                format!("quietly accept-relation relation=R{number}"),
                format!("quietly set-quota relation=R{number} amount={amount}"),
            ];
        }
        94 => format!("release-relation relation={}", some(rng, 'R').expect("some")),
        95 if number > 150 => format!("register-death person={person}"),
        95.. => format!("wait {}h", 1 + rng.below(200)),
    };
    vec![command]
}

#[test]
fn movements_add_up_to_the_obligations_of_every_month() {
    let mut kinds: BTreeMap<(MovementKind, bool, bool), u32> = BTreeMap::new();
    for seed in 0..12 {
        let mut rng = Rng(seed);
        let mut stage = initial_stage();
        let mut months = BTreeSet::from([stage.now.month(), stage.now.month().previous()]);
        for number in 0..220 {
            let lines = random_commands(&mut rng, &stage, number);
            for line in lines {
                // A refused step has no record, so later steps that refer to it are refused as well.
                if stage.run(&[&line]).is_err() {
                    break;
                }
            }
            months.insert(stage.now.month());
        }
        for row in check(&stage.state, &months) {
            *kinds.entry((row.kind, row.fen > 0, row.case.is_some())).or_default() += 1;
        }
        let carried = stage.state.portability.len();
        println!("seed {seed}: {} months, {carried} cases carried lines", months.len());
    }
    println!("{kinds:?}");
    use MovementKind::{Payment, Portability, Refund, Undoing};
    let seen: Vec<_> = kinds.into_keys().collect();
    let expected = [
        (Payment, true, false),
        (Refund, false, false),
        (Undoing, true, false),
        (Portability, false, false),
        (Portability, true, false),
        (Portability, true, true),
    ];
    assert_eq!(seen, expected, "all kinds came up, each on its side");
}

#[test]
fn a_row_says_where_its_money_went() {
    let mut stage = Stage::new();
    let commands = "world
        insure son employee suzhou 50000
        insure mother resident zhengzhou 0
        relate R son mother parent 1000
        settle as=P beneficiary=mother institution=hospital amount=600
        settle as=Q beneficiary=son institution=hospital amount=300
        set-insurance-status person=son status=stopped
        apply-transfer as=C person=son to=jinan
        accept-transfer case=C
        send-transfer case=C
        at 2026-04-02 09:00
        refund as=F1 payment=P amount=20
        refund as=F2 payment=Q amount=30
        at 2026-05-01 00:00
        receive-transfer case=C
        refund as=F3 payment=P amount=40
        complete-transfer as=E case=C
        at 2026-06-01 09:00
        refund as=F4 id=F4 payment=P amount=50
        reverse as=U original=F4";
    let lines: Vec<&str> = commands.lines().map(str::trim).collect();
    let out = stage.run(&lines).expect("valid commands");
    assert!(!out.contains("refused"), "{out}");
    let months: BTreeSet<Month> = (2..=7).map(|month| Month::new(2026, month).expect("a month")).collect();
    let rows = check(&stage.state, &months);
    let name = |position: Position| {
        let found = stage.named.iter().find(|(_, named)| **named == position);
        found.map_or_else(|| position.to_string(), |(name, _)| name.clone())
    };
    let described: Vec<String> = rows
        .iter()
        .map(|row| {
            let of = row.payment.map_or_else(|| name(row.case.expect("of one of them").0), |id| name(id.0));
            let through = row.relation.map_or_else(String::new, |id| format!(" through {}", name(id.0)));
            let (_, month, date) = row.at.day().civil();
            format!(
                "{month}-{date} {}.{} {:?} of {of}: {} to {} {}{through}",
                name(row.position),
                row.line,
                row.kind,
                row.payer,
                row.payee,
                row.fen
            )
        })
        .collect();
    assert_eq!(
        described,
        [
            "3-1 P.0 Payment of P: 320500 to 410100 600 through R",
            "3-1 Q.0 Payment of Q: 320500 to 410100 300",
            "4-2 F1.0 Refund of P: 320500 to 410100 -20 through R",
            "4-2 F2.0 Refund of Q: 320500 to 410100 -30",
            "5-1 F3.0 Refund of P: 320500 to 410100 -40 through R",
            "5-1 F3.1 Portability of P: 320500 to 370100 40 through R",
            "5-1 E.0 Portability of C: 320500 to 370100 50",
            "6-1 F4.0 Refund of P: 320500 to 410100 -50 through R",
            "6-1 F4.1 Portability of P: 320500 to 370100 50 through R",
            "6-1 U.0 Undoing of P: 320500 to 410100 50 through R",
            "6-1 U.1 Portability of P: 320500 to 370100 -50 through R",
        ]
    );
    // Days and months without entries have no rows.
    let none = page(&stage.state, Month::new(2026, 2).expect("a month"), None, None, UNLIMITED);
    assert!(none.rows.is_empty() && none.next.is_none());
}

#[test]
fn a_payer_of_a_raised_bill_numbers_its_row_as_the_payee_does() {
    let mut stage = Stage::new();
    let commands = [
        "world",
        "activate-rules level=8",
        "insure daughter employee suzhou 100",
        "insure son employee hefei 200",
        "insure father resident zhengzhou 0",
        "relate R daughter father parent 100",
        "revise-bill bill=A revision=1 beneficiary=father amount=100",
        "relate S son father parent 200",
        "revise-bill bill=A revision=2 beneficiary=father amount=300",
    ];
    stage.run(&commands).expect("the commands are known");
    let rows_of = |code| movements(&stage.state, stage.state.time().month(), Province::new(code), UNLIMITED);
    let [anhui, henan] = [34, 41].map(rows_of);
    assert_eq!(anhui.len(), 1, "the son pays 200");
    assert_eq!((henan.last(), anhui[0].line), (anhui.first(), 2));
}
