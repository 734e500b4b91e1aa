//! Reads and changes the rare facts of a person's record.

use super::life::EMPTY_LIFE;
use super::{Life, PersonRecord, limit_usage};
use crate::command::InsuranceStatus;
use crate::stamp::{Day, Month};
use alloc::boxed::Box;

impl PersonRecord {
    /// The rare facts.
    pub fn life(&self) -> &Life {
        self.life.as_deref().unwrap_or(&EMPTY_LIFE)
    }

    /// Changes the rare facts. Nothing is stored if there are none.
    pub(crate) fn change_life(&mut self, change: impl FnOnce(&mut Life)) {
        let mut life = self.life.take().map(|life| *life).unwrap_or_default();
        change(&mut life);
        self.life = (life != EMPTY_LIFE).then(|| Box::new(life));
    }

    /// The status that a deceased person had. That of a death below level 5 is not known, and counts as stopped.
    pub(crate) fn status_before_death(&self) -> InsuranceStatus {
        self.life().death.map_or(InsuranceStatus::Stopped, |death| death.before)
    }

    /// The number of times that the person has set or raised a quota on this day.
    pub(crate) fn raises_on(&self, day: Day) -> u16 {
        self.account.map_or(0, |account| {
            limit_usage::usage_in(day, (account.raised_on, account.raises), &self.life().raises)
        })
    }

    /// Counts that the person sets or raises a quota today. With `open`, the count of the last such day is kept until
    /// its month is before that one.
    pub(crate) fn count_raise(&mut self, today: Day, first_open_month: Option<Month>) {
        let count = self.raises_on(today).saturating_add(1);
        let account = self.account_mut();
        let previous = (account.raised_on, account.raises);
        account.raised_on = today;
        account.raises = count;
        if let Some(first_open_month) = first_open_month.filter(|_| previous.0 != today) {
            self.change_life(|life| {
                limit_usage::switch_period(&mut life.raises, previous, today, |day| {
                    day.month() >= first_open_month
                })
            });
        }
    }
}
