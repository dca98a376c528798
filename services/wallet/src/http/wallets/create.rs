//! `POST /v1/wallets`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::wallet::{AccountBody, CreateWallet, NewWalletBody};
use synod_service::{ApiError, Json, Query};
use synod_wallet_core::{
    contract::ContractError,
    definition::{AccountFilter, Definition, DefinitionError, origin_notes},
    descriptors::Descriptors,
    extended_key::main_network_note,
    keys::ScriptKind,
    mnemonic::SeedWords,
};
use synod_wallet_hot::{recovery::FoundAccount, responses::amount};
use synod_wallet_offline::commands::create::{NOT_IN_SEED, shared_definition};
use zeroize::Zeroizing;

use crate::{
    AppState, NewKeys, WalletsError,
    bodies::{idempotency_key, wallet_body},
    contracts::TimelockQuery,
    error::{of_contract, of_failure},
    idempotency::key_taken,
    problems::{CreateProblem, NameProblem, WalletProblem},
};

/// Create a wallet
///
/// A passphrase creates a wallet with keys, encrypted with it and unlocked until the service stops. New seed words appear in
/// this response only: write them down. `seed_words` recovers a wallet; unless `type` or `account` is given, the explorer is
/// searched for used accounts. Both descriptors, or another wallet's `definition`, create a watch-only wallet. `multisig`
/// with the signers' `keys` creates a multisig wallet. With the header `Idempotency-Key` a repeated request gets the same
/// wallet, and the same seed words if its passphrase still opens the wallet.
#[utoipa::path(
    post,
    path = "/v1/wallets",
    operation_id = "createWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."), TimelockQuery),
    request_body = CreateWallet,
    responses(
        (status = 201, description = "The new wallet.", body = NewWalletBody),
        WalletProblem,
        NameProblem,
        CreateProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Query(timelocks): Query<TimelockQuery>,
    headers: HeaderMap,
    Json(body): Json<CreateWallet>,
) -> Result<(StatusCode, Json<NewWalletBody>), ApiError> {
    let creation = match idempotency_key(&headers)? {
        Some(key) => Some(state.wallets.begin_creation(&body, &key).await?),
        None => None,
    };
    let is_repeat = creation.as_ref().is_some_and(|it| it.is_repeat);
    let made = Box::pin(make(&state, &body, timelocks, is_repeat)).await;
    if let Err(error) = &made
        && creation.is_some()
        && !is_repeat
    {
        state.wallets.abort_creation(&body.name, error).await;
    }
    Ok((StatusCode::CREATED, Json(made?)))
}

