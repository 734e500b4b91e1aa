//! The moments at which a tick is due without anything that expires (rule `outside-changeover`).

use crate::stage::Stage;
use ledger::stamp::HOUR_MS;
use ledger::{changeover_due, tick_due};

fn stage_after(commands: &[&str]) -> Stage {
    let mut stage = Stage::new();
    stage.run(&["world"]).expect("a valid command");
    stage.run(commands).expect("valid commands");
    stage
}

#[test]
fn a_tick_is_due_once_at_the_date_of_a_changeover() {
    for (level, is_due) in [("activate-rules level=5", false), ("activate-rules level=6", true)] {
        let mut stage = stage_after(&[level, "set-account-keeping province=32 outside=yes effective=+1h"]);
        let date = stage.now.plus_ms(HOUR_MS);
        assert!(!tick_due(&stage.state, stage.now.plus_ms(HOUR_MS - 1)), "{level}");
        assert_eq!(changeover_due(&stage.state, date), is_due, "{level}");
        assert_eq!(tick_due(&stage.state, date), is_due, "{level}");
        stage.run(&["wait 1h", "tick"]).expect("valid commands");
        assert!(!tick_due(&stage.state, date.plus_ms(1)), "{level}");
    }
}

#[test]
fn a_tick_is_due_until_no_direct_aid_is_left() {
    let mut stage = stage_after(&[
        "activate-rules level=5",
        "set-province-terms province=32 direct-aid=yes",
        "set-account-keeping province=32 outside=yes",
    ]);
    assert!(!tick_due(&stage.state, stage.now));
    stage.run(&["activate-rules level=6"]).expect("a valid command");
    assert!(tick_due(&stage.state, stage.now));
    stage.run(&["tick"]).expect("a valid command");
    assert!(!tick_due(&stage.state, stage.now));
}
