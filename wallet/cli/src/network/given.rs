//! A value that records whether it came from an option or from its environment variable.

use std::ffi::OsStr;

use clap::{Arg, Command, builder::TypedValueParser, parser::ValueSource};

/// The value of an option that also has a variable. A variable may be left over from another network, so it counts for less.
#[derive(Debug, Clone)]
pub struct Given<T> {
    /// The parsed value.
    pub value: T,
    /// Whether it was on the command line.
    pub is_option: bool,
}

/// Makes a parser of clap return [`Given`] values.
#[derive(Debug, Clone)]
pub struct GivenParser<P>(pub P);

impl<P: TypedValueParser> TypedValueParser for GivenParser<P> {
    type Value = Given<P::Value>;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
    ) -> Result<Self::Value, clap::Error> {
        self.parse_ref_(command, arg, text, ValueSource::CommandLine)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
        source: ValueSource,
    ) -> Result<Self::Value, clap::Error> {
        Ok(Given {
            value: self.0.parse_ref(command, arg, text)?,
            is_option: source == ValueSource::CommandLine,
        })
    }
}
