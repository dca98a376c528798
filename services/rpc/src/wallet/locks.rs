//! Locked coins, which are the wallet service's frozen ones.

use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::wallet::raw::WalletOutput;

use super::balances::Outputs;
use super::{WALLET_ERROR, Wallet, refusal};
use crate::call::Call;
use crate::error::{Code, Found as _, Result, RpcError};
use crate::json::Object;

/// The most coins that the wallet service takes in one request.
const COINS_PER_REQUEST: usize = 1000;

fn invalid(reason: &str) -> RpcError {
    Code::INVALID_PARAMETER.error(format!("Invalid parameter, {reason}"))
}

fn outpoint(coin: &WalletOutput) -> String {
    format!("{}:{}", coin.txid, coin.vout)
}

pub(super) async fn lockunspent(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let unlocks: bool = call.get("unlock")?;
    let is_persistent = call.get_or("persistent", false)?;
    let named: Option<Vec<Object>> = call.get("transactions")?;
    let coins = Outputs::of(&wallet).await?.items;
    let mut chosen = Vec::new();
    if named.is_none() && unlocks {
        chosen.extend(coins.iter().filter(|it| it.locked).map(outpoint));
    }
    for item in named.unwrap_or_default() {
        let (txid, vout): (HashHex, u32) = (item.get("txid")?, item.get("vout")?);
        match coins.iter().find(|it| (it.txid, it.vout) == (txid, vout)) {
            None => check_foreign(&wallet, txid, vout).await?,
            Some(coin) if unlocks && !coin.locked => return Err(invalid("expected locked output")),
            Some(coin) if !unlocks && coin.locked && !is_persistent => {
                return Err(invalid("output already locked"));
            }
            Some(coin) => chosen.push(outpoint(coin)),
        }
    }
    for some in chosen.chunks(COINS_PER_REQUEST) {
        let frozen = wallet.client.set_frozen(&wallet.name, some, !unlocks).await;
        frozen.map_err(|error| refusal(WALLET_ERROR, error))?;
    }
    Ok(true.into())
}

/// Core also accepts an output that one of the wallet's transactions pays to someone else. It needs no lock.
async fn check_foreign(wallet: &Wallet<'_>, txid: HashHex, vout: u32) -> Result<()> {
    let found = wallet
        .client
        .transaction(&wallet.name, txid)
        .await
        .found()?;
    let transaction = found.ok_or_else(|| invalid("unknown transaction"))?;
    match transaction.outputs.get(vout as usize) {
        None => Err(invalid("vout index out of bounds")),
        Some(output) if output.key.is_some() => Err(invalid("expected unspent output")),
        Some(_) => Ok(()),
    }
}

pub(super) async fn listlockunspent(call: Call) -> Result<Value> {
    let coins = Outputs::of(&Wallet::of(&call).await?).await?.items;
    let locked = coins.iter().filter(|it| it.locked);
    let listed = locked.map(|it| json!({"txid": it.txid, "vout": it.vout}));
    Ok(listed.collect())
}
