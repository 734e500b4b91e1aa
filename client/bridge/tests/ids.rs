//! Ids change hands in the ledger, and the book follows late. No stranger's account is touched meanwhile.

use crate::either::Either;
use crate::nation::Nation;
use crate::province::Running;
use crate::{run, until};
use bridge::settings::Dialect;
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{self, ApplicationState, DeclineReason, Insurance};
use futures::future::join_all;
use std::time::SystemTime;
use workload::Family;

/// The families of a province. Each donor has 1000.00, and a quota of 400.00.
struct Story<'a> {
    nation: &'a Nation,
    province: &'a Either,
    /// She was enrolled under the number of somebody else.
    mistaken: &'a Family,
    bystander: &'a Family,
    /// He has paid, and then ended his relation.
    idle: &'a Family,
}

fn stories<'a>(nation: &'a Nation, provinces: &'a [Either; 2], families: &'a [Family]) -> [Story<'a>; 2] {
    [0, 1].map(|index| {
        let [mistaken, bystander, idle] = [0, 2, 4].map(|number| &families[number + index]);
        Story { nation, province: &provinces[index], mistaken, bystander, idle }
    })
}

async fn await_metric(bridge: &Running, name: &str, value: f64) {
    until(&format!("{name} = {value}"), async || bridge.metric(name).await == value).await;
}

impl Story<'_> {
    async fn correct(&self, call: Call) {
        self.nation.everybody.done((Caller::province(self.province.code()), call)).await;
    }

    fn right_id(&self) -> String {
        format!("00000000-0000-4000-8000-0000000000{}", self.province.code())
    }

    async fn free_the_number(&self) {
        let id = self.mistaken.donor.clone();
        self.correct(Call::FreeId(v1::FreeId { id, new_id: Some(self.right_id()), file: "SZ-1".into() }))
            .await;
    }

    /// Enrols the true owner of the number, who helps the bystander's relative.
    async fn enrol_true_owner(&self) -> Family {
        let everybody = &self.nation.everybody;
        let mut family = self.bystander.clone();
        family.donor.clone_from(&self.mistaken.donor);
        let requests =
            workload::enrol(&family.donor, Insurance::Employee, family.donor_area, 0, SystemTime::now());
        for request in requests.into_iter().filter(|(_, call)| !matches!(call, Call::CreditAccount(_))) {
            everybody.done(request).await;
        }
        family.relation = everybody.done(family.propose()).await.relation().expect("a relation").into();
        everybody.done(workload::accept(&family.beneficiary, &family.relation)).await;
        family
    }

    async fn correct_the_book(&self) {
        self.province.renumber(&self.mistaken.donor, &self.right_id()).await;
        self.province.open(&self.mistaken.donor, 70_000).await;
    }

    async fn is_blocked(&self, family: &Family) {
        let everybody = &self.nation.everybody;
        let application = everybody.await_application(&everybody.apply(family, 2_000).await).await;
        assert_eq!(application.reason(), DeclineReason::AccountBlocked, "{}", self.province.code());
    }

    async fn is_funded(&self, family: &Family) {
        let everybody = &self.nation.everybody;
        let application = everybody.await_application(&everybody.apply(family, 2_000).await).await;
        assert_eq!(application.state(), ApplicationState::Funded, "{}", self.province.code());
    }

    /// Afterwards, each donor has paid 100.00, and no bridge runs.
    async fn begin(&self) {
        let Story { nation, province, mistaken, bystander, idle } = *self;
        province.take_over(nation, &[&mistaken.donor, &bystander.donor, &idle.donor]).await;
        let _bridge = province.run().await;
        for family in [mistaken, bystander, idle] {
            nation.everybody.pay(family, 10_000).await;
        }
        nation.everybody.done(workload::release(&idle.donor, &idle.relation)).await;
        province.await_balance(&mistaken.donor, 90_000, 30_000).await;
        province.await_balance(&bystander.donor, 90_000, 30_000).await;
        province.await_balance(&idle.donor, 90_000, 0).await;
    }

    /// Two strangers are joined under the id of the idle one. The book knows nothing of it.
    async fn join_and_undo(&self) -> Running {
        let Story { nation, province, bystander, idle, .. } = *self;
        let join = v1::ReplaceId {
            person: bystander.donor.clone(),
            new_id: idle.donor.clone(),
            file: "SZ-2".into(),
        };
        self.correct(Call::ReplaceId(join)).await;
        nation.everybody.pay(bystander, 1_000).await;
        let bridge = province.run().await;
        await_metric(&bridge, "refused_accounts", 1.0).await;

        self.correct(Call::UndoJoin(v1::UndoJoin { person: idle.donor.clone(), file: "SZ-3".into() })).await;
        province.await_balance(&bystander.donor, 89_000, 29_000).await;
        province.await_balance(&idle.donor, 90_000, 0).await;
        province.confirm(&idle.donor).await;
        province.assert_agrees(nation, &bridge).await;
        bridge
    }

    async fn free_a_number_long_before_the_book(&self, mut bridge: Running) {
        let Story { nation, province, mistaken, bystander, .. } = *self;
        let everybody = &nation.everybody;
        let wrong_id = &mistaken.donor;
        self.free_the_number().await;
        let true_owner = self.enrol_true_owner().await;
        self.is_blocked(&true_owner).await;
        match province {
            Either::Http(by_http) => {
                province.expect("compare", 8, &format!("{},FREED_ID", self.right_id())).await;
                drop(bridge);
                std::fs::remove_dir_all(&by_http.store).expect("removed");
                bridge = province.run().await;
                self.is_blocked(&true_owner).await;
                await_metric(&bridge, "refused_accounts", 1.0).await;
            }
            Either::Procedures(_) => {
                await_metric(&bridge, "freed_ids", 1.0).await;
                province.expect(&format!("confirm-id {}", bystander.donor), 9, "no such freed id").await;
            }
        }
        self.is_funded(bystander).await;
        province.await_balance(wrong_id, 90_000, 30_000).await;

        self.correct_the_book().await;
        province.confirm(wrong_id).await;
        self.is_funded(&true_owner).await;
        await_metric(&bridge, "uncovered_accounts", 0.0).await;
        everybody.pay(mistaken, 500).await;
        everybody.done(workload::release(&self.right_id(), &mistaken.relation)).await;
        province.await_balance(&self.right_id(), 89_500, 0).await;
        province.await_balance(wrong_id, 70_000, 2_000).await;
        province.assert_agrees(nation, &bridge).await;
        assert!(!bridge.server.stderr().contains(wrong_id));
    }
}

