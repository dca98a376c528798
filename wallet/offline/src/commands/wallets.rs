//! `list` and `info`.

use clap::Args;
use serde_json::json;
use synod_wallet_core::bdk_wallet::KeychainKind;

use super::{PublicWallet, Session, create::add_signers, read_public_wallet};
use crate::{
    exit::Failure,
    home::WalletKind,
    output::{Output, table},
};

/// Options of `info`.
#[derive(Debug, Clone, Args)]
pub struct InfoArgs {
    /// Wallet to show
    pub name: Option<String>,
}

/// Lists the wallets of the directory, then those of the network; one whose file is damaged is listed with what is wrong.
///
/// # Errors
/// When the directory cannot be read.
pub fn list(session: &Session, of_network: &[Session]) -> Result<Output, Failure> {
    let (mut data, mut rows, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    let own = session.home.wallets()?.into_iter().map(|(name, kind)| {
        (
            name.as_str().to_owned(),
            read_public_wallet(&session.home, name, kind),
            false,
        )
    });
    let served = of_network.iter().map(|it| {
        (
            it.wallet.clone().unwrap_or_default(),
            it.public_wallet(),
            true,
        )
    });
    for (name, public, is_served) in own.chain(served) {
        match public {
            Ok(public) => {
                let mut row = vec![
                    name,
                    type_text(&public),
                    kind_text(public.wallet_kind).to_owned(),
                ];
                let mut item = summary(&public);
                if is_served {
                    row.push("of the network".to_owned());
                    item["of_network"] = json!(true);
                }
                rows.push(row);
                data.push(item);
            }
            Err(failure) => warnings.push(format!("{name}: {failure}")),
        }
    }
    if data.is_empty() && warnings.is_empty() {
        let text = format!("No wallets in {}", session.home.dir().display());
        return Ok(Output::new(data, text));
    }
    Ok(Output::new(data, table(rows)).warn_all(warnings))
}

/// Shows one wallet.
///
/// # Errors
/// When there is no such wallet or its file is damaged.
pub fn show(session: &Session, args: &InfoArgs) -> Result<Output, Failure> {
    let mut session = session.clone();
    session.wallet = args.name.clone().or(session.wallet);
    let public = session.public_wallet()?;
    let descriptors = &public.descriptors;
    let first = descriptors.address_at(KeychainKind::External, 0)?;
    let keys = match descriptors.multisig() {
        None => format!("fingerprint  {}", descriptors.fingerprint()),
        Some(multisig) => {
            let signers = descriptors.signers().iter();
            let signers: String = signers.map(|it| format!("signer       {it}\n")).collect();
            let policy = if descriptors.is_policy() {
                ", the minimum that its miniscript policy requires without a timelock"
            } else {
                ""
            };
            let misread = descriptors.misread_delay();
            let misread = misread.map_or_else(String::new, |it| format!("timelock     {it}\n"));
            format!(
                "signatures   {multisig}{policy}\n{misread}{signers}first        {first}\nchecksum     {}",
                descriptors.checksum()
            )
        }
    };
    let text = format!(
        "name         {}\nnetwork      regtest\ntype         {}\nkeys         {}\n{keys}\nbirthday     {}\nreceiving    {}\nchange       {}",
        public.name.as_str(),
        descriptors.kind(),
        kind_text(public.wallet_kind),
        public.birthday,
        descriptors.external(),
        descriptors.internal(),
    );
    Ok(Output::new(summary(&public), text))
}

fn summary(public: &PublicWallet) -> serde_json::Value {
    let mut data = json!({
        "name": public.name.as_str(), "network": "regtest", "type": public.descriptors.kind(),
        "watch_only": public.wallet_kind == WalletKind::WatchOnly,
        "fingerprint": public.descriptors.fingerprint().to_string(), "birthday": public.birthday,
        "external": public.descriptors.external(), "internal": public.descriptors.internal(),
    });
    add_signers(&mut data, &public.descriptors);
    data
}

/// The kind of addresses, with the number of signers where there are several: `wsh 2/3`.
fn type_text(public: &PublicWallet) -> String {
    let kind = public.descriptors.kind();
    match public.descriptors.multisig() {
        Some(multisig) => format!("{kind} {}/{}", multisig.required, multisig.signers),
        None => kind.to_string(),
    }
}

fn kind_text(wallet_kind: WalletKind) -> &'static str {
    match wallet_kind {
        WalletKind::Keys => "with keys",
        WalletKind::WatchOnly => "watch-only",
    }
}
