//! Each province loads its daily exports with `gongji load`: late, twice, and in any order between the
//! provinces.

use super::till;
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::deployment::programs::Invocation;
use crate::expected::enrolment::{NEEDS_MOVE, Verdict, verdict};
use crate::parties::people::Status;
use crate::parties::register::{Entry, Export};
use crate::story::Subject;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};
use serde_json::{Value, json};
use std::fs;
use tests::program;

pub const ARRIVED: &str = "an export moves a person from another province";
pub const CONFLICT: &str = "an export lists a conflict";
pub const REPEATED: &str = "an export is loaded twice";
const HEADINGS: &str = "CERTNO,INSUTYPE,POOLAREA_NO,PSN_INSU_STAS,VALI_FLAG,OPT_TIME\n";

fn codes(country: &Country) -> Vec<&'static str> {
    country.provinces.iter().map(|province| province.code).collect()
}

/// A province writes a file, and loads it later.
pub async fn write(country: &mut Country) -> Option<()> {
    let code = *codes(country).choose(&mut country.rng)?;
    let is_whole = country.chance(0.5);
    country.province_mut(code).register.export(is_whole);
    Some(())
}

/// A province loads its oldest file, or the last one again.
pub async fn load_next(country: &mut Country) -> Option<()> {
    let code = *codes(country).choose(&mut country.rng)?;
    if country.chance(0.15) {
        country.story.counts.add(REPEATED);
        load(country, code).await;
    } else {
        deliver(country, code).await;
    }
    Some(())
}

/// Loads the oldest file of a province. If none waits, that is one of the changes until now.
pub async fn deliver(country: &mut Country, code: &'static str) {
    let register = &mut country.province_mut(code).register;
    if register.outbox.is_empty() {
        register.export(false);
    }
    register.last_loaded = register.outbox.pop_front().expect("a file");
    load(country, code).await;
}

/// All provinces drop the files that wait, and load one of everybody.
pub async fn catch_up(country: &mut Country) {
    let mut codes = codes(country);
    codes.shuffle(&mut country.rng);
    for code in codes {
        deliver_latest(country, code).await;
    }
}

/// A province drops the files that wait, and loads one of everybody.
pub async fn deliver_latest(country: &mut Country, code: &'static str) {
    let register = &mut country.province_mut(code).register;
    register.outbox.clear();
    register.export(true);
    deliver(country, code).await;
}

/// A daily export enrols nobody, so this is a load without `--update`.
pub async fn load_newcomer(country: &mut Country, index: usize) {
    let entry = country.insurance_of(index).expect("an insurance");
    let export = Export::from([(index, vec![entry])]);
    let output = until_reached(country, command(country, country.province(entry.area).code, &export)).await;
    assert_eq!(output.code, Some(0), "the load of person {index}: {output:?}");
    country.note_arrival(index, entry);
}

/// A city's own system loads one row, which must change the person. Returns none if a retained refund holds
/// that back.
pub async fn load_in_city(country: &mut Country, index: usize, entry: Entry) -> Option<()> {
    let export = Export::from([(index, vec![entry])]);
    let output = until_reached(country, command(country, entry.area, &export).and(&["--update"])).await;
    let rejects = rejects(&output);
    let rejection = rejects.lines().nth(1);
    follow(country, country.province(entry.area).code, index, Verdict::Changes(entry), rejection);
    rejection.is_none().then_some(())
}

/// A province loads the row of a person with a new card, which names the `former` number.
pub async fn load_new_card(country: &Country, index: usize, former: &str) {
    let person = &country.people[index];
    let table = format!(
        "CERTNO,INSUTYPE,POOLAREA_NO,FORMER_CERTNO\n{},390,{},{former}\n",
        person.number, person.area
    );
    let office = country.province(person.area).code;
    let output =
        until_reached(country, load_command(country, office, &table).and(&["--update", "--known-only"]))
            .await;
    assert_eq!(output.code, Some(0), "the new card of person {index}: {output:?}");
}

/// The rejected rows of a load that has come to its end.
fn rejects(output: &program::CommandOutput) -> String {
    assert!(matches!(output.code, Some(0 | 3)), "a load: {output:?}");
    let report: Value = serde_json::from_str(&output.stdout).expect("a report");
    report["rejects"].as_str().map(|file| fs::read_to_string(file).expect("a file")).unwrap_or_default()
}

