//! `synod-validator run`.

use std::io::{ErrorKind, IsTerminal as _};
use std::sync::Arc;

use anyhow::{Result, bail};
use synod_api::Payout;
use synod_service::auth::{TokenError, client_token};
use synod_service::{
    DataDir, Shutdown, Token, bind_option, logging::LogFormat, wait_for_dependency,
};

use super::settings::Settings;
use super::{open_existing, open_signer, paths};
use crate::app::waiting_app;
use crate::data_files::TOKEN_FILE;
use crate::protection::ProtectionOptions;
use crate::signer::{RemoteSigner, Signer};
use crate::{NodeEndpoint, ValidatorConfig};

pub(super) async fn run(settings: Settings) -> Result<()> {
    settings.http.init_logging()?;
    synod_service::reload_on_sighup()?;
    if settings.remote_signer.is_none() && settings.remote_signer_token_file.is_some() {
        bail!(
            "--remote-signer-token-file needs --remote-signer; without it, the keys of --data would sign"
        );
    }
    let data = DataDir::open(&settings.data)?;
    // Open the keys first, so that key errors are reported without waiting for a token, and Ctrl-C
    // can still interrupt the passphrase prompt.
    let local_signer = match settings.remote_signer {
        Some(_) => None,
        None => Some(Signer::Local(local(&settings, &data).await?)),
    };
    let token = Token::load_or_create(&data.join(TOKEN_FILE))?;
    let listener = bind_option("--listen", settings.listen).await?;
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    let read_tokens = || async { anyhow::Ok((remote(&settings)?, endpoints(&settings)?)) };
    let server = (&listener, || waiting_app(&settings.http));
    let may_wait: fn(&anyhow::Error) -> bool = if settings.wait_for_tokens {
        is_token_missing
    } else {
        |_| false
    };
    let waited = wait_for_dependency("token", server, &shutdown, read_tokens, may_wait);
    let Some((remote_signer, nodes)) = waited.await? else {
        return Ok(());
    };
    let signer = local_signer
        .or(remote_signer)
        .expect("the signer is local unless it is remote");
    let is_for_people =
        settings.http.log_format == LogFormat::Text && std::io::stderr().is_terminal();
    let payout = Payout {
        address: settings.payout.clone().unwrap_or_default(),
        later: settings.payout_from.clone(),
    };
    let config = ValidatorConfig {
        payout: Some(payout).filter(|it| !it.is_empty()),
        data: Some(settings.data.clone()),
        watch_slots: settings.watch_slots,
        accepts_protection_loss: settings.dangerously_accept_protection_loss,
        http: settings.http.clone(),
        has_status_line: is_for_people,
        ..ValidatorConfig::new(nodes, signer, token)
    };
    tracing::info!(listen = %listener.local_addr()?, nodes = ?config.nodes, "validating");
    Ok(crate::run(config, listener, shutdown).await?)
}

pub(super) async fn local(
    settings: &Settings,
    data: &DataDir,
) -> Result<crate::signer::LocalSigner> {
    let options = ProtectionOptions {
        accept_loss: settings.dangerously_accept_protection_loss,
    };
    let paths = paths(&settings.data, settings.high_water.as_deref());
    if paths.high_water.parent() == Some(&settings.data) {
        tracing::warn!(
            file = %paths.high_water.display(),
            "the high-water file is in the data directory; exclude it from backups, or move it to another volume and set --high-water"
        );
    }
    let protection = open_existing(&paths, options).await?;
    open_signer(data, protection, settings.passphrase_file.as_deref()).await
}

/// Returns whether a token file does not exist yet. A node or signer creates its token when it
/// first starts, which may be after the validator.
fn is_token_missing(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref::<TokenError>(), Some(TokenError::Io { error, .. }) if error.kind() == ErrorKind::NotFound)
}

fn remote(settings: &Settings) -> Result<Option<Signer>> {
    let Some(root) = &settings.remote_signer else {
        return Ok(None);
    };
    let Some(path) = &settings.remote_signer_token_file else {
        bail!("a remote signer needs its token: --remote-signer-token-file FILE");
    };
    let signer = RemoteSigner::with_token_source(root, client_token(path)?)?;
    Ok(Some(Signer::Remote(signer)))
}

fn endpoints(settings: &Settings) -> Result<Vec<NodeEndpoint>> {
    let files = &settings.node_token_files;
    if settings.nodes.is_empty() {
        bail!("a validator needs a node: --node URL");
    }
    if files.len() > 1 && files.len() != settings.nodes.len() {
        bail!("name one --node-token-file for each --node, or one for all");
    }
    let tokens = files
        .iter()
        .map(|path| Ok(Arc::new(client_token(path)?) as _));
    let tokens = tokens.collect::<Result<Vec<Arc<dyn Fn() -> String + Send + Sync>>>>()?;
    let of = |index: usize| tokens.get(index).or(tokens.first()).cloned();
    let nodes = settings.nodes.iter().enumerate();
    let nodes = nodes.map(|(index, url)| NodeEndpoint {
        url: url.clone(),
        token: of(index),
    });
    Ok(nodes.collect())
}
