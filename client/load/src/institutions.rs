//! A row of institutions: a hospital or a pharmacy with its area, and whether it takes payments.

use crate::agency::{Agency, describe_refusal, none_if_not_found, run_concurrently};
use crate::kinds::{self, INSTITUTION_AREA_COLUMN_NAMES};
use crate::row::{LoadRow, ReadRow, Verdict};
use crate::stops::StopLimitCheck;
use crate::table::{Rows, Table};
use crate::update::read_area;
use client::v1::transaction::Call;
use client::{Reason, v1};
use program::CliError;
use spreadsheet::Kind;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// The words for an institution that takes payments, and for one that does not.
const STATUS_WORDS: &[(bool, &[&str])] = &[
    (true, &["1", "normal", "正常", "有效", "生效", "启用"]),
    (false, &["0", "stopped", "暂停", "中止", "停用", "无效", "terminated", "终止", "解除", "注销"]),
];
/// The provinces that are one city.
const MUNICIPALITIES: [u64; 4] = [11, 12, 31, 50];

/// An export older than this may be yesterday's, and so may not change an institution that the ledger already
/// has.
const MAX_EXPORT_AGE: Duration = Duration::from_hours(20);

/// By default, a file may stop one in so many of the institutions that take payments.
const INSTITUTIONS_PER_ALLOWED_STOP: u64 = 100;
const MAX_LISTED_LINES: usize = 20;

/// A designated institution.
pub struct InstitutionRow {
    code: String,
    name: Option<String>,
    /// Its pooling area, or a district of that.
    place: String,
    /// Whether it takes payments. None if the file does not say.
    is_open: Option<bool>,
    is_outdated: bool,
}

impl ReadRow for InstitutionRow {
    const KIND: &Kind<'_> = &kinds::INSTITUTIONS;

    fn read(rows: &Rows) -> Result<InstitutionRow, String> {
        let code = rows.read(
            "institution",
            || tr!("H or P and eleven digits, such as H41010000001"),
            |text| Some(wire::institution_from_proto("", &text.to_uppercase()).ok()?.as_str().to_owned()),
        )?;
        let place = read_area(rows, rows.first_of(INSTITUTION_AREA_COLUMN_NAMES).unwrap_or("area"))?;
        let status =
            rows.has("status").then(|| rows.word("status", || tr!("normal or stopped"), STATUS_WORDS));
        let is_open = if rows.is_void()? { Some(false) } else { status.transpose()? };
        let is_open = is_open.or(rows.has("vali_flag").then_some(true));
        let age = rows.exported_at()?.unwrap_or(rows.table().exported_at()).elapsed().ok();
        Ok(InstitutionRow {
            code,
            name: read_name(rows),
            place,
            is_open,
            is_outdated: age > Some(MAX_EXPORT_AGE),
        })
    }
}

/// The name in a row. A name only helps readers, so one that the ledger would refuse rejects no row.
fn read_name(rows: &Rows) -> Option<String> {
    let name = rows.cell("name").ok()?.split_whitespace().collect::<Vec<_>>().join(" ");
    (name != "NULL" && name != "\\N" && wire::parse_institution_name(&name).is_ok()).then_some(name)
}

impl LoadRow for InstitutionRow {
    const NAME: &str = "institutions";
    const TABLE: v1::ExportTable = v1::ExportTable::Institutions;
    const MAX_BATCHES_IN_FLIGHT: usize = 4;

    async fn prepare(agency: &mut Agency, table: &Table) -> Result<(), CliError> {
        if agency.scope.is_province() {
            return check_stop_limit(agency, table).await;
        }
        Err(CliError::usage(tr!("institutions are registered by their province; nothing was sent"))
            .next(tr!("use the certificate loader/{}", agency.scope.province())))
    }

    async fn load(agency: &Agency, rows: &[InstitutionRow]) -> Result<Vec<Verdict>, CliError> {
        let places: BTreeSet<&str> = rows.iter().map(|row| row.place.as_str()).collect();
        let areas = run_concurrently(places.iter().map(|place| area_of(agency, place))).await?;
        let areas: BTreeMap<&str, Option<v1::Area>> = places.into_iter().zip(areas).collect();
        let lookups =
            rows.iter().map(async |row| none_if_not_found(agency.reader().institution(&row.code).await));
        let known = run_concurrently(lookups).await?;

        let mut verdicts = vec![Verdict::Loaded; rows.len()];
        let mut calls = Vec::new();
        for (index, (row, known)) in rows.iter().zip(&known).enumerate() {
            match row.step(agency, areas[row.place.as_str()].as_ref(), known.as_ref()) {
                Continue(call) => calls.push((index, call)),
                Break(verdict) => verdicts[index] = verdict,
            }
        }
        for (index, answer) in agency.submit(calls).await? {
            let Err(refused) = answer else { continue };
            verdicts[index] = Verdict::Rejected(match &known[index] {
                Some(known) if refused.reason == Reason::InstitutionDiffers => {
                    tr!("the ledger has it in {}. If it has moved: gongji send move-institution", known.area)
                }
                _ => describe_refusal(&refused),
            });
        }

        let takes_names = agency.has_rule_level(ledger::level::PAYMENT_RUNS);
        let namings = rows.iter().zip(&known).enumerate().filter_map(|(index, (row, known))| {
            let is_accepted = takes_names && !matches!(verdicts[index], Verdict::Rejected(_));
            Some((index, row.naming(known.as_ref()).filter(|_| is_accepted)?))
        });
        for (index, answer) in agency.submit(namings.collect()).await? {
            verdicts[index] = match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) => Verdict::PartlyLoaded(describe_refusal(&refused)),
            };
        }
        Ok(verdicts)
    }
}

