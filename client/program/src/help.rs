//! Parses the command line, and shows its help and its usage errors in the language of the user. clap writes
//! only English.

mod clap_lines;

use crate::i18n::{chinese, is_chinese};
use crate::tr;
use crate::{CliError, log, removed};
use clap::builder::{StyledStr, Styles};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command, FromArgMatches};
use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter, fill, termwidth, wrap};
use unicode_linebreak::linebreaks;

/// The widest line of help.
pub const MAX_WIDTH: usize = 110;

/// The widest line of an example, without its backslash. A terminal of 80 columns does not wrap it.
const EXAMPLE_WIDTH: usize = 76;

/// Parses the arguments of the process. If they ask for help or are wrong, the process ends.
pub fn parse<T: FromArgMatches>(command: Command) -> T {
    let matches = localize(command).try_get_matches();
    matches
        .and_then(|matches| T::from_arg_matches(&matches))
        .unwrap_or_else(|error| exit_with(&with_best_suggestion(error)))
}

/// Keeps only the best of clap's suggestions. Clap lists every similar subcommand, with the closest one last.
fn with_best_suggestion(mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::Strings(names)) = error.get(ContextKind::SuggestedSubcommand) {
        let best = names.last().cloned().into_iter().collect();
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(best));
    }
    error
}

/// The error for a flag or a choice that was removed. Clap would suggest one that is spelled alike, and means
/// something else.
fn removed_argument_error(error: &clap::Error) -> Option<CliError> {
    let name = match error.kind() {
        ErrorKind::UnknownArgument => {
            Some(error.get(ContextKind::InvalidArg)?.to_string()).filter(|name| name.starts_with("--"))?
        }
        ErrorKind::InvalidValue => error.get(ContextKind::InvalidValue)?.to_string(),
        _ => return None,
    };
    Some(CliError::usage(removed::step(&name)?).next(tr!("CHANGELOG.md has the steps of each version")))
}

/// Prints the help or the usage error, and ends the process.
fn exit_with(error: &clap::Error) -> ! {
    if let Some(error) = removed_argument_error(error) {
        log::write_line(&error.to_string());
        std::process::exit(error.exit.into());
    }
    if !is_chinese() {
        error.exit();
    }
    let page = translate_page(&error.render().to_string(), width());
    if error.use_stderr() {
        log::write_line(&page);
    } else {
        println!("{page}");
    }
    std::process::exit(error.exit_code())
}

fn width() -> usize {
    termwidth().min(MAX_WIDTH)
}

/// The section of a help page with these commands. A long one is continued with a backslash, because a pasted
/// command would otherwise run without its last flags, such as `--dry-run`.
pub fn examples_section<'a>(commands: impl IntoIterator<Item = &'a str>) -> String {
    let options = Options::new(EXAMPLE_WIDTH)
        .initial_indent("  ")
        .subsequent_indent("    ")
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation);
    let commands: Vec<String> =
        commands.into_iter().map(|command| wrap(command, &options).join(" \\\n")).collect();
    format!("{}\n{}", tr!("Examples:"), commands.join("\n"))
}

/// Translates the texts of a command and of its subcommands, if the user reads Chinese.
pub fn localize(mut command: Command) -> Command {
    if !is_chinese() {
        return command;
    }
    let translate = |english: Option<&StyledStr>| chinese(&english?.to_string());
    if let Some(text) = translate(command.get_about()) {
        command = command.about(text);
    }
    if let Some(text) = translate(command.get_long_about()) {
        command = command.long_about(text);
    }
    if let Some(text) = translate(command.get_after_help()) {
        command = command.after_help(text);
    }
    if let Some(text) = translate(command.get_after_long_help()) {
        command = command.after_long_help(text);
    }

    // clap breaks lines only at spaces, so `translate_page` does it instead. The help has more room below a
    // long flag.
    let longest_flag = command.get_arguments().filter_map(Arg::get_long).map(str::len).max().unwrap_or(0);
    command
        .term_width(0)
        .next_line_help(longest_flag > width() / 4)
        .styles(Styles::plain())
        .mut_args(translate_argument)
        .mut_subcommands(localize)
}

/// Translates the help of an argument, and the notes that clap adds to it.
fn translate_argument(argument: Arg) -> Arg {
    let english = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let mut help = chinese(&english).map_or(english, str::to_owned);
    if !argument.get_action().takes_values() {
        return argument.help(help);
    }

    let mut notes = Vec::new();
    let choices: Vec<String> =
        argument.get_possible_values().iter().map(|value| value.get_name().into()).collect();
    if !choices.is_empty() {
        notes.push(tr!("possible values: {}", choices.join(&tr!(", "))));
    }
    let defaults: Vec<_> =
        argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
    if !defaults.is_empty() {
        notes.push(tr!("default: {}", defaults.join(&tr!(", "))));
    }
    if let Some(name) = argument.get_env() {
        notes.push(tr!("env: {name}", name.to_string_lossy()));
    }
    if !notes.is_empty() {
        help += &tr!(" [{}]", notes.join(&tr!("; ")));
    }
    argument.help(help).hide_possible_values(true).hide_default_value(true).hide_env(true)
}

/// Translates clap's own lines in a page of help, and breaks the lines that are wider than `width`.
pub fn translate_page(page: &str, width: usize) -> String {
    page.lines().map(|line| translate_line(line, width)).collect::<Vec<_>>().join("\n")
}

fn translate_line(line: &str, width: usize) -> String {
    let (margin, text) = line.split_at(line.len() - line.trim_start().len());
    let line = format!("{margin}{}", clap_lines::translate(text).as_deref().unwrap_or(text));
    let indent = " ".repeat(description_column(&line));
    let options = Options::new(width)
        .subsequent_indent(&indent)
        .word_separator(WordSeparator::Custom(split_words))
        .word_splitter(WordSplitter::NoHyphenation);
    fill(&line, options)
}

/// Splits a line where it may be broken: in Chinese, between most characters, but not in a flag or a path.
fn split_words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let mut words = Vec::new();
    let mut start = 0;
    for (end, _) in linebreaks(line) {
        if end == line.len() || !line[..end].ends_with(['-', '/']) {
            words.push(Word::from(&line[start..end]));
            start = end;
        }
    }
    Box::new(words.into_iter())
}

/// The column in which the description of a line begins: after a flag or a name, and two spaces.
fn description_column(line: &str) -> usize {
    let text = line.trim_start();
    let description = text.find("  ").map_or(text, |gap| text[gap..].trim_start());
    display_width(&line[..line.len() - description.len()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::in_chinese;

    #[test]
    fn long_lines_go_on_below_their_description() {
        let text = "Options:\n      --addr <HOST:PORT>  节点的客户端地址，可以写多个，用逗号分隔，前一个不应答就用下一个";
        let page = in_chinese(|| translate_page(text, 60));
        let lines: Vec<&str> = page.lines().collect();
        assert_eq!(lines[0], "选项：");
        assert!(lines.len() > 2 && lines.iter().all(|line| display_width(line) <= 60), "{page}");
        assert!(lines[2].starts_with(&" ".repeat(26)) && !lines[2].contains("  ，"), "{page}");
    }

    #[test]
    fn the_values_in_an_error_of_clap_stay_as_they_are() {
        let line = "error: unexpected argument 'it is empty' found";
        assert_eq!(in_chinese(|| translate_page(line, 80)), "错误：没有 it is empty 这个参数");
        assert_eq!(translate_page(line, 80), line);
    }

    #[test]
    fn a_path_is_not_broken() {
        assert_eq!(split_words("theirs/gongji-details.csv").count(), 1);
    }
}
