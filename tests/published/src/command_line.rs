//! The names of a command line: its commands, flags, values and variables.

use clap::{Arg, Command};
use std::collections::BTreeSet;

/// All names of a program's command line.
pub fn command_line(mut program: Command) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    program.build();
    commands("", &program, &mut names);
    names
}

/// The flags of an argument, or its place.
fn flags(argument: &Arg) -> Vec<String> {
    let long = argument.get_long_and_visible_aliases().unwrap_or_default();
    let short = argument.get_short_and_visible_aliases().unwrap_or_default();
    let flags = long.into_iter().map(|name| format!("--{name}"));
    let flags = flags.chain(short.into_iter().map(|letter| format!("-{letter}")));
    flags.chain(argument.get_index().map(|index| format!("argument {index}"))).collect()
}

fn commands(prefix: &str, command: &Command, names: &mut BTreeSet<String>) {
    let path = format!("{prefix}{}", command.get_name());
    let mut required = Vec::new();
    for argument in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
        let value = if argument.get_action().takes_values() { " VALUE" } else { "" };
        for flag in flags(argument) {
            names.insert(format!("{path} {flag}{value}"));
            let values = argument.get_possible_values();
            names.extend(values.iter().map(|value| format!("{path} {flag} {}", value.get_name())));
        }
        names.extend(argument.get_env().map(|name| format!("variable {}", name.display())));
        if argument.is_required_set() {
            required.extend(flags(argument).into_iter().next());
        }
    }
    names.insert(format!(
        "{path} needs {}",
        if required.is_empty() { "nothing".into() } else { required.join(", ") }
    ));
    let subcommands = command.get_subcommands().filter(|command| !command.is_hide_set());
    subcommands.filter(|command| command.get_name() != "help").for_each(|command| {
        commands(&format!("{path} "), command, names);
    });
}
