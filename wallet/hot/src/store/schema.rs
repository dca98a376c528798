//! The migrations of the wallet database.

use synod_schema::Schema;

pub(super) static SCHEMA: Schema = Schema::new(
    "wallet database",
    &[
        (
            1,
            "wallet",
            include_str!("../../../../migrations/wallet/0001_wallet.sql"),
        ),
        (
            2,
            "sync",
            include_str!("../../../../migrations/wallet/0002_sync.sql"),
        ),
        (
            3,
            "labels",
            include_str!("../../../../migrations/wallet/0003_labels.sql"),
        ),
        (
            4,
            "maturity",
            include_str!("../../../../migrations/wallet/0004_maturity.sql"),
        ),
        (
            5,
            "contracts",
            include_str!("../../../../migrations/wallet/0005_contracts.sql"),
        ),
        (
            6,
            "replacements",
            include_str!("../../../../migrations/wallet/0006_replacements.sql"),
        ),
        (
            7,
            "history",
            include_str!("../../../../migrations/wallet/0007_history.sql"),
        ),
        (
            8,
            "payment list",
            include_str!("../../../../migrations/wallet/0008_payment_list.sql"),
        ),
        (
            9,
            "attempts",
            include_str!("../../../../migrations/wallet/0009_attempts.sql"),
        ),
        (
            10,
            "payouts",
            include_str!("../../../../migrations/wallet/0010_payouts.sql"),
        ),
        (
            11,
            "webhooks",
            include_str!("../../../../migrations/wallet/0011_webhooks.sql"),
        ),
        (
            12,
            "rescan",
            include_str!("../../../../migrations/wallet/0012_rescan.sql"),
        ),
        (
            13,
            "responses",
            include_str!("../../../../migrations/wallet/0013_responses.sql"),
        ),
        (
            14,
            "accounts",
            include_str!("../../../../migrations/wallet/0014_accounts.sql"),
        ),
        (
            15,
            "set aside",
            include_str!("../../../../migrations/wallet/0015_set_aside.sql"),
        ),
        (
            16,
            "checkpoint",
            include_str!("../../../../migrations/wallet/0016_checkpoint.sql"),
        ),
        (
            17,
            "reconciliation",
            include_str!("../../../../migrations/wallet/0017_reconciliation.sql"),
        ),
        (
            18,
            "networks",
            include_str!("../../../../migrations/wallet/0018_networks.sql"),
        ),
        (
            19,
            "siblings",
            include_str!("../../../../migrations/wallet/0019_siblings.sql"),
        ),
        (
            20,
            "settled history",
            include_str!("../../../../migrations/wallet/0020_settled_history.sql"),
        ),
        (
            21,
            "requests",
            include_str!("../../../../migrations/wallet/0021_requests.sql"),
        ),
        (
            22,
            "ticker",
            include_str!("../../../../migrations/wallet/0022_ticker.sql"),
        ),
        (
            23,
            "first address",
            include_str!("../../../../migrations/wallet/0023_first_address.sql"),
        ),
        (
            24,
            "backlog",
            include_str!("../../../../migrations/wallet/0024_backlog.sql"),
        ),
        (
            25,
            "load",
            include_str!("../../../../migrations/wallet/0025_load.sql"),
        ),
        (
            26,
            "presumed sweeps",
            include_str!("../../../../migrations/wallet/0026_presumed_sweeps.sql"),
        ),
        (
            27,
            "allocation",
            include_str!("../../../../migrations/wallet/0027_allocation.sql"),
        ),
        (
            28,
            "wallet allocation",
            include_str!("../../../../migrations/wallet/0028_wallet_allocation.sql"),
        ),
        (
            29,
            "suspected payers",
            include_str!("../../../../migrations/wallet/0029_suspected_payers.sql"),
        ),
        (
            30,
            "contested spends",
            include_str!("../../../../migrations/wallet/0030_contested_spends.sql"),
        ),
        (
            31,
            "gap limit",
            include_str!("../../../../migrations/wallet/0031_gap_limit.sql"),
        ),
        (
            32,
            "returned payments",
            include_str!("../../../../migrations/wallet/0032_returned_payments.sql"),
        ),
        (
            33,
            "references",
            include_str!("../../../../migrations/wallet/0033_references.sql"),
        ),
        (
            34,
            "min fee",
            include_str!("../../../../migrations/wallet/0034_min_fee.sql"),
        ),
        (
            35,
            "blocking spends",
            include_str!("../../../../migrations/wallet/0035_blocking_spends.sql"),
        ),
        (
            36,
            "clocks",
            include_str!("../../../../migrations/wallet/0036_clocks.sql"),
        ),
        (
            37,
            "old wallets",
            include_str!("../../../../migrations/wallet/0037_old_wallets.sql"),
        ),
        (
            38,
            "finality",
            include_str!("../../../../migrations/wallet/0038_finality.sql"),
        ),
        (
            39,
            "restored copy",
            include_str!("../../../../migrations/wallet/0039_restored_copy.sql"),
        ),
        (
            40,
            "marker",
            include_str!("../../../../migrations/wallet/0040_marker.sql"),
        ),
        (
            41,
            "spare address",
            include_str!("../../../../migrations/wallet/0041_spare_address.sql"),
        ),
    ],
);
