//! `~/` in paths that no shell has expanded: in `--option=~/path`, in variables and in files.

use std::{
    env,
    path::{self, Path, PathBuf},
};

/// Why a path that begins with `~/` cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum HomeError {
    /// The user has no home directory.
    #[error("~ means the home directory, but there is none; set HOME, or write the full path")]
    Missing,
    /// The path could also mean a directory that is named `~`.
    #[error(
        "~ means the home directory, but a directory named ~ also exists and may hold keys; move everything \
         in {literal}, including hidden files, to {home}, then run `rmdir '{literal}'`"
    )]
    Ambiguous {
        /// The directory that is named `~`.
        literal: PathBuf,
        /// The home directory.
        home: PathBuf,
    },
}

/// Replaces a leading `~/` with the home directory. Any other path is returned as it is.
///
/// # Errors
/// There is no home directory, or the working directory has a directory named `~`.
pub fn expand_home(path: impl AsRef<Path>) -> Result<PathBuf, HomeError> {
    expand_home_in(Path::new(""), path)
}

/// As [`expand_home`], for a path that is relative to `directory`.
///
/// # Errors
/// There is no home directory, or `directory` has a directory named `~`.
pub fn expand_home_in(directory: &Path, path: impl AsRef<Path>) -> Result<PathBuf, HomeError> {
    let path = path.as_ref();
    let Ok(rest) = path.strip_prefix("~") else {
        return Ok(path.to_owned());
    };
    let home = env::home_dir().filter(|it| it.is_absolute());
    let home = home.ok_or(HomeError::Missing)?;
    let tilde = directory.join("~");
    if tilde.is_dir() {
        let literal = path::absolute(&tilde).unwrap_or(tilde);
        return Err(HomeError::Ambiguous { literal, home });
    }
    Ok(home.join(rest))
}

/// Returns the path in an environment variable, unless that is unset or empty.
///
/// # Errors
/// As [`expand_home`].
pub fn path_variable(name: &str) -> Result<Option<PathBuf>, HomeError> {
    let value = env::var_os(name).filter(|it| !it.is_empty());
    value.map(expand_home).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_leading_tilde_of_its_own_means_home() {
        let home = env::home_dir().expect("a home directory");
        assert_eq!(expand_home("~/a/b").expect("valid"), home.join("a/b"));
        assert_eq!(expand_home("~//a").expect("valid"), home.join("a"));
        assert_eq!(expand_home("~").expect("valid"), home);
        for path in ["./~/a", "a/~/b", "~a/b", "/~", "a~", "-", ""] {
            assert_eq!(expand_home(path).expect("valid").as_os_str(), path);
        }
    }
}
