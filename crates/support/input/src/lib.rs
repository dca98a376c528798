//! How every program reads its input: files up to a size limit, bytes as text, `~/` in paths, and how much of an
//! input an error may quote.
//!
//! A test of the workspace keeps the programs from reading a whole file in any other way.
//!
//! May depend on: `encoding_rs`. Must never know: what a file is for.

mod file;
mod home;
mod quote;
mod text;

pub use self::{
    file::{MAX_FILE_BYTES, read, read_all, read_text, read_text_up_to},
    home::{HomeError, expand_home, expand_home_in, path_variable},
    quote::shorten_quotes,
    text::{NotText, decode, decode_verbatim, read_first_line},
};