#[test]
#[ignore = "needs database servers"]
fn a_freed_number_and_an_undone_join_touch_no_strangers_account() {
    run(async |seed| {
        let (nation, provinces) = Either::start_both(Dialect::Postgresql).await;
        let families = nation.families(seed, 6, 100_000, 40_000).await;
        join_all(stories(&nation, &provinces, &families).map(async |story| {
            story.begin().await;
            let bridge = story.join_and_undo().await;
            story.free_a_number_long_before_the_book(bridge).await;
        }))
        .await;
        nation.audit();
    });
}

#[test]
#[ignore = "needs database servers"]
fn a_freeing_that_the_bridge_misses_or_a_restore_loses_charges_nobody_else() {
    run(async |seed| {
        let (mut nation, provinces) = Either::start_both(Dialect::Mysql).await;
        let families = nation.families(seed, 6, 100_000, 40_000).await;
        join_all(stories(&nation, &provinces, &families).map(async |story| story.begin().await)).await;
        let backup = nation.save_backup();

        // The bridges learn of the freeing from a list.
        let bridges = join_all(stories(&nation, &provinces, &families).map(async |story| {
            let Story { nation, province, mistaken, .. } = story;
            story.free_the_number().await;
            story.enrol_true_owner().await;
            nation.everybody.pay(mistaken, 1_000).await;
            story.correct_the_book().await;
            province.list_again("taken over").await;
            province.confirm(&mistaken.donor).await;
            let bridge = province.run().await;
            province.await_balance(&story.right_id(), 89_000, 29_000).await;
            province.assert_agrees(nation, &bridge).await;
            bridge
        }))
        .await;

        // The ledger has her under the wrong number again, which the books have given to its true owner.
        nation.restore(&backup).await;
        for (story, bridge) in stories(&nation, &provinces, &families).iter().zip(&bridges) {
            let Story { nation, province, mistaken, .. } = *story;
            await_metric(bridge, "refused_accounts", 1.0).await;
            province.await_balance(&mistaken.donor, 70_000, 0).await;
            story.free_the_number().await;
            province.await_balance(&story.right_id(), 90_000, 30_000).await;
            province.confirm(&mistaken.donor).await;
            province.assert_agrees(nation, bridge).await;
            province.await_balance(&mistaken.donor, 70_000, 0).await;
        }
    });
}
