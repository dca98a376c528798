//! The permitted dependencies between the workspace's crates.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use crate::metadata;

/// Stands for every crate whose name starts so: the engines, which all have the same place.
const ENGINES: &str = "synod-engine-";
/// What the permissioned engines share.
const MEMBERS: &str = "synod-engine-members";

/// Each crate and those of ours that it may depend on, lowest layer first.
///
/// Development dependencies are free: tests may build on anything.
pub const ALLOWED: &[(&str, &[&str])] = &[
    ("synod-input", &[]),
    ("synod-primitives", &[]),
    ("synod-sigcheck", &[]),
    ("synod-script", &["synod-primitives", "synod-sigcheck"]),
    ("synod-blockfile", &["synod-input", "synod-primitives"]),
    ("synod-seal", &["synod-primitives", "synod-sigcheck"]),
    (
        "synod-chainspec",
        &[
            "synod-payment-text",
            "synod-primitives",
            "synod-script",
            "synod-seal",
        ],
    ),
    (
        "synod-ledger",
        &[
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-chainspec",
            "synod-seal",
        ],
    ),
    (
        "synod-mempool",
        &[
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-ledger",
        ],
    ),
    ("synod-sync", &["synod-primitives"]),
    ("synod-storage", &["synod-primitives", "synod-ledger"]),
    ("synod-engine", &["synod-primitives", "synod-seal"]),
    (
        MEMBERS,
        &[
            "synod-primitives",
            "synod-sigcheck",
            "synod-chainspec",
            "synod-seal",
            "synod-engine",
        ],
    ),
    (
        ENGINES,
        &[
            "synod-primitives",
            "synod-chainspec",
            "synod-seal",
            "synod-engine",
            MEMBERS,
        ],
    ),
    (
        "synod-registry",
        &["synod-chainspec", "synod-engine", ENGINES],
    ),
    (
        "synod-node-core",
        &[
            "synod-sync",
            "synod-primitives",
            "synod-chainspec",
            "synod-ledger",
            "synod-mempool",
            "synod-storage",
            "synod-seal",
            "synod-engine",
            MEMBERS,
            "synod-registry",
        ],
    ),
    ("synod-atomic-file", &["synod-input"]),
    ("synod-cli-output", &["synod-input"]),
    ("synod-time", &[]),
    ("synod-keyfile", &["synod-input", "synod-atomic-file"]),
    ("synod-schema", &[]),
    (
        "synod-sqlite",
        &[
            "synod-input",
            "synod-atomic-file",
            "synod-primitives",
            "synod-schema",
            "synod-storage",
        ],
    ),
    ("synod-prerequisites", &[]),
    ("synod-faults", &["synod-prerequisites"]),
    (
        "synod-testkit",
        &[
            "synod-primitives",
            "synod-script",
            "synod-chainspec",
            "synod-ledger",
            "synod-mempool",
            "synod-seal",
            "synod-engine",
            "synod-node-core",
            "synod-registry",
        ],
    ),
    (
        "synod-lab",
        &[
            "synod-sync",
            "synod-time",
            "synod-primitives",
            "synod-sigcheck",
            "synod-chainspec",
            "synod-ledger",
            "synod-mempool",
            "synod-storage",
            "synod-seal",
            "synod-engine",
            MEMBERS,
            "synod-node-core",
            "synod-testkit",
            "synod-registry",
        ],
    ),
    ("synod-records", &[]),
    ("synod-references", &[]),
    ("synod-payment-text", &[]),
    ("synod-payees", &["synod-input", "synod-payment-text"]),
    ("synod-api", &["synod-input", "synod-payment-text"]),
    (
        "synod-gossip",
        &[
            "synod-sync",
            "synod-primitives",
            "synod-sigcheck",
            "synod-time",
            "synod-api",
        ],
    ),
    (
        "synod-service",
        &[
            "synod-input",
            "synod-atomic-file",
            "synod-cli-output",
            "synod-time",
            "synod-api",
        ],
    ),
    ("synod-webhooks", &["synod-api", "synod-service"]),
    (
        "synod-node",
        &[
            "synod-input",
            "synod-payees",
            "synod-payment-text",
            "synod-records",
            "synod-references",
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-chainspec",
            "synod-seal",
            "synod-blockfile",
            "synod-ledger",
            "synod-mempool",
            "synod-engine",
            "synod-node-core",
            "synod-sqlite",
            "synod-api",
            "synod-gossip",
            "synod-service",
            "synod-registry",
        ],
    ),
    (
        "synod-rpc",
        &[
            "synod-primitives",
            "synod-script",
            "synod-api",
            "synod-service",
        ],
    ),
    ("synod-miner-kernel", &[]),
    (
        "synod-miner",
        &[
            "synod-input",
            "synod-api",
            "synod-service",
            "synod-miner-kernel",
        ],
    ),
    (
        "synod-validator",
        &[
            "synod-input",
            "synod-keyfile",
            "synod-schema",
            "synod-primitives",
            "synod-seal",
            "synod-api",
            "synod-service",
        ],
    ),
    (
        "synod-explorer-index",
        &[
            "synod-input",
            "synod-webhooks",
            "synod-records",
            "synod-references",
            "synod-schema",
            "synod-primitives",
            "synod-script",
            "synod-seal",
            "synod-api",
            "synod-service",
        ],
    ),
    (
        "synod-explorer",
        &[
            "synod-webhooks",
            "synod-records",
            "synod-references",
            "synod-explorer-index",
            "synod-primitives",
            "synod-script",
            "synod-seal",
            "synod-api",
            "synod-service",
        ],
    ),
    (
        "synod-wallet-core",
        &[
            "synod-input",
            "synod-payment-text",
            "synod-records",
            "synod-references",
            "synod-keyfile",
            "synod-time",
        ],
    ),
    (
        "synod-wallet-offline",
        &[
            "synod-input",
            "synod-atomic-file",
            "synod-cli-output",
            "synod-keyfile",
            "synod-wallet-core",
        ],
    ),
    ("synod-wallet-rules", &["synod-api", "synod-wallet-core"]),
    (
        "synod-wallet-hot",
        &[
            "synod-input",
            "synod-webhooks",
            "synod-api",
            "synod-records",
            "synod-schema",
            "synod-service",
            "synod-wallet-core",
            "synod-wallet-offline",
            "synod-wallet-rules",
        ],
    ),
    (
        "synod-wallet-service",
        &[
            "synod-input",
            "synod-webhooks",
            "synod-api",
            "synod-records",
            "synod-service",
            "synod-wallet-core",
            "synod-wallet-hot",
            "synod-wallet-offline",
        ],
    ),
    (
        "synod-wallet",
        &[
            "synod-input",
            "synod-payees",
            "synod-api",
            "synod-atomic-file",
            "synod-records",
            "synod-service",
            "synod-wallet-core",
            "synod-wallet-hot",
            "synod-wallet-offline",
            "synod-wallet-service",
        ],
    ),
    ("synod-wallet-cold", &["synod-wallet-offline"]),
    ("synod-wallet-testing", &[]),
    (
        "synod",
        &[
            "synod-input",
            "synod-cli-output",
            "synod-primitives",
            "synod-chainspec",
            "synod-seal",
            "synod-lab",
            "synod-api",
            "synod-service",
            "synod-node",
            "synod-miner",
            "synod-validator",
            "synod-explorer",
            "synod-rpc",
            "synod-wallet",
            "synod-wallet-cold",
            "synod-wallet-core",
            "synod-wallet-service",
            "synod-client",
            "synod-registry",
            MEMBERS,
            ENGINES,
        ],
    ),
    (
        "synod-fuzz-targets",
        &[
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-chainspec",
            "synod-ledger",
            "synod-mempool",
            "synod-seal",
            "synod-engine",
            "synod-node-core",
            "synod-blockfile",
            "synod-gossip",
            "synod-api",
            "synod-service",
            "synod-node",
            "synod-keyfile",
            "synod-wallet-core",
            "synod-wallet-offline",
            "synod-references",
            "synod-registry",
            "synod-rpc",
        ],
    ),
    ("synod-client", &["synod-api"]),
    ("synod-harness", &[]),
    (
        "synod-service-testing",
        &["synod-api", "synod-service", "synod-harness"],
    ),
    (
        "synod-fixtures",
        &[
            "synod-primitives",
            "synod-script",
            "synod-chainspec",
            "synod-ledger",
        ],
    ),
    (
        "synod-bench",
        &[
            "synod-seal",
            "synod-node-core",
            "synod-testkit",
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-blockfile",
            "synod-api",
            "synod-fixtures",
            "synod-harness",
        ],
    ),
    ("synod-features", &[]),
    ("xtask", &[]),
    (
        "synod-differential",
        &[
            "synod-primitives",
            "synod-sigcheck",
            "synod-script",
            "synod-ledger",
        ],
    ),
];

