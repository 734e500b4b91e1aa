//! Groups the commands in the program's help, and adds examples to the help of each. [`program::help`]
//! translates the help and the usage errors.

use clap::builder::StyledStr;
use clap::{Command, Parser};
use program::help::MAX_WIDTH;
use program::i18n::{chinese, is_chinese};
use textwrap::{Options, fill, termwidth};

/// Examples of all commands, one a line.
const EXAMPLES: &str = include_str!("examples.txt");

/// Reads the arguments of the process. If they ask for help or are wrong, the process ends.
pub fn parse<C: Parser>() -> C {
    program::help::parse(with_all_examples(with_groups(C::command())))
}

/// The commands by who uses them: a heading, and the names of its commands.
fn command_groups() -> [(String, &'static str); 6] {
    [
        (tr!("To try it out:"), "demo bench"),
        (tr!("For hospitals, pharmacies and agencies:"), "send submit query reconcile"),
        (tr!("For those who connect a province:"), "person load accounts feed platform gateway desk"),
        (tr!("For finance staff and the national agency:"), "statement statistics scheme"),
        (
            tr!("For operators:"),
            "start config cert cluster status console upgrade backup restore recover rejoin catch-up reenter debug completion",
        ),
        (tr!("For auditors:"), "audit risks ledger trail receipt head verify witnesses"),
    ]
}

/// Lists the commands in groups. clap has only one heading for all of them, so the list is a part of the
/// template.
fn with_groups(program: Command) -> Command {
    let header = program.get_styles().get_header();
    let literal = program.get_styles().get_literal();
    let name_width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let indent = " ".repeat(name_width + 4);
    // Chinese lines are broken when the page is printed.
    let width = if is_chinese() { usize::MAX } else { termwidth().min(MAX_WIDTH) };
    let wrapping = Options::new(width).subsequent_indent(&indent);

    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n\n");
    for (heading, names) in command_groups() {
        template += &format!("{header}{heading}{header:#}\n");
        for name in names.split(' ') {
            let about = program.find_subcommand(name).and_then(Command::get_about);
            let about = about.map(ToString::to_string).unwrap_or_default();
            let about = chinese(&about).unwrap_or(&about);
            template += &fill(&format!("  {literal}{name:name_width$}{literal:#}  {about}"), &wrapping);
            template += "\n";
        }
        template += "\n";
    }
    template += &format!("{header}Options:{header:#}\n");
    program.help_template(template + "{options}{after-help}")
}

fn with_all_examples(program: Command) -> Command {
    program.mut_subcommands(|command| with_examples("gongji", command))
}

/// Adds the examples of a command, and of the commands below it, to their help.
fn with_examples(parent: &str, mut command: Command) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let is_own =
        |line: &&str| line.strip_prefix(&path).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    let examples = program::help::examples_section(EXAMPLES.lines().filter(is_own));

    // Translate the existing help before appending the examples, because the catalogue lacks the combined
    // text.
    let append = |help: &StyledStr| {
        let help = help.to_string();
        format!("{}\n\n{examples}", chinese(&help).unwrap_or(&help))
    };
    if let Some(long) = command.get_after_long_help().map(append) {
        command = command.after_long_help(long);
    }
    let short = command.get_after_help().map_or_else(|| examples.clone(), append);
    command.after_help(short).mut_subcommands(|command| with_examples(&path, command))
}

#[cfg(test)]
mod tests {
    use super::*;
    use program::help::{localize, translate_page};
    use program::i18n::in_chinese;

    fn leaves(parent: &str, command: &Command) {
        let path = format!("{parent}{}", command.get_name());
        for command in command.get_subcommands() {
            leaves(&format!("{path} "), command);
        }
        let has_one = EXAMPLES.lines().any(|line| format!("{line} ").starts_with(&format!("{path} ")));
        assert!(has_one, "cli/examples.txt has no example of {path}");
    }

    #[test]
    fn every_command_has_an_example_and_every_example_is_well_formed() {
        leaves("", &crate::cli::command());
        for line in EXAMPLES.lines() {
            let matches = crate::cli::command().try_get_matches_from(line.split(' '));
            assert!(matches.is_ok(), "{line}: {matches:?}");
        }
    }

