//! Examples in the help of each command, and help and usage errors in Chinese, which clap writes in
//! English only.

use crate::language::relayed::CLAP;
use crate::language::{chinese, is_chinese};
use clap::builder::{StyledStr, Styles};
use clap::{Arg, Command, Parser};
use std::borrow::Cow;
use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter, fill, termwidth};
use unicode_linebreak::linebreaks;

/// The widest line of help.
pub const MAX_WIDTH: usize = 110;

/// Examples of all commands, one a line.
const EXAMPLES: &str = include_str!("examples.txt");

/// Reads the arguments of the process. If they ask for help or are wrong, the process ends.
pub fn parse<C: Parser>() -> C {
    let matches = localized(C::command()).try_get_matches();
    matches.and_then(|matches| C::from_arg_matches(&matches)).unwrap_or_else(|error| {
        if !is_chinese() {
            error.exit();
        }
        let page = translate_page(&error.render().to_string(), width());
        if error.use_stderr() {
            eprintln!("{page}");
        } else {
            println!("{page}");
        }
        std::process::exit(error.exit_code())
    })
}

/// A command with examples, and in the language of the user.
fn localized(command: Command) -> Command {
    let command = command.mut_subcommands(|command| with_examples("gongji", command));
    if is_chinese() { translated(command) } else { command }
}

fn width() -> usize {
    termwidth().min(MAX_WIDTH)
}

/// Adds the examples of a command, and of the commands below it, to their help.
fn with_examples(parent: &str, command: Command) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let is_own =
        |line: &&str| line.strip_prefix(&path).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    let examples: Vec<&str> = EXAMPLES.lines().filter(is_own).collect();
    let examples = format!("{}\n  {}", tr!("Examples:"), examples.join("\n  "));
    let with = |help: Option<&StyledStr>| {
        let help = help.map(ToString::to_string);
        help.map_or_else(
            || examples.clone(),
            |help| format!("{}\n\n{examples}", chinese(&help).unwrap_or(&help)),
        )
    };
    let short = with(command.get_after_help());
    let long = command.get_after_long_help().map(|help| with(Some(help)));
    let command = long.into_iter().fold(command.after_help(short), Command::after_long_help);
    command.mut_subcommands(|command| with_examples(&path, command))
}

/// Replaces the texts of a command, and of the commands below it, by those of the catalogue.
fn translated(mut command: Command) -> Command {
    let text = |english: Option<&StyledStr>| chinese(&english?.to_string());
    let about = text(command.get_about());
    let long_about = text(command.get_long_about());
    let after = text(command.get_after_help());
    let long_after = text(command.get_after_long_help());
    command = about.into_iter().fold(command, Command::about);
    command = long_about.into_iter().fold(command, Command::long_about);
    command = after.into_iter().fold(command, Command::after_help);
    command = long_after.into_iter().fold(command, Command::after_long_help);
    // clap breaks lines at spaces only, so `translate_page` does it. Below a long flag, there is more room.
    let longest = command.get_arguments().filter_map(Arg::get_long).map(str::len).max().unwrap_or(0);
    let command = command.term_width(0).next_line_help(longest > width() / 4);
    command.styles(Styles::plain()).mut_args(argument).mut_subcommands(translated)
}

/// Replaces the text of an argument, and clap's notes behind it.
fn argument(argument: Arg) -> Arg {
    let english = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let mut help = chinese(&english).map_or(english, str::to_owned);
    if !argument.get_action().takes_values() {
        return argument.help(help);
    }
    let list = |values: Vec<Cow<'_, str>>| values.join(&tr!(", "));
    let possible = argument.get_possible_values();
    let possible = possible.iter().map(|value| Cow::from(value.get_name())).collect::<Vec<_>>();
    let defaults =
        argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect::<Vec<_>>();
    let variable = argument.get_env().map(|name| name.to_string_lossy());
    let notes = [
        (!possible.is_empty()).then(|| tr!("possible values: {}", list(possible))),
        (!defaults.is_empty()).then(|| tr!("default: {}", list(defaults))),
        variable.map(|name| tr!("env: {name}", name)),
    ];
    let notes: Vec<String> = notes.into_iter().flatten().collect();
    if !notes.is_empty() {
        help += &tr!(" [{}]", notes.join(&tr!("; ")));
    }
    argument.help(help).hide_possible_values(true).hide_default_value(true).hide_env(true)
}

/// Translates clap's own lines, and breaks long ones.
fn translate_page(text: &str, width: usize) -> String {
    let line = |line: &str| {
        let words = line.trim_start();
        let line = format!("{}{}", &line[..line.len() - words.len()], CLAP.translate(words));
        let indent = " ".repeat(column(&line));
        let options =
            Options::new(width).subsequent_indent(&indent).word_separator(WordSeparator::Custom(split_words));
        fill(&line, options.word_splitter(WordSplitter::NoHyphenation))
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Splits a line where it may be broken: in Chinese, between most characters, but not in a flag or a path.
fn split_words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let ends = linebreaks(line).map(|(end, _)| end);
    let ends = ends.filter(|end| *end == line.len() || !line[..*end].ends_with(['-', '/']));
    let mut start = 0;
    Box::new(ends.map(move |end| Word::from(&line[std::mem::replace(&mut start, end)..end])))
}

/// The column in which the text of a line begins: behind a flag or a name, and two spaces.
fn column(line: &str) -> usize {
    let words = line.trim_start();
    let description = words.find("  ").map_or(words, |gap| words[gap..].trim_start());
    display_width(&line[..line.len() - description.len()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::in_chinese;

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
            let matches = localized(crate::cli::command()).try_get_matches_from(arguments);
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

    #[test]
    fn long_lines_go_on_below_their_text() {
        let text = "Options:\n      --addr <HOST:PORT>  节点的客户端地址，可以写多个，用逗号分隔，前一个不应答就用下一个";
        let shown = in_chinese(|| translate_page(text, 60));
        let lines: Vec<&str> = shown.lines().collect();
        assert_eq!(lines[0], "选项：");
        assert!(lines.len() > 2 && lines.iter().all(|line| display_width(line) <= 60), "{shown}");
        assert!(lines[2].starts_with(&" ".repeat(26)) && !lines[2].contains("  ，"), "{shown}");
    }

    #[test]
    fn a_path_is_not_broken() {
        assert_eq!(split_words("theirs/gongji-details.csv").count(), 1);
    }
}
