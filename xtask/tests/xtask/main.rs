//! Checks of the workspace and of its release packages.

mod dist;
mod workspace;
