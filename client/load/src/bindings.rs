//! A row of bindings: a relation, and then its quota if it has one.

use crate::agency::{Agency, describe_refusal, none_if_not_found, run_concurrently};
use crate::kinds::{self, BENEFICIARY, DONOR};
use crate::row::{LoadRow, ReadRow, Verdict};
use crate::table::Rows;
use client::v1::hint;
use client::v1::transaction::Call;
use client::{Kinship, Reason, Refused, v1};
use program::CliError;
use spreadsheet::Kind;
use spreadsheet::text::parse_exported_day;
use spreadsheet::yuan;
use uuid::Uuid;

const KINSHIPS: &[(Kinship, &[&str])] = &[
    (Kinship::Spouse, &["spouse", "配偶", "夫妻", "丈夫", "妻子"]),
    (Kinship::Parent, &["parent", "父母", "父亲", "母亲"]),
    (Kinship::Child, &["child", "子女", "儿子", "女儿"]),
    (Kinship::Sibling, &["sibling", "兄弟姐妹", "兄弟", "姐妹", "哥哥", "弟弟", "姐姐", "妹妹"]),
    (
        Kinship::PaternalGrandparent,
        &["paternal_grandparent", "paternal grandparent", "祖父母", "祖父", "祖母"],
    ),
    (
        Kinship::MaternalGrandparent,
        &["maternal_grandparent", "maternal grandparent", "外祖父母", "外祖父", "外祖母"],
    ),
    (Kinship::SonsChild, &["sons_child", "sons child", "孙子女", "孙子", "孙女"]),
    (
        Kinship::DaughtersChild,
        &["daughters_child", "daughters child", "外孙子女", "外孙", "外孙子", "外孙女"],
    ),
];

/// The reference prefix of a quota that the bridge has yet to freeze.
const UNFROZEN_REFERENCE_PREFIX: &str = "opening/";

/// A relation that exists in the province's book, with its unused quota.
pub struct BindingRow {
    donor: Uuid,
    beneficiary: Uuid,
    kinship: Kinship,
    since: String,
    direct: Option<v1::DirectLimits>,
    /// The quota in fen. Zero if there is none.
    quota: i64,
    /// The reference of the quota's freeze in the province's book. May be empty.
    freeze: String,
}

/// The relation of a row, as the ledger has it.
struct ImportedRelation {
    relation: String,
    /// True if it was imported just now.
    is_new: bool,
}

impl ReadRow for BindingRow {
    const KIND: &Kind<'_> = &kinds::BINDINGS;

    fn read(rows: &Rows) -> Result<BindingRow, String> {
        let donor = rows.person(DONOR)?;
        let beneficiary = rows.person(BENEFICIARY)?;
        let kinship =
            rows.word("kinship", || tr!("the kinship in words, such as spouse, parent or child"), KINSHIPS)?;
        let since =
            rows.read("since", || tr!("a day with the year first, such as 2025-03-01"), parse_exported_day)?;
        let optional_fen = |name| rows.if_filled(name, |name| rows.non_negative_fen(name));
        let quota = optional_fen("quota")?.unwrap_or_default();

        let limit = |name| optional_fen(name).map(|fen| fen.map(|fen| yuan::text(fen.into())));
        let limits = v1::DirectLimits { payment_max: limit("payment_max")?, month_max: limit("month_max")? };
        let direct = rows.flag("direct")?;
        if direct && quota > 0 || !direct && limits != v1::DirectLimits::default() {
            return Err(tr!("direct aid has no quota, and only direct aid has limits"));
        }
        let freeze = if quota > 0 { rows.text("freeze").into_owned() } else { String::new() };
        if !freeze.is_empty() && wire::reference_from_proto("", &freeze).is_err() {
            let expected = tr!("a text of 1 to 64 letters, digits and -_./: that is no identity number");
            return Err(rows.invalid_cell_error("freeze", &expected));
        }
        if freeze.starts_with(UNFROZEN_REFERENCE_PREFIX) {
            let expected = tr!("a text that does not begin with {}", UNFROZEN_REFERENCE_PREFIX);
            return Err(rows.invalid_cell_error("freeze", &expected));
        }
        Ok(BindingRow { donor, beneficiary, kinship, since, direct: direct.then_some(limits), quota, freeze })
    }
}

/// The row index for a call whose answer is ignored.
const NO_ROW_INDEX: usize = usize::MAX;

impl LoadRow for BindingRow {
    const NAME: &str = "bindings";
    const TABLE: v1::ExportTable = v1::ExportTable::Bindings;
    // The order of a beneficiary's relations is the order in which they pay.
    const MAX_BATCHES_IN_FLIGHT: usize = 1;

