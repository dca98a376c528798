//! The values of options: errors that name the expected form, and percentages.

use std::{
    error::Error as _,
    ffi::OsString,
    fmt::Display,
    num::{ParseFloatError, ParseIntError, TryFromIntError},
    ops::RangeInclusive,
    str::FromStr,
};

use clap::{
    Arg, ArgMatches, Command, Error,
    error::{ContextKind, ErrorKind},
};

/// Examples for an option without a default. The first that it accepts is shown.
const EXAMPLES: [i128; 8] = [10, 100, 3, 2, 1, 1000, 0, 100_000];
/// A limit from here on is that of a type, and is named only to a user who has passed it.
const HUGE: i128 = (1 << 31) - 1;

/// Returns the parser of a whole percentage in a range, which is written `5` or `5%`.
pub fn percent_in<T>(
    range: RangeInclusive<T>,
) -> impl Fn(&str) -> Result<T, String> + Clone + Send + Sync + 'static
where
    T: FromStr + PartialOrd + Display + Clone + Send + Sync + 'static,
{
    move |text| {
        let number = text.strip_suffix('%').unwrap_or(text).trim().parse().ok();
        number.filter(|it| range.contains(it)).ok_or_else(|| {
            let (least, most) = (range.start(), range.end());
            format!("expected a whole percentage from {least} to {most}, such as 5 or 5%")
        })
    }
}

/// Parses a command line, with `~/` in its paths. The error for a number names its form, its range and an example, in place of "invalid digit found".
///
/// # Errors
/// As [`Command::try_get_matches_from`].
pub fn try_matches(command: Command, words: &[OsString]) -> Result<ArgMatches, Error> {
    let mut command = crate::paths::expanding_home(command);
    let matches = command.try_get_matches_from_mut(words);
    matches.map_err(|error| explain(&error, &mut command, words).unwrap_or(error))
}

fn explain(error: &Error, command: &mut Command, words: &[OsString]) -> Option<Error> {
    let cause = error.source()?;
    let name = error.get(ContextKind::InvalidArg)?.to_string();
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    // clap reports a number outside its range as plain text.
    let is_integer = cause.is::<ParseIntError>()
        || cause.is::<TryFromIntError>()
        || cause
            .to_string()
            .split_once(" is not in ")
            .is_some_and(|(number, _)| number.parse::<i128>().is_ok());
    let form = if is_integer {
        command.build();
        whole_number(find(command, words, &name)?, &value)?
    } else if cause.is::<ParseFloatError>() {
        "a number without a unit, such as 2 or 1.5".to_owned()
    } else {
        return None;
    };
    let message = format!(
        "invalid value '{value}' for '{name}': expected {form}\n\nFor more information, try '--help'.\n"
    );
    Some(Error::raw(ErrorKind::ValueValidation, message).with_cmd(command))
}

/// Finds an argument by its name in an error, in the innermost subcommand of a command line that has it.
fn find<'c>(command: &'c Command, words: &[OsString], name: &str) -> Option<&'c Arg> {
    let mut named = words.iter().enumerate();
    let inner =
        named.find_map(|(at, word)| find(command.find_subcommand(word)?, &words[at + 1..], name));
    inner.or_else(|| command.get_arguments().find(|it| it.to_string() == name))
}

/// Describes the integers that an argument accepts. clap does not expose a parser's range, so its ends are found by bisection.
fn whole_number(argument: &Arg, refused: &str) -> Option<String> {
    let value = Arg::new("value").allow_negative_numbers(true);
    let probe = Command::new("probe").arg(value.value_parser(argument.get_value_parser().clone()));
    let accepts = |number: i128| {
        let words = ["probe".to_owned(), number.to_string()];
        probe.clone().try_get_matches_from(words).is_ok()
    };
    let defaults = argument.get_default_values().iter();
    let defaults = defaults.filter_map(|it| it.to_str()?.parse().ok());
    let example = defaults.chain(EXAMPLES).find(|it| accepts(*it))?;
    let end = |mut outside: i128| {
        let mut inside = example;
        while inside.abs_diff(outside) > 1 {
            let middle = inside.midpoint(outside);
            if accepts(middle) {
                inside = middle;
            } else {
                outside = middle;
            }
        }
        inside
    };
    let (least, most) = (end(-1), end(1 << 64));
    let is_too_large = refused.parse::<i128>().is_ok_and(|it| it > most);
    Some(if most < HUGE || is_too_large {
        format!("a whole number from {least} to {most}, such as {example}")
    } else {
        format!("a whole number, {least} or more, such as {example}")
    })
}
