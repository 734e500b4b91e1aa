//! The command line. Its doc comments are the help, and keys of the Chinese catalogue: each has one line.

use clap::Parser;
use program::i18n::Language;
use program::tr;
use std::path::PathBuf;

/// Connects a province's own book of personal accounts with the ledger
#[derive(Debug, Parser)]
#[command(name = "gongji-bridge", version, max_term_width = program::help::MAX_WIDTH)]
#[command(after_help = tr!("The manual is docs/province/bridge.md."))]
pub struct Arguments {
    /// The settings file (TOML)
    #[arg(long, global = true, value_name = "FILE", env = "GONGJI_BRIDGE_CONFIG")]
    #[arg(default_value = "/etc/gongji/bridge.toml")]
    pub config: PathBuf,
    /// The language of help, tables and errors [default: that of the locale] [env: GONGJI_LANG]
    #[arg(long, value_enum, global = true)]
    pub lang: Option<Language>,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Create the bridge's tables in the database of a book with procedures
    Init {
        /// Also create an example book with the four procedures, to try the bridge
        #[arg(long)]
        example_book: bool,
    },
    /// Check the settings, the certificates, the book and the nodes; it passes only with --account and --pay-command
    Check {
        /// Examine the four calls on this test account of the book, whose owner is not in the ledger
        #[arg(long, value_name = "PERSON")]
        account: Option<String>,
        /// A shell command by which your own program pays 0.01 yuan from the test account
        #[arg(long, value_name = "COMMAND", requires = "account")]
        pay_command: Option<String>,
        /// The floor of the test account in yuan, which an application must leave
        #[arg(long, value_name = "YUAN", requires = "account")]
        floor: Option<client::Yuan>,
        /// The pooling area of the test account, by its six digits. An HTTP book passes only with it
        #[arg(long, requires = "account", value_parser = clap::value_parser!(u32).range(100_000..=999_999))]
        area: Option<u32>,
        /// A second test account, which is closed or blocked
        #[arg(long, value_name = "PERSON", requires = "account")]
        closed_account: Option<String>,
        /// Confirm that no asynchronous standby ever replaces the database of a book with procedures
        #[arg(long)]
        no_failover: bool,
    },
    /// Freeze the quotas in force in the book, and debit what is available in the ledger
    TakeOver {
        /// The book has the ledger's payments up to this log index [default: up to the changeover]
        #[arg(long, value_name = "INDEX")]
        booked_until: Option<u64>,
        /// Begin again from the ledger's accounts, because the feed is lost
        #[arg(long, conflicts_with = "booked_until")]
        again: bool,
        /// Let the bridge change the balances of a book by HTTP by the money that the ledger has held
        #[arg(long)]
        adjust_balances: bool,
    },
    /// Follow the feed, and answer applications, until stopped
    Run,
    /// Compare what a book by HTTP has frozen and spent with the ledger, and name each difference
    Compare,
    /// Write what the ledger should hold for each person, and print the log index at which it should
    Balances {
        /// The csv file, for `gongji accounts compare --theirs`
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// A view of your book with the columns person, amount and spent [default: book_balances]
        #[arg(long, value_name = "NAME")]
        view: Option<String>,
    },
    /// Let a book with procedures be called again with an id that was freed
    ConfirmId {
        /// The id, by which the book now finds the account of its true owner, or none
        person: String,
    },
    /// Take the frozen money out of the book, once the ledger keeps the accounts again
    HandBack,
    /// Decline all applications from now on, and end every quota, so that nothing stays frozen
    Leave {
        /// Confirm that the relations of all donors with a quota end
        #[arg(long, required = true)]
        end_relations: bool,
    },
}
