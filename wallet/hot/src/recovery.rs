//! Account discovery: finds the used accounts of a seed across address types and account numbers.

use std::{collections::HashMap, num::NonZeroUsize};

use synod_wallet_core::{
    bitcoin::{ScriptBuf, Transaction},
    descriptors::Descriptors,
    keys::{AccountKeys, ScriptKind},
    mnemonic::SeedWords,
    wallet::{ScriptQuery, SyncRun, Wallet},
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, PLAIN_GAP, RecentWallet, SyncScope, stake_sat},
};

/// How far a search looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct SearchRange {
    /// Account numbers, from 0 on.
    pub accounts: u32,
    /// Unused addresses after which an account ends.
    pub addresses: u32,
}

/// The range that fits into one `POST /scripthashes/sync`: 4 types, 10 accounts, 500 addresses.
pub const FAR: SearchRange = SearchRange {
    accounts: 10,
    addresses: synod_wallet_core::psbt::RECOVERY_GAP,
};
/// An explorer that has only the Esplora API is queried address by address.
const NEAR: SearchRange = SearchRange {
    accounts: 3,
    addresses: PLAIN_GAP,
};

/// An account that was used.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct FoundAccount {
    /// Its kind of addresses.
    #[serde(rename = "type")]
    pub kind: ScriptKind,
    /// Its number.
    pub account: u32,
    /// Its transactions.
    pub transactions: usize,
    /// What it holds, in satoshis.
    pub total_sat: u64,
    /// The stake that it owns beside that, in satoshis.
    pub stake_sat: u64,
}

/// What a search found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Search {
    /// How far it looked.
    pub reach: SearchRange,
    /// The used accounts: what holds most comes first, then what has most transactions.
    pub found: Vec<FoundAccount>,
}

/// Looks for the used accounts of seed words.
///
/// # Errors
/// When a request to the explorer fails, or the explorer may lack the blocks that show an account's use.
pub async fn search(explorer: &Explorer, words: &SeedWords) -> Result<Search, HotError> {
    explorer.require_current().await?;
    let seed = words.seed();
    let derived = tokio::task::spawn_blocking(move || derive(&seed[..])).await;
    let accounts = derived.map_err(|error| HotError::Lock(std::io::Error::other(error)))?;
    let (reach, used): (_, Vec<Account>) = match used_accounts(explorer, &accounts).await? {
        Some(is_used) => {
            let accounts = accounts.into_iter().zip(is_used);
            (FAR, accounts.filter(|it| it.1).map(|it| it.0).collect())
        }
        None => {
            let accounts = accounts.into_iter();
            (
                NEAR,
                accounts.filter(|it| it.number < NEAR.accounts).collect(),
            )
        }
    };
    let mut found = Vec::new();
    for account in used {
        found.extend(look(explorer, &account, reach.addresses).await?);
    }
    // The sort is stable: of equals the usual type and the lowest number stay first.
    found.sort_by_key(|it| {
        std::cmp::Reverse((it.total_sat.saturating_add(it.stake_sat), it.transactions))
    });
    Ok(Search { reach, found })
}

/// Syncs a recovered wallet past as many unused addresses as [`search`] looks.
///
/// # Errors
/// When a request to the explorer fails.
pub async fn scan(explorer: &Explorer, wallet: &HotWallet) -> Result<(), HotError> {
    let gap = wallet.choose_gap_limit(explorer, None).await?;
    wallet.sync(explorer, SyncScope::Everything(gap)).await?;
    Ok(())
}

/// Scans a restored wallet as far as [`scan`] does, because addresses may have been given out after the backup. Returns a
/// warning if there is no explorer or the scan fails.
pub async fn scan_restored(explorer: Option<&Explorer>, wallet: &HotWallet) -> Option<String> {
    let mut cause = String::new();
    if let Some(explorer) = explorer {
        let scanned = async {
            // Unlike a full scan, this refuses the chain of another network.
            wallet.refresh(explorer).await?;
            scan(explorer, wallet).await
        };
        cause = match scanned.await.err()? {
            // The advised scan would give up the block.
            error @ HotError::ExplorerBehind(_) => format!(" ({error}, and you must wait too)"),
            error => format!(" ({error})"),
        };
    }
    Some(format!(
        "addresses given out after the backup were not scanned{cause}; coins may be missing until you run `synod-wallet sync --full --gap-limit {} -w {}`",
        FAR.addresses,
        wallet.name()
    ))
}