async fn make(
    state: &AppState,
    body: &CreateWallet,
    timelocks: TimelockQuery,
    is_repeat: bool,
) -> Result<NewWalletBody, ApiError> {
    let birthday = body.birthday.unwrap_or(0);
    let (external, internal) = (&body.external_descriptor, &body.internal_descriptor);
    let made = match (&body.passphrase, external, internal) {
        (None, None, None) if body.multisig.is_some() => {
            shared(state, body, birthday, is_repeat).await?
        }
        _ if body.multisig.is_some() || !body.keys.is_empty() => return Err(unclear()),
        (None, None, None) if body.definition.is_some() => {
            watched(state, body, timelocks, is_repeat).await?
        }
        _ if body.definition.is_some() => return Err(unclear()),
        (Some(passphrase), None, None) => {
            let passphrase = Zeroizing::new(passphrase.clone());
            let keys = new_keys(body, birthday)?;
            let mut warnings = Vec::new();
            if let Some(words) = &keys.words {
                warnings.extend(words.electrum_note());
                warnings.push(NOT_IN_SEED.to_owned());
            }
            let made = if is_repeat {
                let repeated = state.wallets.repeat_creation(&body.name, passphrase, keys);
                repeated.await?.ok_or_else(key_taken)?
            } else {
                state
                    .wallets
                    .create_from(&body.name, passphrase, keys)
                    .await?
            };
            warnings.extend(made.found.iter().filter_map(stake_note));
            let restore = made.wallet.hot().restore().await;
            if restore.is_ok_and(|it| it.is_open() && !it.is_unsynced()) {
                warnings.push(format!(
                    "these seed words were used before, so a restore is open; GET /v1/wallets/{}/reconciliation lists its steps",
                    body.name
                ));
            }
            NewWalletBody {
                wallet: wallet_body(&made.wallet).await?,
                seed_words: made.new_words.map(|words| words.to_string()),
                accounts: made.found.iter().map(account).collect::<Result<_, _>>()?,
                warnings,
            }
        }
        (None, Some(external), Some(internal)) if !has_key_fields(body) => {
            let descriptors = Descriptors::parse(external, internal).map_err(WalletsError::from)?;
            check_timelocks(&descriptors, timelocks)?;
            let mut warnings = Vec::from_iter(main_network_note(external));
            if descriptors.multisig().is_some() {
                warnings.extend(origin_notes(&descriptors));
            }
            let made = without_keys(state, &body.name, (descriptors, birthday), is_repeat).await?;
            NewWalletBody { warnings, ..made }
        }
        _ => return Err(unclear()),
    };
    if body.passphrase.is_none() || body.seed_words.is_some() {
        let wallet = state.wallets.find(&body.name).await?;
        wallet
            .hot()
            .mark_used_elsewhere()
            .await
            .map_err(WalletsError::from)?;
    }
    Ok(made)
}

fn unclear() -> ApiError {
    let detail = "Give either a passphrase, with or without seed words, or both descriptors, or a definition, or multisig and the signers' keys.";
    CreateProblem::UnclearKind.error(detail)
}

/// Makes a wallet that several signers share.
async fn shared(
    state: &AppState,
    body: &CreateWallet,
    birthday: u32,
    is_repeat: bool,
) -> Result<NewWalletBody, ApiError> {
    if body.seed_words.is_some() || body.bip39_passphrase.is_some() || body.account.is_some() {
        return Err(unclear());
    }
    let required = body.multisig.and_then(|it| usize::try_from(it).ok());
    let keys = body.keys.iter().map(|key| Ok(key.as_bytes().to_vec()));
    let definition = shared_definition(script_kind(body)?, required.unwrap_or_default(), keys);
    let definition = definition.map_err(|e| of_failure(&e))?;
    let made = without_keys(
        state,
        &body.name,
        (definition.descriptors, birthday),
        is_repeat,
    )
    .await?;
    Ok(NewWalletBody {
        warnings: definition.notes,
        ..made
    })
}

/// Makes a watch-only wallet of what another program wrote.
async fn watched(
    state: &AppState,
    body: &CreateWallet,
    timelocks: TimelockQuery,
    is_repeat: bool,
) -> Result<NewWalletBody, ApiError> {
    if body.seed_words.is_some() || body.bip39_passphrase.is_some() {
        return Err(unclear());
    }
    let wanted = AccountFilter {
        kind: script_kind(body)?,
        account: body.account,
    };
    let text = body.definition.as_deref().unwrap_or_default();
    let definition = Definition::read(text.as_bytes(), wanted).map_err(of_definition)?;
    check_timelocks(&definition.descriptors, timelocks)?;
    let birthday = body.birthday.unwrap_or(definition.birthday);
    let made = without_keys(
        state,
        &body.name,
        (definition.descriptors, birthday),
        is_repeat,
    )
    .await?;
    let mut warnings = definition.notes;
    if let Some(gap) = definition.gap_limit {
        warnings.extend(adopt_gap_limit(state, &body.name, gap).await?);
    }
    Ok(NewWalletBody { warnings, ..made })
}

