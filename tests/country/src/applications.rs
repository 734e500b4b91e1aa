//! Donors learn what has become of their applications for quota.

use crate::country::Country;
use crate::deployment::ledger::ANSWER_TIMEOUT;
use crate::expected::relation::{Application, Relation};
use crate::money::{fen, text};
use crate::story::Subject;
use tests::harness::wait_for;

const LOOKED_UP: &str = "a donor looks her quota up, because a refund was undone after a reduction";

/// The donors of the present family, or of all, wait for the answers to their applications.
pub async fn read_answers(country: &mut Country) {
    let subject = country.story.subject.clone();
    for index in 0..country.relations.len() {
        let family = country.people[country.relations[index].donor].family;
        if subject.family.is_none_or(|present| present == family) {
            country.story.subject = Subject::family(family);
            read_answer(country, index).await;
            look_up_if_uncertain(country, index).await;
        }
    }
    country.story.subject = subject;
}

/// An application must be funded, unless the book has refused it.
async fn read_answer(country: &mut Country, index: usize) {
    let Some(application) = country.relations[index].application.take() else { return };
    let Application { id, amount, expires, area } = application;
    let app = country.people[country.relations[index].donor].app();
    let path = format!("/v1/applications/{id}");
    let ended = async || {
        Some(country.read(&app, &path).await["application"].take())
            .filter(|found| found["state"] != "APPLICATION_STATE_OPEN")
    };
    let answer = wait_for(ANSWER_TIMEOUT, format!("the answer to the application {id}"), ended).await;
    country.tell(format!("the application {id} is {} {}", answer["state"], answer["reason"]));
    if answer["state"] == "APPLICATION_STATE_FUNDED" {
        return country.relations[index].grant(amount, expires);
    }
    let book = &country.province(area).systems.as_ref().expect("a book").book;
    let refused = book.lock().declined.get(&format!("gongji:A:{id}")).copied();
    let is_explained = refused.is_some_and(|reason| text(&answer["reason"]).ends_with(reason));
    country.ensure(is_explained, "an application has ended without a reason of the book");
}

async fn look_up_if_uncertain(country: &mut Country, index: usize) {
    let Relation { id, donor, unused, uncertain: uncertain @ 1.., .. } = country.relations[index].clone()
    else {
        return;
    };
    let shown =
        country.read(&country.people[donor].app(), &format!("/v1/relations/{id}")).await["relation"].take();
    country.ensure(
        (unused - uncertain..=unused).contains(&fen(&shown["unused"])),
        "an undone refund has changed a quota wrongly",
    );
    let relation = &mut country.relations[index];
    relation.unused = fen(&shown["unused"]);
    relation.used = fen(&shown["used"]);
    relation.uncertain = 0;
    country.story.counts.add(LOOKED_UP);
}