    #[test]
    fn every_example_can_be_pasted_from_a_terminal_of_80_columns() {
        let program = with_all_examples(crate::cli::command());
        for example in EXAMPLES.lines() {
            let name = example.split(' ').nth(1).expect("a command");
            let command = program.find_subcommand(name).expect("it exists").clone();
            let help = command.term_width(80).render_help().to_string();
            let joined = help.replace("\\\n    ", "");
            assert!(joined.lines().any(|line| line.trim() == example), "{example} is not in {help}");
        }
    }

    #[test]
    fn every_command_is_in_one_group() {
        let program = crate::cli::command();
        let visible = program.get_subcommands().filter(|command| !command.is_hide_set());
        let mut commands: Vec<&str> = visible.map(Command::get_name).collect();
        let mut grouped: Vec<&str> =
            command_groups().into_iter().flat_map(|(_, names)| names.split(' ')).collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);

        let english = with_groups(program.clone()).render_help().to_string();
        assert!(english.contains("\n\nFor auditors:\n  audit  "), "{english}");
        let chinese = shown(["gongji", "--help"]);
        assert!(chinese.contains("\n\n审计：\n  audit  ") && chinese.contains("\n选项：\n"), "{chinese}");
    }

    /// True for a line with three English words in a row, outside of examples.
    fn is_english(line: &str) -> bool {
        let words = line
            .split(' ')
            .map(|word| word.len() > 1 && word.chars().all(|letter| letter.is_ascii_lowercase()));
        let words: Vec<bool> = words.collect();
        words.windows(3).any(|words| words == [true; 3]) && !line.contains("gongji ")
    }

    /// The help or the error for a command line, in Chinese.
    fn shown<'a>(arguments: impl IntoIterator<Item = &'a str>) -> String {
        in_chinese(|| {
            let program = with_all_examples(with_groups(crate::cli::command()));
            let matches = localize(program).try_get_matches_from(arguments);
            translate_page(
                &matches.expect_err("it asks for help or is wrong").render().to_string(),
                MAX_WIDTH,
            )
        })
    }

    #[test]
    fn the_help_of_every_command_is_in_chinese() {
        let mut paths = vec![vec!["gongji"]];
        paths.extend(EXAMPLES.lines().map(|line| line.split(' ').collect()));
        let commands = paths.iter().flat_map(|path| (1..=path.len().min(3)).map(|end| &path[..end]));
        for path in std::collections::BTreeSet::from_iter(commands) {
            let shown = shown(path.iter().copied().chain(["--help"]));
            let english: Vec<&str> = shown.lines().filter(|line| is_english(line)).collect();
            assert!(english.is_empty(), "{path:?}: {english:#?}");
        }
    }

    #[test]
    fn wrong_arguments_are_reported_in_chinese() {
        for (line, chinese) in [
            ("gongji clustr", "没有 clustr 这个命令\n\n  提示：是否应为 cluster？"),
            ("gongji status --locl", "没有 --locl 这个参数\n\n  提示：是否应为 --local？"),
            ("gongji status --local --local", "--local 只能写一次"),
            ("gongji status --addr", "--addr <HOST:PORT> 需要一个值"),
            ("gongji status x", "没有 x 这个参数"),
            ("gongji cert sign x", "缺少以下必填参数：\n  <NAMES>..."),
            ("gongji cert sign x province/32 --days 0", "--days <DAYS> 的值 0 无效：0 不在 1..=3650 范围内"),
            ("gongji cluster promote x", "<NODE> 的值 x 无效：不是数字"),
            ("gongji query tariff 320500 pets 2027", "<PREMIUM> 的值 pets 无效\n  可选：resident, care"),
            ("gongji verify --witnesses w --page p x", "--page <FILE> 不能与 [FILE] 同时使用"),
            ("gongji cluster move x", "应写成 32000001=10.0.0.1:7700,10.0.0.1:7701"),
        ] {
            let shown = shown(line.split(' '));
            assert!(shown.starts_with("错误：") && shown.contains(chinese), "{line}: {shown}");
        }
    }
}