/// Gives a new wallet the gap limit of its file. Returns a warning if that needs a scan, and the scan fails.
async fn adopt_gap_limit(
    state: &AppState,
    name: &str,
    gap: u32,
) -> Result<Option<String>, WalletsError> {
    let (wallet, explorer) = (state.wallets.find(name).await?, state.wallets.explorer());
    wallet.hot().mark_used_elsewhere().await?;
    if !wallet.hot().adopt_gap_limit(gap, Some(explorer)).await? {
        return Ok(None);
    }
    let failed = Box::pin(wallet.rescan(explorer, Some(gap))).await.err();
    Ok(failed
        .map(|error| format!("{error}; a rescan with `gap_limit` {gap} finds the wallet's coins")))
}

fn check_timelocks(descriptors: &Descriptors, query: TimelockQuery) -> Result<(), ApiError> {
    let misread = descriptors.misread_delay().filter(|_| !query.is_allowed());
    misread.map_or(Ok(()), |it| {
        Err(of_contract(ContractError::WeakTimelock(it)))
    })
}

/// Reports what is wrong with a definition, with the way out that there is over REST.
fn of_definition(error: DefinitionError) -> ApiError {
    let way = match &error {
        DefinitionError::Keys(_) => {
            Some("Create a wallet with keys from `seed_words` and a passphrase.")
        }
        DefinitionError::Several(..) | DefinitionError::Missing(_) => {
            Some("Select one with `type` and `account`.")
        }
        error => error.hint(),
    };
    let refused = of_failure(&error.into());
    way.into_iter().fold(refused, ApiError::with_hint)
}

async fn without_keys(
    state: &AppState,
    name: &str,
    (descriptors, birthday): (Descriptors, u32),
    is_repeat: bool,
) -> Result<NewWalletBody, ApiError> {
    let wallets = &state.wallets;
    let wallet = if is_repeat {
        wallets.find(name).await?
    } else {
        wallets
            .create_watch_only(name, descriptors, birthday)
            .await?
    };
    Ok(NewWalletBody {
        wallet: wallet_body(&wallet).await?,
        seed_words: None,
        accounts: Vec::new(),
        warnings: Vec::new(),
    })
}

fn script_kind(body: &CreateWallet) -> Result<Option<ScriptKind>, ApiError> {
    let kind = body.kind.as_deref().map(str::parse).transpose();
    kind.map_err(|error: String| CreateProblem::BadScriptKind.error(error))
}

fn has_key_fields(body: &CreateWallet) -> bool {
    body.seed_words.is_some()
        || body.bip39_passphrase.is_some()
        || body.kind.is_some()
        || body.account.is_some()
}

fn new_keys(body: &CreateWallet, birthday: u32) -> Result<NewKeys, ApiError> {
    let words = body.seed_words.as_deref().map(SeedWords::parse).transpose();
    let words = words.map_err(|error| {
        let refused = ApiError::unprocessable(error.code(), error.to_string());
        error.hint().into_iter().fold(refused, ApiError::with_hint)
    })?;
    if words.is_none() && body.bip39_passphrase.is_some() {
        let detail = "A BIP39 passphrase requires `seed_words`.";
        return Err(CreateProblem::UnclearKind.error(detail));
    }
    let passphrase = body.bip39_passphrase.as_deref();
    if body.account.is_some_and(|account| account >= 1 << 31) {
        let detail = "The account number must be less than 2147483648.";
        return Err(CreateProblem::BadAccount.error(detail));
    }
    Ok(NewKeys {
        words: match (words, passphrase) {
            (Some(words), Some(passphrase)) => Some(words.with_passphrase(passphrase)),
            (words, _) => words,
        },
        kind: script_kind(body)?,
        account: body.account,
        birthday,
    })
}

fn stake_note(found: &FoundAccount) -> Option<String> {
    let (account, kind, sat) = (found.account, found.kind, found.stake_sat);
    (sat > 0).then(|| format!("Account {account} of type {kind} also owns {sat} sat in stake."))
}

fn account(found: &FoundAccount) -> Result<AccountBody, ApiError> {
    Ok(AccountBody {
        kind: found.kind.to_string(),
        account: found.account,
        transactions: found.transactions as u64,
        total_sat: amount(found.total_sat)?,
    })
}