impl InstitutionRow {
    /// The call that gives the ledger the row's name, unless it has that one, or one that may be newer.
    fn naming(&self, known: Option<&v1::Institution>) -> Option<Call> {
        let name = self.name.clone()?;
        let known = known.and_then(|known| known.name.as_ref());
        let is_needed = known.is_none_or(|known| *known != name && !self.is_outdated);
        is_needed.then(|| Call::NameInstitution(v1::NameInstitution { institution: self.code.clone(), name }))
    }

    /// The call that brings the row into the ledger, or its verdict if there is nothing to send.
    fn step(
        &self,
        agency: &Agency,
        area: Option<&v1::Area>,
        known: Option<&v1::Institution>,
    ) -> ControlFlow<Verdict, Call> {
        let province = agency.scope.province();
        if !self.code[1..].starts_with(province) || !agency.scope.contains(&self.place) {
            return Break(Verdict::Rejected(tr!("its code or its area is not one of province {}", province)));
        }
        let Some(area) = area else {
            return Break(Verdict::Rejected(tr!(
                "neither {} nor its city is an area of the ledger",
                self.place
            )));
        };
        let wallet_open = self.is_open.or(known.map(|known| known.wallet_open)).unwrap_or(true);
        // An institution that has both moved and closed is stopped in the area where the ledger has it.
        let stays = known.filter(|known| !wallet_open || area.pool.as_ref() == Some(&known.area));
        let area = stays.map_or(&area.area, |known| &known.area);
        if let Some(known) = known {
            if known.area == *area && known.wallet_open == wallet_open {
                return Break(Verdict::AlreadyPresent(self.code.clone()));
            }
            if self.is_outdated {
                return Break(Verdict::Rejected(tr!(
                    "it differs from the ledger, and this export is more than {} hours old: load a new one",
                    MAX_EXPORT_AGE.as_secs() / 3_600
                )));
            }
            // Reopening it would cancel the succession.
            if let Some(successor) = &known.successor {
                return Break(Verdict::Rejected(tr!(
                    "{} has succeeded it: set its status to stopped",
                    successor
                )));
            }
        }
        let kind = match self.code.starts_with('P') {
            true => v1::InstitutionKind::Pharmacy,
            false => v1::InstitutionKind::Hospital,
        };
        Continue(Call::RegisterInstitution(v1::RegisterInstitution {
            institution: self.code.clone(),
            kind: known.map_or(kind.into(), |known| known.kind),
            area: area.clone(),
            wallet_open,
        }))
    }
}

/// Fails if a file would stop more institutions than is plausible, or than was confirmed.
async fn check_stop_limit(agency: &Agency, table: &Table) -> Result<(), CliError> {
    let known = agency.reader().institutions(agency.scope.province()).all().await?;
    let open: BTreeSet<String> =
        known.into_iter().filter(|known| known.wallet_open).map(|known| known.institution).collect();
    let mut lines = Vec::new();
    let mut rows = table.rows()?;
    while rows.advance()? {
        if let Ok(Some(row)) = rows.parse(InstitutionRow::read)
            && row.is_open == Some(false)
            && !row.is_outdated
            && open.contains(&row.code)
        {
            lines.push(rows.line().to_string());
        }
    }
    let count = lines.len() as u64;
    let first = lines[..lines.len().min(MAX_LISTED_LINES)].join(&tr!(", "));
    let explain = |limit| {
        tr!(
            "{count} institutions would take no more payments, and the limit is {limit}. The first lines are {first}",
            count,
            limit,
            first
        )
    };
    let stops = StopLimitCheck { count, one_in: INSTITUTIONS_PER_ALLOWED_STOP, confirmed: agency.max_ended };
    stops.check(table, async { Ok(open.len() as u64) }, explain).await
}

/// The registered area with this code, or else the city that has this district.
async fn area_of(agency: &Agency, place: &str) -> Result<Option<v1::Area>, CliError> {
    let province = place[..2].parse().ok().filter(|code| MUNICIPALITIES.contains(code));
    let municipality = province.and_then(proto::provinces::province).map(|province| province.area);
    for code in [place, &format!("{}00", &place[..4])].into_iter().chain(municipality) {
        if let Some(area) = none_if_not_found(agency.reader().area(code).await)? {
            return Ok(Some(area));
        }
    }
    Ok(None)
}
