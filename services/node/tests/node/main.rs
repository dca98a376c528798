//! The node over REST, in this process and as a program.

mod process;
mod rest;
