//! Lists the unspent taproot outputs of the whole chain.

use std::fmt;
use std::str::FromStr;

use synod_primitives::{OutPoint, Txid, hex};

use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{Reader, StoreError, TxNumber};

/// `OP_1` and a push of 32 bytes.
const TAPROOT_PREFIX: [u8; 2] = [0x51, 0x20];

/// An unspent taproot output.
#[derive(Clone, Copy, Debug)]
pub struct TaprootOutput {
    /// Where it is.
    pub outpoint: OutPoint,
    /// Its output key.
    pub key: [u8; 32],
    /// Its amount.
    pub value_sat: u64,
    /// The height of its block.
    pub height: u32,
}

/// A position in the table of unspent outputs: the primary key of a row. The default precedes all rows.
#[derive(Clone, Debug, Default)]
pub struct UnspentCursor {
    part: i64,
    script: Vec<u8>,
    tx_id: i64,
    vout: i64,
}

impl UnspentCursor {
    fn of(row: &Row) -> Result<Self, StoreError> {
        Ok(Self {
            part: row.try_get("part")?,
            script: row.try_get("script_hash")?,
            tx_id: row.try_get("tx_id")?,
            vout: row.try_get("vout")?,
        })
    }
}

impl fmt::Display for UnspentCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let script = hex::encode(&self.script);
        write!(f, "{}.{script}.{}.{}", self.part, self.tx_id, self.vout)
    }
}

impl FromStr for UnspentCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut fields = text.splitn(4, '.');
        let mut next = || fields.next().ok_or(());
        Ok(Self {
            part: next()?.parse().map_err(drop)?,
            script: hex::decode(next()?).map_err(drop)?,
            tx_id: next()?.parse().map_err(drop)?,
            vout: next()?.parse().map_err(drop)?,
        })
    }
}

fn taproot_output(row: &Row) -> Result<Option<TaprootOutput>, StoreError> {
    let script: &[u8] = row.try_get("script")?;
    let Some(Ok(key)) = script.strip_prefix(&TAPROOT_PREFIX).map(TryInto::try_into) else {
        return Ok(None);
    };
    let txid = Txid::from_bytes(bytes_column(row, "transactions", "txid")?);
    Ok(Some(TaprootOutput {
        outpoint: OutPoint::new(txid, number_column(row, "unspent", "vout")?),
        key,
        value_sat: number_column(row, "unspent", "value_sat")?,
        height: TxNumber::from_column(row.try_get("tx_id")?).height(),
    }))
}

impl Reader {
    /// Examines the next `limit` unspent outputs of at least an amount, of any type. Returns the taproot outputs among them, and
    /// the cursor to continue from unless the table has ended.
    pub async fn taproot_outputs(
        &mut self,
        min_sat: i64,
        after: UnspentCursor,
        limit: u32,
    ) -> Result<(Vec<TaprootOutput>, Option<UnspentCursor>), StoreError> {
        let rows = query(
            "SELECT page.part, page.script AS script_hash, page.tx_id, page.vout, page.value_sat,
                 outputs.script,
                 CASE WHEN substr(outputs.script, 1, 2) = $7 THEN (SELECT txid FROM transactions WHERE id = page.tx_id) END AS txid
             FROM (SELECT part, script, tx_id, vout, value_sat FROM unspent
                   WHERE (part, script, tx_id, vout) > ($1, $2, $3, $4) AND value_sat >= $5
                   ORDER BY part, script, tx_id, vout LIMIT $6) AS page
                 CROSS JOIN outputs
             WHERE outputs.tx_id = page.tx_id AND outputs.vout = page.vout
             ORDER BY page.part, page.script, page.tx_id, page.vout",
        )
        .bind(after.part)
        .bind(after.script)
        .bind(after.tx_id)
        .bind(after.vout)
        .bind(min_sat)
        .bind(limit)
 .bind(TAPROOT_PREFIX.to_vec())
        .fetch_all(&mut self.tx)
        .await?;
        let last = rows.last().filter(|_| rows.len() == limit as usize);
        let outputs = rows
            .iter()
            .filter_map(|row| taproot_output(row).transpose());
        Ok((
            outputs.collect::<Result<_, _>>()?,
            last.map(UnspentCursor::of).transpose()?,
        ))
    }
}
