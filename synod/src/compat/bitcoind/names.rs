//! Bitcoin Core 28's options by what this program does with them. Each list is separated by spaces.

use anyhow::{Result, bail, ensure};

use crate::compat::bitcoin_cli;
use crate::compat::options::{Options, Source};

/// Options that have their effect.
const APPLIED: &str = "\
    acceptnonstdtxn addnode addresstype bind bytespersigop chain changetype conf connect daemon daemonwait datacarrier \
    datacarriersize datadir debug debuglogfile disablewallet dustrelayfee fallbackfee includeconf incrementalrelayfee \
    limitancestorcount limitancestorsize limitdescendantcount limitdescendantsize listen maxmempool maxtxfee mempoolexpiry \
    mempoolfullrbf minrelaytxfee mintxfee mocktime paytxfee permitbaremultisig pid port printtoconsole regtest rpcallowip \
    rpcauth rpcbind rpccookiefile rpcpassword rpcport rpcservertimeout rpcuser signet stopatheight testactivationheight \
    testnet testnet4 txconfirmtarget uacomment wallet walletrbf zmqpubhashblock zmqpubhashtx zmqpubrawblock zmqpubrawtx";

/// Options that change no result: what is always on, tuning, the log's format, and policy towards Bitcoin's P2P network,
/// which this program never joins.
const HARMLESS: &str = "\
    allowignoredconf assumevalid bantime blockfilterindex checkaddrman checkblockindex checkblocks checklevel checkmempool \
    checkpoints dbbatchsize dbcache debugexclude deprecatedrpc discover dns dnsseed externalip fixedseeds forcednsseed keypool \
    listenonion logips loglevel loglevelalways logsourcelocations logthreadnames logtimemicros logtimestamps maxconnections \
    maxorphantx maxreceivebuffer maxsendbuffer maxsigcachesize maxuploadtarget natpmp onlynet par peerblockfilters \
    peerbloomfilters peertimeout rpcdoccheck rpcthreads rpcworkqueue server settings shrinkdebugfile timeout txindex \
    txreconciliation unsafesqlitesync upnp v2transport whitelist whitelistforcerelay whitelistrelay zmqpubhashblockhwm \
    zmqpubhashtxhwm zmqpubrawblockhwm zmqpubrawtxhwm zmqpubsequencehwm";

/// Options that are always on, and cannot be turned off.
const ALWAYS_ON: &str =
    "networkactive persistmempool spendzeroconfchange walletbroadcast walletrejectlongchains";

/// Options that are accepted only when they are turned off.
const UNSUPPORTED: &str = "\
    alertnotify asmap avoidpartialspends blockmaxweight blockmintxfee blocknotify blocksdir blocksonly blockversion \
    capturemessages coinstatsindex consolidatefeerate discardfee fastprune i2psam loadblock maxapsfee maxtipage \
    minimumchainwork onion proxy prune reindex reindex-chainstate rest rpccookieperms rpcwhitelist rpcwhitelistdefault \
    seednode shutdownnotify signer startupnotify stopafterblockimport test torcontrol torpassword vbparams \
    walletdir walletnotify whitebind zmqpubsequence";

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
        } else if is_in(APPLIED) || is_in(HARMLESS) || name == IN_BACKGROUND {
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
        lines(HARMLESS)
    )
}
