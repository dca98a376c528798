//! The proof that a version was written by an authorized writer.

use futures_util::future::BoxFuture;
use synod_api::records::{InclusionProof, Record, RecordProof};
use synod_primitives::Txid;

use super::version_of;
use crate::explore::ExploreError;
use crate::snapshot::Snapshot;
use crate::store::StoreError;

impl Snapshot {
    /// Proves a version, without finality certificates, which only the node has; `None` for a pending one.
    ///
    /// # Errors
    /// The database failed.
    pub fn kv_proof<'s>(
        &'s mut self,
        record: &'s Record,
    ) -> BoxFuture<'s, Result<Option<RecordProof>, ExploreError>> {
        Box::pin(async move {
            let txid = Txid::from_bytes(record.version.to_internal());
            let Some(number) = self.reader.number_of(txid).await? else {
                return Ok(None);
            };
            let grant = self.reader.kv_grants(&[&record.store], number).await?.pop();
            let grant = grant.ok_or_else(|| StoreError::bad_row("kv_stores", "store", txid))?;
            Ok(Some(RecordProof {
                write: self.inclusion_proof(txid).await?,
                grant: self.inclusion_proof(grant.txid).await?,
            }))
        })
    }

    async fn inclusion_proof(&mut self, txid: Txid) -> Result<InclusionProof, ExploreError> {
        let missing = || StoreError::bad_row("kv_writes", "txid", txid);
        let view = self.tx(txid).await?.ok_or_else(missing)?;
        let spent = view
            .transaction
            .inputs()
            .first()
            .ok_or_else(missing)?
            .prevout;
        let previous = self.reader.transaction(spent.txid).await?;
        let path = self.branch_proof(&view).await?.ok_or_else(missing)?;
        let block = self.reader.block_at(path.height).await?;
        Ok(InclusionProof {
            transaction: view.transaction.raw()[..].into(),
            previous_transaction: previous.ok_or_else(missing)?.transaction.raw()[..].into(),
            position: path.position,
            merkle_path: path.branch.into_iter().map(version_of).collect(),
            header: block.ok_or_else(missing)?.header.encode()[..].into(),
            height: path.height,
            finality: None,
        })
    }
}