struct Account {
    kind: ScriptKind,
    number: u32,
    descriptors: Descriptors,
    scripts: Vec<ScriptBuf>,
}

/// Derives the first addresses of all accounts, by number and then in the order of the types.
fn derive(seed: &[u8]) -> Vec<Account> {
    let all =
        Vec::from_iter((0..FAR.accounts).flat_map(|it| ScriptKind::ALL.map(|kind| (it, kind))));
    let derive_one = |&(number, kind): &(u32, ScriptKind)| {
        let keys = AccountKeys::from_seed(seed, kind, number).ok()?;
        Some(Account {
            kind,
            number,
            descriptors: keys.descriptors(),
            scripts: keys.first_scripts(FAR.addresses),
        })
    };
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    std::thread::scope(|scope| {
        let parts = all.chunks(all.len().div_ceil(cores));
        let threads =
            Vec::from_iter(parts.map(|part| {
                scope.spawn(move || Vec::from_iter(part.iter().filter_map(derive_one)))
            }));
        let done = threads.into_iter().filter_map(|thread| thread.join().ok());
        done.flatten().collect()
    })
}

/// Returns for each account whether it was ever paid; `None` for a plain Esplora server.
async fn used_accounts(
    explorer: &Explorer,
    accounts: &[Account],
) -> Result<Option<Vec<bool>>, HotError> {
    let scripts = (0..).zip(accounts);
    let scripts =
        scripts.flat_map(|(place, account)| account.scripts.iter().map(move |it| (it, place)));
    let places: HashMap<&ScriptBuf, usize> = scripts.collect();
    let mut is_used = vec![false; accounts.len()];
    let mut note = |transaction: &Transaction| {
        for output in &transaction.output {
            if let Some(place) = places.get(&output.script_pubkey) {
                is_used[*place] = true;
            }
        }
    };
    let scripts = accounts
        .iter()
        .flat_map(|account| account.scripts.iter().cloned());
    let mut query = ScriptQuery {
        scripts: scripts.collect(),
        known_blocks: Vec::new(),
        known_txids: Vec::new(),
    };
    loop {
        let Some((news, _)) = explorer.script_update(&query).await? else {
            return Ok(None);
        };
        let confirmed = news.confirmed.iter().map(|it| &it.0);
        let pending = news.pending.iter().filter_map(|it| it.1.as_ref());
        confirmed.chain(pending).for_each(&mut note);
        // After a reorganization `known_blocks` are stale, and the response starts from the first block again.
        if news.covered == news.tip {
            return Ok(Some(is_used));
        }
        query.known_blocks = vec![news.covered];
    }
}

/// Finds out what an account holds, in memory only; `None` when it was never used.
async fn look(
    explorer: &Explorer,
    account: &Account,
    gap: u32,
) -> Result<Option<FoundAccount>, HotError> {
    // The wallet is discarded, so it does not matter when it saw its transactions.
    const SEEN_AT: u64 = 1;
    let mut wallet = Wallet::create(&account.descriptors)?;
    let mut run = SyncRun::new().from_the_first(gap);
    while let Some(query) = wallet.next_query(&mut run) {
        let Some((news, _)) = explorer.script_update(&query).await? else {
            let request = wallet.full_scan_request(SEEN_AT);
            let update = explorer.full_scan(request, gap as usize).await?;
            wallet.apply(update, SEEN_AT)?;
            break;
        };
        wallet.apply_script_update(&mut run, news, SEEN_AT)?;
    }
    let transactions = wallet.history().len();
    let stake_sat = match account.descriptors.stake_owner() {
        Ok(owner) => stake_sat(explorer, &owner, wallet.stake_scripts(&owner)).await?,
        Err(_) => 0,
    };
    Ok((transactions > 0).then(|| FoundAccount {
        kind: account.kind,
        account: account.number,
        transactions,
        total_sat: wallet.balance().total_sat,
        stake_sat,
    }))
}

/// Unused addresses in a row that most other programs look past (BIP44).
const OTHERS_GAP: usize = 20;

/// Reports when the last addresses that were given out are so many without a payment that they may not be found again.
pub fn gap_warning(wallet: &RecentWallet) -> Option<String> {
    let unused = wallet.address_gap();
    (unused > OTHERS_GAP).then(|| {
        format!(
            "{unused} addresses in a row are unused: the gap limit is {OTHERS_GAP} in most other wallets and {} in Synod, so a copy or a recovery may miss payments to this address",
            FAR.addresses
        )
    })
}