/// Writes a file as the platform does, and returns the command that loads it.
fn command(country: &Country, office: &str, export: &Export) -> Invocation {
    // A platform's rows have the time of their export, so no two files are equal.
    let serial = country.next_serial();
    let mut table = HEADINGS.to_owned();
    for (person, entries) in export {
        let number = &country.people[*person].number;
        for entry in entries {
            let status = match entry.status {
                Status::Arrears => "欠费",
                Status::Stopped => "2",
                Status::Terminated => "4",
                Status::Deceased => "死亡",
                _ => "1",
            };
            table += &format!("{number},{},{},{status},1,\n", entry.insurance.insutype(), entry.area);
        }
        table += &format!("{number},390,{},1,0,{serial}\n", entries[0].area);
    }
    load_command(country, office, &table)
}

fn load_command(country: &Country, office: &str, table: &str) -> Invocation {
    let file = country.folder.join(format!("export-{}.csv", country.next_serial()));
    fs::write(&file, table).expect("written");
    let certs = country.ledger.certificates.folder_of(&format!("loader/{office}"));
    let key = country.folder.join("province-32/person.key");
    Invocation::new(
        program::gongji(),
        &[&"load", &"persons", &file, &"--certs", &certs, &"--person-key", &key],
    )
    .and(&["-o", "json", "--addr", &country.ledger.addresses.join(",")])
}

/// Runs a load. During a kill, it follows exit code 5, which tells a province's job to try again.
fn until_reached(
    country: &Country,
    command: Invocation,
) -> impl Future<Output = program::CommandOutput> + use<> {
    let clock = country.clock.clone();
    let is_disturbed = country.disturbed_until.is_some();
    async move {
        loop {
            let output = command.finish(&clock).await;
            if !is_disturbed || output.code != Some(5) {
                return output;
            }
        }
    }
}

/// Loads a province's current file, while a family that it does not concern pays a bill.
async fn load(country: &mut Country, code: &'static str) {
    country.story.subject = Subject::default();
    read_answers(country).await;
    let export = country.province(code).register.last_loaded.clone();
    let verdicts: Vec<(usize, Verdict)> =
        export.iter().map(|(person, rows)| (*person, verdict(country, *person, code, rows))).collect();
    let family = |person: usize| country.people[person].family;
    let is_unconcerned = |patient: &usize| {
        verdicts
            .iter()
            .all(|(person, verdict)| *verdict == Verdict::Nothing || family(*person) != family(*patient))
    };
    let patient = country
        .relations
        .iter()
        .map(|relation| relation.beneficiary)
        .filter(|patient| !country.are_tills_closed && is_unconcerned(patient))
        .choose(&mut country.rng);

    let loading = until_reached(country, command(country, code, &export).and(&["--update", "--known-only"]));
    let (output, _) = tokio::join!(loading, async { till::settle_for(country, patient?).await });
    let rejects = rejects(&output);
    for (person, verdict) in verdicts {
        let rejection = rejects.lines().find(|line| line.contains(&country.people[person].number));
        follow(country, code, person, verdict, rejection);
        if verdict == Verdict::Rejected(NEEDS_MOVE) {
            let stopped = export[&person].iter().find(|row| row.status == Status::Stopped);
            move_by_hand(country, code, person, *stopped.expect("a stopped row")).await;
        }
    }
}

/// Does what a rejected row says: the province sends the move, and the new city loads the stop.
async fn move_by_hand(country: &mut Country, code: &'static str, person: usize, stopped: Entry) {
    let fields = json!({"person": country.people[person].id, "to": stopped.area});
    country.demand(&Role::Province(code), "move_within_province", fields).await;
    country.note_change(person, Entry { status: country.people[person].status, ..stopped });
    load_in_city(country, person, stopped).await;
}

/// Checks what the load has said about a person, and notes what it must have done.
fn follow(country: &mut Country, code: &str, person: usize, verdict: Verdict, rejection: Option<&str>) {
    if verdict == Verdict::Nothing && rejection.is_none() {
        return;
    }
    country.story.subject = Subject::family(country.people[person].family);
    country.tell(format!("{code} loads person {person}: {verdict:?}, rejected: {rejection:?}"));
    if rejection.is_some() {
        country.province_mut(code).register.changed.insert(person);
    }
    match (verdict, rejection) {
        (Verdict::Changes(entry), None) => country.note_change(person, entry),
        (Verdict::Arrives(entry), None) => {
            country.note_arrival(person, entry);
            country.story.counts.add(ARRIVED);
        }
        (Verdict::Rejected("conflict"), Some(line)) if line.contains("conflict") => {
            country.story.counts.add(CONFLICT)
        }
        (Verdict::Rejected(words), Some(line)) if line.contains(words) => {}
        (_, line) => {
            let is_retained = line.is_some_and(|line| line.contains("MONEY_RETAINED"));
            country.ensure(
                is_retained && country.may_be_held_back(person),
                "the load has judged a person wrongly",
            );
        }
    }
}
