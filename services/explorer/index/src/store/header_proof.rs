//! Proves a block's place in the Merkle tree of all block hashes up to a checkpoint.

use synod_primitives::merkle;

use super::query::query;
use super::segments::Segment;
use super::value::bytes_column;
use super::{Reader, StoreError};

/// The levels of the subtrees whose roots are cached.
const LEVELS: usize = 9;

/// The root of a tree, and the branch of one leaf from the leaf up.
type Proof = ([u8; 32], Vec<[u8; 32]>);

/// Makes the proof in a tree of at least `levels`. The last subtree has its height even where its right half is missing.
fn prove(leaves: Vec<[u8; 32]>, position: u32, levels: usize) -> Proof {
    let mut branch = merkle::branch(leaves.clone(), position as usize);
    let mut root = merkle::root(leaves).hash;
    while branch.len() < levels {
        branch.push(root);
        root = merkle::root(vec![root, root]).hash;
    }
    (root, branch)
}

impl Reader {
    /// Returns the root and the branch. `height` is at most `checkpoint`, which is at most the tip's height.
    ///
    /// # Errors
    /// The database failed.
    pub async fn header_proof(
        &mut self,
        height: u32,
        checkpoint: u32,
    ) -> Result<Proof, StoreError> {
        let segments = self.segments(0, checkpoint, &[1 << LEVELS]).await?;
        let levels = if segments.len() > 1 { LEVELS } else { 0 };
        let (mut roots, mut branch) = (Vec::new(), Vec::new());
        for segment in &segments {
            let has_block = (segment.first..=segment.last).contains(&height);
            let cached = segment.key.and_then(|key| self.caches.roots.get(&key));
            if let Some(root) = cached.filter(|_| !has_block) {
                roots.push(root);
                continue;
            }
            let position = if has_block { height - segment.first } else { 0 };
            let (root, lower) = prove(self.hashes(segment).await?, position, levels);
            if let Some(key) = segment.key {
                self.caches.roots.insert(key, root);
            }
            if has_block {
                branch = lower;
            }
            roots.push(root);
        }
        let (root, upper) = prove(roots, height >> LEVELS, 0);
        branch.extend(upper);
        Ok((root, branch))
    }

    async fn hashes(&mut self, segment: &Segment) -> Result<Vec<[u8; 32]>, StoreError> {
        let sql = "SELECT hash FROM blocks WHERE height >= $1 AND height <= $2 ORDER BY height";
        let statement = query(sql).bind(segment.first).bind(segment.last);
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| bytes_column(row, "blocks", "hash"))
            .collect()
    }
}
