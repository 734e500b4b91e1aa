//! The counters' work that a restore loses, and that their desks repeat.

use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::{ANSWER_TIMEOUT, Role};
use crate::expected::relation::Relation;
use crate::judge::decision_id;
use crate::money::items;
use crate::parties::people::Status;
use crate::steps::{families, lives, quotas};
use crate::story::Subject;
use tests::harness::wait_for;

pub const REPEATED: &str = "a desk sends an item again that a restore has lost";
const FAMILIES: usize = 3;

/// The first family parts and binds again, the second one gives, and in the third one a clerk registers a
/// death by mistake.
pub async fn work(country: &mut Country) {
    country.is_app_used = Some(false);
    let mut served = Vec::new();
    for index in 0..country.relations.len() {
        let Relation { donor, beneficiary, is_active, .. } = country.relations[index];
        let family = country.people[donor].family;
        let is_plain = |person| country.is_current(person) && country.people[person].status == Status::Normal;
        let is_at_home = country.people[donor].account_area == Some(country.people[donor].area);
        let fits =
            is_active && is_plain(donor) && is_plain(beneficiary) && is_at_home && !country.is_inside(donor);
        if !fits || served.contains(&family) || served.len() == FAMILIES {
            continue;
        }
        country.story.begin_step();
        country.story.subject = Subject::family(family);
        match served.len() {
            0 => {
                families::release(country, index).await;
                families::propose(country, donor, beneficiary).await;
            }
            1 => _ = quotas::raise(country, index).await,
            _ => lives::mistake_death(country, donor).await,
        }
        served.push(family);
    }
    country.is_app_used = None;
    country.story.subject = Subject::default();
    read_answers(country).await;
}

/// Waits until the desks have reported. The clerks then find the items from `first` on done again, with new
/// ids.
pub async fn wait_for_repetition(country: &mut Country, first: usize) {
    for province in &country.provinces {
        let path = format!("/v2/restore?province={}", province.code);
        let has_reported = async || {
            let found = country.read(&Role::Nation, &path).await;
            let programs = items(&found["restore"]["checklist"]["programs"]);
            (!programs.is_empty() && programs.iter().all(|program| program["has_repeated"] == true))
                .then_some(())
        };
        wait_for(ANSWER_TIMEOUT, format!("the report of desk {}", province.code), has_reported).await;
    }
    for number in first..country.sent_items.len() {
        let sent = &country.sent_items[number];
        let path = format!("/desk/items/{}", sent.id);
        let item = country.desk(sent.team.maker).get(sent.team.maker, &path).await.json();
        let [old, new] = [&sent.results[0], &item["steps"][0]["result"]];
        if old["outcome"] != "OUTCOME_DONE" {
            continue;
        }
        let [lost, successor] = [old, new].map(decision_id);
        // The donor has heard that her book declined the quota, so it is not asked for again.
        if item["state"] == "declined" && successor == lost {
            continue;
        }
        country
            .ensure(new["outcome"] == "OUTCOME_DONE" && successor != lost, &format!("not repeated: {item}"));
        country.tell(format!("the desk has sent {lost} again, as {successor}"));
        country.story.counts.add(REPEATED);
        if let Some(relation) = country.relations.iter_mut().find(|relation| relation.id == lost) {
            relation.id = successor;
        }
    }
}