/// Returns the name by which a crate is listed in [`ALLOWED`].
fn layer(name: &str) -> &str {
    if name != MEMBERS && name.starts_with(ENGINES) {
        ENGINES
    } else {
        name
    }
}

/// Returns a sentence for every arrow that is not allowed or not used, and every crate not listed.
///
/// # Errors
/// Cargo's metadata cannot be read.
pub fn violations() -> Result<Vec<String>> {
    let allowed: BTreeMap<&str, &[&str]> = ALLOWED.iter().copied().collect();
    let metadata = metadata::load(false)?;
    let mut found = Vec::new();
    let packages = metadata["packages"].as_array().cloned().unwrap_or_default();
    let ours: Vec<&str> = packages
        .iter()
        .filter_map(|it| it["name"].as_str())
        .collect();
    let mut used: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for package in &packages {
        let name = package["name"].as_str().unwrap_or_default();
        let Some(below) = allowed.get(layer(name)) else {
            found.push(format!("{name} has no place in the layers"));
            continue;
        };
        let dependencies = package["dependencies"].as_array().into_iter().flatten();
        let dependencies = dependencies
            .filter(|it| it["kind"].as_str() != Some("dev"))
            .filter_map(|it| it["name"].as_str())
            .filter(|to| ours.contains(to));
        for to in dependencies {
            if !below.contains(&layer(to)) {
                found.push(format!("{name} may not depend on {to}"));
            }
            used.entry(layer(name)).or_default().insert(layer(to));
        }
    }
    for (name, below) in ALLOWED {
        let used = used.remove(name).unwrap_or_default();
        let unused = below.iter().filter(|to| !used.contains(*to));
        found.extend(unused.map(|to| format!("{name} has no need of {to}: take it off the list")));
    }
    Ok(found)
}
