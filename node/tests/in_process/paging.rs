//! A row that stays in a list comes exactly once, whatever changes between the pages.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, bind, month, populate, yuan};
use crate::single_node::SingleNode;
use client::v1::Side;
use client::{Caller, Insurance, Kinship, PagedQuestion, Pages};
use std::fmt::Debug;

const ACTIVE: usize = 3;
const RELATIONS: usize = 5;

#[derive(Clone, Copy, Debug)]
enum Change {
    End(usize),
    Accept(usize),
    ReverseOrder,
}

/// Reads a list with one row to a page, and makes a change after some pages.
async fn read_around<Q: PagedQuestion>(list: Pages<Q>, pages: usize, change: impl Future) -> Vec<Q::Row> {
    let mut list = list.page_size(1);
    let mut rows = Vec::new();
    for _ in 0..pages {
        rows.extend(list.next().await.expect("a page").expect("there are more").value);
    }
    change.await;
    rows.extend(list.all().await.expect("the other pages"));
    rows
}

async fn new_employee(one: &SingleNode) -> String {
    let person = one.id().to_string();
    one.done(one.acting_as(Caller::agency(SUZHOU)).enrol_person(&person, Insurance::Employee, SUZHOU)).await;
    one.done(one.acting_as(Caller::person(&person)).activate_wallet(&person)).await;
    person
}

async fn check_relations(one: &SingleNode, relatives: &[String], side: Side, pages: usize, change: Change) {
    let person = new_employee(one).await;
    let own = one.acting_as(Caller::person(&person));
    let mut relations = Vec::new();
    for relative in relatives {
        let [donor, beneficiary] =
            if side == Side::Donor { [&person, relative] } else { [relative, &person] };
        let proposal =
            one.acting_as(Caller::person(relative)).propose_relation(donor, beneficiary, Kinship::Sibling);
        relations.push(one.done(proposal).await.relation().expect("a relation").to_owned());
    }
    for relation in &relations[..ACTIVE] {
        one.done(own.accept_relation(relation)).await;
    }

    let make_change = async {
        match change {
            Change::End(row) if row < ACTIVE => one.done(own.release_relation(relations.remove(row))).await,
            Change::End(row) => one.done(own.decline_relation(relations.remove(row))).await,
            Change::Accept(row) => one.done(own.accept_relation(&relations[row])).await,
            Change::ReverseOrder => {
                one.done(own.set_priority(&person, relations[..ACTIVE].iter().rev())).await
            }
        }
    };
    let rows = read_around(one.client.relations(&person, side), pages, make_change).await;
    let counts = relations.iter().map(|relation| rows.iter().filter(|row| row.relation == *relation).count());
    assert_eq!(Vec::from_iter(counts), vec![1; relations.len()], "{side:?}: {change:?} after {pages} pages");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn relations_may_end_begin_and_change_their_order_between_pages() {
    let dir = tempfile::tempdir().expect("a folder");
    let one = SingleNode::formed(dir.path()).await;
    populate(&one, yuan("1.00")).await;
    let mut relatives = Vec::new();
    for _ in 0..RELATIONS {
        relatives.push(new_employee(&one).await);
    }
    for pages in 1..RELATIONS {
        for change in (0..RELATIONS).map(Change::End).chain((ACTIVE..RELATIONS).map(Change::Accept)) {
            check_relations(&one, &relatives, Side::Beneficiary, pages, change).await;
            check_relations(&one, &relatives, Side::Donor, pages, change).await;
        }
        check_relations(&one, &relatives, Side::Beneficiary, pages, Change::ReverseOrder).await;
    }
}

async fn check_history<Q: PagedQuestion<Row: Debug + PartialEq>>(list: Pages<Q>, change: impl Future) {
    let before = list.clone().all().await.expect("a list");
    let rows = read_around(list, 1, change).await;
    assert!(before.len() > 1 && rows.starts_with(&before), "{before:?} became {rows:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn histories_may_grow_between_pages() {
    let dir = tempfile::tempdir().expect("a folder");
    let one = SingleNode::formed(dir.path()).await;
    populate(&one, yuan("100.00")).await;
    bind(&one, yuan("10.00")).await;
    let relation =
        one.client.relations(DAUGHTER, Side::Donor).all().await.expect("a list").remove(0).relation;
    let give_and_pay = async || {
        one.done(one.acting_as(Caller::person(DAUGHTER)).set_quota(&relation, yuan("1.00"))).await;
        one.done(one.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan("1.00"))).await;
    };
    give_and_pay().await;
    check_history(one.client.grants(DAUGHTER), give_and_pay()).await;
    check_history(one.client.payments(DAUGHTER, Side::Donor), give_and_pay()).await;
    check_history(one.client.payments(FATHER, Side::Beneficiary), give_and_pay()).await;
    check_history(one.client.movements(month(&one)), give_and_pay()).await;
}
