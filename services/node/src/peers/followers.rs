//! The file in which the operator lists the followers of a closed network.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use synod_gossip::MemberId;
use synod_gossip::member::MAX_MEMBERS;

/// Its name in the data directory. A line has one key, and `#` begins a comment.
pub(crate) const FILE: &str = "followers";

/// The file as it was last read.
pub(crate) struct FollowersFile {
    path: PathBuf,
    /// Its text, which is empty if it is missing, or why it cannot be read.
    content: Result<String, String>,
    keys: BTreeSet<MemberId>,
}

impl FollowersFile {
    pub(crate) fn new(data: &Path) -> Self {
        Self {
            path: data.join(FILE),
            content: Ok(String::new()),
            keys: BTreeSet::new(),
        }
    }

    /// Returns the keys that the file has now.
    ///
    /// Security: a mistake admits no key, and keeps none that was deleted.
    pub(crate) async fn read(&mut self) -> &BTreeSet<MemberId> {
        let path = self.path.clone();
        let read = tokio::task::spawn_blocking(move || match synod_input::read_text(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
            text => text.map_err(|it| it.to_string()),
        });
        let content = read.await.unwrap_or_else(|it| Err(it.to_string()));
        if content != self.content {
            self.keys = match &content {
                Ok(text) => parse(text),
                Err(error) => {
                    let path = self.path.display();
                    tracing::error!(%error, %path, "cannot read the followers, so they are refused");
                    BTreeSet::new()
                }
            };
            self.content = content;
            tracing::info!(count = self.keys.len(), "read the list of followers");
        }
        &self.keys
    }
}

fn parse(text: &str) -> BTreeSet<MemberId> {
    let mut keys = BTreeSet::new();
    for (line, text) in (1_usize..).zip(text.lines()) {
        let word = text.split('#').next().unwrap_or_default().trim();
        if word.is_empty() {
            continue;
        }
        if keys.len() == MAX_MEMBERS {
            tracing::error!(
                line,
                "the list of followers has more than {MAX_MEMBERS} keys; the rest is refused"
            );
            break;
        }
        if let Ok(key) = word.parse() {
            keys.insert(key);
        } else {
            tracing::error!(
                line,
                "a line in the list of followers is no key as `synod-node member` prints it"
            );
        }
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";

    #[tokio::test]
    async fn only_the_valid_keys_that_the_file_has_now_are_listed() {
        let data = tempfile::tempdir().expect("a directory");
        let mut file = FollowersFile::new(data.path());
        assert!(file.read().await.is_empty());
        for (text, count) in [
            (format!("\u{feff}{KEY} # the auditor\r\n\r\n"), 1),
            (format!("# {KEY}\nmistake\n"), 0),
            (format!("mistake\n{KEY}"), 1),
        ] {
            std::fs::write(data.path().join(FILE), &text).expect("written");
            assert_eq!(file.read().await.len(), count, "{text}");
        }
        std::fs::remove_file(data.path().join(FILE)).expect("removed");
        assert!(file.read().await.is_empty());
    }
}
