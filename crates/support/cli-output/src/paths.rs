//! `~/` in the options and variables of a command line.

use clap::{
    Arg, Command, ValueHint,
    builder::{PathBufValueParser, StringValueParser, TypedValueParser as _, ValueParser},
};
use synod_input::expand_home;

/// Makes `~/` mean the home directory in every path of a command and its subcommands.
///
/// A path is a `PathBuf`, or a `String` with the value name `FILE`, `FILES` or `DIR`, or with [`ValueHint::FilePath`].
pub(crate) fn expanding_home(command: Command) -> Command {
    command.mut_args(expanding).mut_subcommands(expanding_home)
}

fn expanding(arg: Arg) -> Arg {
    let parsed = arg.get_value_parser().type_id();
    if parsed == ValueParser::path_buf().type_id() {
        return arg.value_parser(PathBufValueParser::new().try_map(expand_home));
    }
    let names = arg.get_value_names().unwrap_or_default();
    let mut names = names.iter().flat_map(|it| it.split('|'));
    let is_path = names.any(|it| matches!(it, "FILE" | "FILES" | "DIR"))
        || arg.get_value_hint() == ValueHint::FilePath;
    if is_path && parsed == ValueParser::string().type_id() {
        let expand = |text: String| expand_home(text).map(|it| it.display().to_string());
        return arg.value_parser(StringValueParser::new().try_map(expand));
    }
    arg
}