    async fn load(agency: &Agency, rows: &[BindingRow]) -> Result<Vec<Verdict>, CliError> {
        if let Some(row) = rows.iter().find(|row| agency.is_externally_held && row.quota > 0)
            && !agency.may_send(row.funding(agency, "1-0")).await?
        {
            let message =
                tr!("this certificate may not fund quotas, because only a system can vouch for frozen money");
            return Err(CliError::new(program::Exit::NotAllowed, message)
                .next(tr!("run the same command with the certificate loader/{}", agency.scope.province())));
        }
        let mut verdicts = run_concurrently(rows.iter().map(|row| row.rejection(agency))).await?;

        // The first step imports the relations.
        let pending = (0..rows.len()).filter(|index| verdicts[*index].is_none());
        let answers = agency.submit(pending.map(|index| (index, rows[index].import())).collect()).await?;
        let relations = answers.into_iter().map(|(index, answer)| async move {
            let imported = match answer {
                Ok(success) => Ok(ImportedRelation {
                    relation: success.relation().unwrap_or_default().to_owned(),
                    is_new: true,
                }),
                Err(refused) => rows[index].existing_relation(agency, &refused).await?,
            };
            Ok((index, imported))
        });

        let mut fundings = Vec::new();
        let mut funded_relations = Vec::new();
        for (index, imported) in run_concurrently(relations).await? {
            match imported {
                Ok(imported) if rows[index].quota > 0 => {
                    fundings
                        .extend(rows[index].mark(agency, &imported).await?.map(|mark| (NO_ROW_INDEX, mark)));
                    fundings.push((index, rows[index].funding(agency, &imported.relation)));
                    funded_relations.push(imported.relation);
                }
                Ok(ImportedRelation { is_new: true, .. }) => verdicts[index] = Some(Verdict::Loaded),
                Ok(ImportedRelation { relation, .. }) => {
                    verdicts[index] = Some(Verdict::AlreadyPresent(relation))
                }
                Err(reason) => verdicts[index] = Some(Verdict::Rejected(reason)),
            }
        }

        // The second step funds the quotas.
        let answers = agency
            .submit(fundings)
            .await?
            .into_iter()
            .filter(|(row, _)| *row != NO_ROW_INDEX)
            .zip(funded_relations);
        let quota_verdicts = answers.map(|((index, answer), relation)| async move {
            let verdict = match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) => rows[index].refused_quota_verdict(agency, relation, &refused).await?,
            };
            Ok((index, verdict))
        });
        for (index, verdict) in run_concurrently(quota_verdicts).await? {
            verdicts[index] = Some(verdict);
        }
        Ok(verdicts
            .into_iter()
            .map(|verdict| verdict.expect("every row has a verdict after the last step"))
            .collect())
    }
}

impl BindingRow {
    /// The verdict on a row that is outdated, or whose direct aid or quota cannot be loaded. Its relation is
    /// not sent either.
    async fn rejection(&self, agency: &Agency) -> Result<Option<Verdict>, CliError> {
        if agency.is_externally_held && self.direct.is_some() {
            return Ok(Some(Verdict::Rejected(tr!(
                "the province keeps the accounts, so direct aid stays in its own book: leave the row out, or load \
                 the relation with a quota"
            ))));
        }
        if self.has_ended(agency).await? {
            return Ok(Some(Verdict::Rejected(tr!("the ledger had this relation, and it has ended since"))));
        }
        if self.quota == 0 {
            return Ok(None);
        }

        let is_released = |grant: &v1::Grant| grant.state() == v1::RelationState::Released;
        let reason = if !agency.is_externally_held && !self.freeze.is_empty() {
            tr!("the row names a freeze, but the ledger keeps the accounts of this province")
        } else if self.grants(agency).await?.iter().any(is_released) {
            tr!("the ledger had this relation with a quota, and it has ended since")
        } else {
            return Ok(None);
        };
        Ok(Some(Verdict::Rejected(reason)))
    }

    /// True if this donor and beneficiary have ended a relation on or after the row's start day. An old file
    /// must not bring it back.
    async fn has_ended(&self, agency: &Agency) -> Result<bool, CliError> {
        let ended = match agency.reader().relations(self.donor, v1::Side::Donor).ended().all().await {
            Err(client::Error::Absent { .. }) => return Ok(false),
            ended => ended?,
        };
        let ends = ended
            .iter()
            .filter(|relation| relation.beneficiary == self.beneficiary.to_string())
            .filter(|relation| relation.state() == v1::RelationState::Released)
            .filter_map(|relation| wire::stamp_from_proto("", relation.finished_at.as_ref()?).ok());
        Ok(ends.max().is_some_and(|end| wire::format_day(end.day()) >= self.since))
    }

    /// The money that the donor has added to quotas of this beneficiary.
    async fn grants(&self, agency: &Agency) -> Result<Vec<v1::Grant>, CliError> {
        let mut grants = match agency.reader().grants(self.donor).all().await {
            Err(client::Error::Absent { .. }) => Vec::new(),
            grants => grants?,
        };
        grants.retain(|grant| grant.beneficiary == self.beneficiary.to_string());
        Ok(grants)
    }

