//! The options of `synod up`: from the command line, from a file, and from the last start.

pub(super) mod args;
pub(super) mod faults;
pub(super) mod file;
pub(super) mod given_secrets;
pub(super) mod remembered;
pub(super) mod written_options;
