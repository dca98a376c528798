//! Bitcoin Core 28's options by what this program does with them. Each list is separated by spaces.

use anyhow::{Result, bail, ensure};

use crate::compat::bitcoin_cli;
use crate::compat::options::{Options, Source};

/// Options that have their effect.
const APPLIED: &str = "\
    acceptnonstdtxn addnode addresstype bind blocknotify blockversion bytespersigop chain changetype conf connect daemon daemonwait datacarrier \
    datacarriersize datadir debug debuglogfile disablewallet dustrelayfee fallbackfee includeconf incrementalrelayfee keypool \
    limitancestorcount limitancestorsize limitdescendantcount limitdescendantsize listen maxmempool maxtxfee mempoolexpiry \
    mempoolfullrbf minrelaytxfee mintxfee mocktime paytxfee permitbaremultisig pid port printtoconsole regtest rest rpcallowip \
    rpcauth rpcbind rpccookiefile rpcpassword rpcport rpcservertimeout rpcuser signet stopatheight testactivationheight \
    testnet testnet4 txconfirmtarget uacomment wallet walletnotify walletrbf zmqpubhashblock zmqpubhashtx zmqpubrawblock zmqpubrawtx";

/// Options that change no result: what is always on, tuning, and the log's format.
const HARMLESS: &str = "\
    allowignoredconf assumevalid bantime blockfilterindex checkaddrman checkblockindex checkblocks checklevel checkmempool \
    checkpoints dbbatchsize dbcache debugexclude deprecatedrpc dns logips loglevel loglevelalways logsourcelocations \
    logthreadnames logtimemicros logtimestamps maxconnections maxorphantx maxreceivebuffer maxsendbuffer maxsigcachesize \
    par peertimeout printpriority rpcdoccheck rpcthreads rpcworkqueue server settings shrinkdebugfile timeout txindex \
    unsafesqlitesync zmqpubhashblockhwm zmqpubhashtxhwm zmqpubrawblockhwm zmqpubrawtxhwm zmqpubsequencehwm";

/// Options for Bitcoin's wire protocol. They have no effect, which is logged if they are turned on.
const WIRE_PROTOCOL: &str = "\
    discover dnsseed externalip fixedseeds forcednsseed listenonion maxuploadtarget natpmp onlynet peerblockfilters \
    peerbloomfilters txreconciliation upnp v2transport whitelist whitelistforcerelay whitelistrelay";

/// Options for legacy wallets, which are treated likewise.
const LEGACY_WALLET: &str = "dblogsize flushwallet privdb swapbdbendian";

/// Options that are always on, and cannot be turned off.
const ALWAYS_ON: &str =
    "networkactive persistmempool spendzeroconfchange walletbroadcast walletrejectlongchains";

/// Options that are accepted only when they are turned off.
const UNSUPPORTED: &str = "\
    alertnotify asmap avoidpartialspends blockmaxweight blockmintxfee blocksdir blocksonly \
    capturemessages coinstatsindex consolidatefeerate discardfee fastprune i2psam loadblock maxapsfee maxtipage \
    minimumchainwork onion proxy prune reindex reindex-chainstate rpccookieperms rpcwhitelist rpcwhitelistdefault \
    seednode shutdownnotify signer startupnotify stopafterblockimport test torcontrol torpassword vbparams \
    walletdir whitebind zmqpubsequence";

/// Marks the process that `-daemon` starts.
pub(super) const IN_BACKGROUND: &str = "inbackground";

/// Refuses options whose effect this program cannot give. Returns the unknown names in files, which Core ignores too.
pub(super) fn check(options: &Options) -> Result<Vec<String>> {
    let mut unknown = Vec::new();
    for (name, source) in options.names() {
        let is_in = |list: &str| list.split(' ').any(|it| it == name);
        let is_refused = if is_in(UNSUPPORTED) {
            options.text(name).is_some_and(|it| it != "0")
        } else if is_in(ALWAYS_ON) {
            options.flag(name) == Some(false)
        } else if [APPLIED, HARMLESS, WIRE_PROTOCOL, LEGACY_WALLET]
            .into_iter()
            .any(is_in)
            || name == IN_BACKGROUND
        {
            name == "deprecatedrpc" && options.list(name).contains(&"warnings")
        } else if source == Source::CommandLine {
            bail!("Error parsing command line arguments: Invalid parameter -{name}");
        } else {
            // The file is also `bitcoin-cli`'s.
            unknown.extend((!is_in(bitcoin_cli::OPTIONS)).then(|| name.to_owned()));
            continue;
        };
        ensure!(
            !is_refused,
            "Synod's bitcoind does not support this setting of -{name}; remove it"
        );
        ensure!(
            !options.is_misplaced(name),
            "Config setting for -{name} only applied on regtest network when in [regtest] section."
        );
    }
    Ok(unknown)
}

/// Logs the options that ask for Bitcoin's wire protocol or for legacy wallets.
pub(super) fn log_missing_features(options: &Options) {
    let turned_on = |list: &'static str| {
        list.split(' ')
            .filter(move |name| options.text(name).is_some_and(|value| value != "0"))
    };
    for name in turned_on("addnode bind connect listen port") {
        tracing::warn!(
            "-{name} connects only instances of Synod: Bitcoin's wire protocol is not implemented"
        );
    }
    for name in turned_on(WIRE_PROTOCOL) {
        tracing::warn!("-{name} has no effect: Bitcoin's wire protocol is not implemented");
    }
    let creates_legacy = options.list("deprecatedrpc").contains(&"create_bdb");
    for name in turned_on(LEGACY_WALLET).chain(creates_legacy.then_some("deprecatedrpc=create_bdb"))
    {
        tracing::warn!("-{name} has no effect: legacy wallets are not implemented");
    }
}

/// Returns the text of `-help`.
pub(super) fn usage() -> String {
    let lines = |list: &str| {
        let names: Vec<_> = list.split(' ').map(|it| format!("-{it}")).collect();
        let lines = names.chunks(5).map(|it| format!("  {}\n", it.join(" ")));
        lines.collect::<String>()
    };
    format!(
        "\nUsage: bitcoind -regtest [options]\n\nOptions that work as in Bitcoin Core:\n{}\nOptions that are accepted and change nothing:\n{}",
        lines(APPLIED),
        [HARMLESS, WIRE_PROTOCOL, LEGACY_WALLET].map(lines).concat()
    )
}