    /// Marks the account as uncovered, so that a new quota pays nothing until the bridge has frozen it and
    /// removed the mark.
    async fn mark(&self, agency: &Agency, imported: &ImportedRelation) -> Result<Option<Call>, CliError> {
        let is_needed = agency.is_externally_held
            && self.freeze.is_empty()
            && agency.has_rule_level(ledger::level::STAFF_DO_NOT_FUND)
            && (imported.is_new
                || agency.forecast(self.funding(agency, &imported.relation)).await?.done().is_ok());
        Ok(is_needed
            .then(|| Call::SetCoverage(v1::SetCoverage { person: self.donor.to_string(), covered: false })))
    }

    fn import(&self) -> Call {
        Call::ImportRelation(v1::ImportRelation {
            donor: self.donor.to_string(),
            beneficiary: self.beneficiary.to_string(),
            kinship: self.kinship.into(),
            since: self.since.clone(),
            direct: self.direct.clone(),
        })
    }

    fn funding(&self, agency: &Agency, relation: &str) -> Call {
        let relation = relation.to_owned();
        let amount = yuan::text(self.quota.into());
        if !agency.is_externally_held {
            return Call::ImportQuota(v1::ImportQuota { relation, amount });
        }
        // Without a freeze, the reference is derived from the relation, so that no quota is funded twice.
        let reference = if self.freeze.is_empty() {
            format!("{UNFROZEN_REFERENCE_PREFIX}{relation}")
        } else {
            self.freeze.clone()
        };
        Call::FundQuota(v1::FundQuota { relation, amount, reference, expiry: None, imported: true })
    }

    /// Examines a refused import. Returns the ledger's relation if it matches the row, and otherwise the
    /// reason for rejecting the row.
    async fn existing_relation(
        &self,
        agency: &Agency,
        refused: &Refused,
    ) -> Result<Result<ImportedRelation, String>, CliError> {
        let existing = match (refused.reason, refused.hint.as_ref().and_then(|hint| hint.kind.as_ref())) {
            (Reason::RelationExists, Some(hint::Kind::Earlier(earlier))) if !earlier.ids.is_empty() => {
                none_if_not_found(agency.reader().relation(&earlier.ids[0]).await)?
            }
            (Reason::NotPermitted, _) => {
                let scope = &agency.scope.code;
                return Ok(Err(tr!(
                    "the ledger has no such donor in {}: load the persons first, with the same key",
                    scope
                )));
            }
            (Reason::PersonUnknown, _) => {
                return Ok(Err(tr!(
                    "the ledger has no such beneficiary: the agency that insures them enrols them first"
                )));
            }
            _ => None,
        };
        let Some(existing) = existing else { return Ok(Err(describe_refusal(refused))) };
        // `since` is empty for a relation that was created in the ledger and not imported.
        let is_same = existing.state() == v1::RelationState::Active
            && existing.kinship() == self.kinship
            && (existing.since.is_empty() || existing.since == self.since)
            && existing.direct.map(|direct| direct.limits.unwrap_or_default()) == self.direct;
        if !is_same {
            return Ok(Err(tr!(
                "the two have a relation in the ledger with another kinship, day, kind or state"
            )));
        }
        Ok(Ok(ImportedRelation { relation: existing.relation, is_new: false }))
    }

    async fn refused_quota_verdict(
        &self,
        agency: &Agency,
        relation: String,
        refused: &Refused,
    ) -> Result<Verdict, CliError> {
        // The refusal that a row gets if it was loaded before.
        let repeated = if agency.is_externally_held { Reason::ReferenceUsed } else { Reason::QuotaImported };
        if refused.reason == repeated {
            let is_same_grant = |grant: &v1::Grant| {
                grant.relation == relation && yuan::parse(&grant.amount) == Some(self.quota.into())
            };
            if self.grants(agency).await?.iter().any(is_same_grant) && self.owns_freeze(agency).await? {
                return Ok(Verdict::AlreadyPresent(relation));
            }
        }
        let was_imported =
            refused.reason == Reason::QuotaImported || refused.reason == repeated && self.freeze.is_empty();
        let cause = if was_imported {
            tr!("its quota was imported before, with another amount or freeze")
        } else {
            describe_refusal(refused)
        };
        Ok(Verdict::PartlyLoaded(tr!("the relation is in the ledger, but not this quota: {}", cause)))
    }

    /// True unless the row's freeze has funded something else.
    async fn owns_freeze(&self, agency: &Agency) -> Result<bool, CliError> {
        if self.freeze.is_empty() {
            return Ok(true);
        }
        let account = agency.person(self.donor).await?.and_then(|donor| donor.account);
        let Some(account) = account else { return Ok(false) };
        // The reference is known to be used. If this area has no booking for it, the booking is in the area
        // where the donor was before a move.
        Ok(agency.booking(&account.area, &self.freeze).await?.is_none_or(|booking| {
            booking.person == self.donor.to_string()
                && yuan::parse(&booking.amount) == Some(self.quota.into())
        }))
    }
}
