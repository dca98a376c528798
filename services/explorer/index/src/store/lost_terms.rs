//! What search finds stale blocks by, and transactions that were replaced, dropped or disconnected.

use std::collections::BTreeSet;

use synod_primitives::{Block, Transaction, Txid, sha256};
use synod_script::Address;

use super::bulk::Bulk;
use super::query::query;
use super::value::{Row, bytes_column};
use super::{Reader, StoreError, WriteTx};
use crate::terms::{self, reversed};

/// What a term is. The value is stored as the term's first byte.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TermKind {
    /// The hash of a block, as it is displayed.
    Block = 1,
    /// The id of a transaction, as it is displayed.
    Txid = 2,
    /// A script that has an address.
    Script = 3,
    /// The hash of a script that has none.
    ScriptHash = 4,
    /// An encoded owner or validator.
    Staker = 5,
    /// A payment reference.
    Reference = 6,
}

impl TermKind {
    fn term(self, bytes: &[u8]) -> Vec<u8> {
        [&[self as u8][..], bytes].concat()
    }
}

fn terms_of(transaction: &Transaction) -> BTreeSet<Vec<u8>> {
    let txid = reversed(transaction.txid().to_bytes());
    let mut found = BTreeSet::from([TermKind::Txid.term(&txid)]);
    for output in transaction.outputs() {
        let script = output.script_pubkey.as_bytes();
        if Address::from_script(script).is_some() {
            found.insert(TermKind::Script.term(script));
        } else if !synod_script::is_unspendable(script) {
            found.insert(TermKind::ScriptHash.term(&sha256(script)));
        }
    }
    for staker in terms::stakers(transaction.outputs()) {
        found.insert(TermKind::Staker.term(&terms::encode_staker(staker)));
    }
    for reference in terms::references(transaction).values() {
        found.insert(TermKind::Reference.term(reference.as_str().as_bytes()));
    }
    found
}

fn with_txid(transaction: &Transaction) -> impl Iterator<Item = (Vec<u8>, Txid)> {
    let (terms, txid) = (terms_of(transaction), transaction.txid());
    terms.into_iter().map(move |term| (term, txid))
}

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    pub(super) fn insert_stale_terms(&self, block: &Block) -> Result<(), StoreError> {
        const INSERT: Bulk = Bulk {
            head: "INSERT INTO lost_terms (term, txid, left_id)",
            tail: "ON CONFLICT DO NOTHING",
        };
        let (transactions, hash) = (block.transactions(), reversed(*block.hash().as_bytes()));
        let own = transactions
            .first()
            .map(|coinbase| (TermKind::Block.term(&hash), coinbase.txid()));
        let rows = transactions.iter().flat_map(with_txid).chain(own);
        let rows = rows.map(|(term, txid)| [term.into(), txid.into(), 0_i64.into()]);
        self.tx.run_bulk(&INSERT, rows)?;
        Ok(())
    }

    /// Stores the terms of transactions that are in `left_transactions`.
    pub(super) fn insert_left_terms(&self, left: &[&Transaction]) -> Result<(), StoreError> {
        const INSERT: Bulk = Bulk {
            head: "WITH given (term, txid) AS (",
            tail: ") INSERT INTO lost_terms (term, txid, left_id) SELECT term, given.txid, id
                   FROM given CROSS JOIN left_transactions WHERE left_transactions.txid = given.txid
                   ON CONFLICT DO NOTHING",
        };
        let rows = left.iter().copied().flat_map(with_txid);
        let rows = rows.map(|(term, txid)| [term.into(), txid.into()]);
        self.tx.run_bulk(&INSERT, rows)?;
        Ok(())
    }

    /// Stores the terms of the next transactions that left under an earlier release; returns whether there were any.
    pub(super) fn apply_left_backlog(&self) -> Result<bool, StoreError> {
        let sql = "SELECT id, raw FROM left_backlog CROSS JOIN left_transactions
                   WHERE id = left_id ORDER BY left_id LIMIT 256";
        let found = self.tx.rows(sql, &[], |row| {
            let (id, raw): (i64, Vec<u8>) = (row.get(0)?, row.get(1)?);
            let transaction = Transaction::decode(&raw.into())
                .map_err(|_| StoreError::bad_row("left_transactions", "raw", id))?;
            Ok((id, transaction))
        })?;
        let Some(&(last, _)) = found.last() else {
            return Ok(false);
        };
        self.insert_left_terms(&Vec::from_iter(found.iter().map(|(_, it)| it)))?;
        let sql = "DELETE FROM left_backlog WHERE left_id <= $1";
        self.tx.run(sql, &[last.into()])?;
        Ok(true)
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Lists the terms of a kind from `low` to `high`, without their first byte.
    pub(crate) async fn lost_terms(
        &mut self,
        kind: TermKind,
        (low, high): &(Vec<u8>, Vec<u8>),
        limit: u32,
    ) -> Result<Vec<Vec<u8>>, StoreError> {
        let sql = "SELECT DISTINCT term FROM lost_terms WHERE term BETWEEN $1 AND $2 ORDER BY term LIMIT $3";
        let statement = query(sql).bind(kind.term(low)).bind(kind.term(high));
        let rows = statement.bind(limit).fetch_all(&mut self.tx).await?;
        let term = |row: &Row| Ok(row.get::<Vec<u8>>(0)?.into_iter().skip(1).collect());
        rows.iter().map(term).collect()
    }

    /// Lists the transactions with a term. Some may have returned to the mempool or the chain.
    pub(crate) async fn lost_with_term(
        &mut self,
        kind: TermKind,
        term: &[u8],
        limit: u32,
    ) -> Result<Vec<Txid>, StoreError> {
        let sql = "SELECT DISTINCT txid FROM lost_terms WHERE term = $1 ORDER BY txid LIMIT $2";
        let statement = query(sql).bind(kind.term(term)).bind(limit);
        let rows = statement.fetch_all(&mut self.tx).await?;
        let txid = |row| bytes_column(row, "lost_terms", "txid").map(Txid::from_bytes);
        rows.iter().map(txid).collect()
    }
}
