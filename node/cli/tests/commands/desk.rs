//! `gongji desk`: the real program, with certificates, in front of real nodes.

mod authority;
mod browser;
mod clearing;
mod counter;
mod four_eyes;
mod kills;
mod ledger;
mod operation;
mod outages;
mod person_key;
mod process;
mod releases;
mod restores;
mod settings;
mod sign_in;
mod supervision;
