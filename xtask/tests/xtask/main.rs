//! Checks of the workspace and of its release packages.

mod build;
mod dist;
mod input;
mod workspace;
