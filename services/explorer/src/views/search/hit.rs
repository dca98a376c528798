//! A result of a search, with the paths of its page and its JSON.

use serde::Serialize;
use synod_explorer_index::names::Names;
use synod_explorer_index::stake::Staker;
use synod_primitives::OutPoint;
use utoipa::ToSchema;

use super::references::ReferencedPayment;
use crate::views::paths::{encode, output_path};
use crate::views::wallet_scan::GapLimit;

/// What a match is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum HitKind {
    Block,
    Transaction,
    Address,
    ScriptHash,
    Validator,
    Owner,
    Member,
    Wallet,
    Store,
    Record,
    /// A label of something that has no page.
    Name,
    /// An output with the reference.
    Payment,
}

/// A match.
#[derive(Serialize, ToSchema)]
#[schema(as = SearchResult)]
pub(crate) struct Hit {
    /// `block`, `transaction`, `address`, `scripthash`, `validator`, `owner`, `member`, `store`, `record`, `wallet`, `name`
    /// for a label of something that has no page, or `payment` for an output with this reference.
    #[schema(value_type = String)]
    pub(crate) kind: HitKind,
    /// Its height, hash, address or name; `STORE/KEY` for a record, and the transaction for a payment.
    pub(crate) id: String,
    /// The name that it has in this explorer; otherwise null.
    pub(crate) name: Option<String>,
    /// The path of its page.
    pub(crate) page: String,
    /// The path of its JSON.
    api: String,
    /// Absent for other kinds than `payment`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(crate) payment: Option<ReferencedPayment>,
}

impl Hit {
    pub(super) fn new(kind: HitKind, id: String) -> Self {
        let below = |page: &str, api: &str| (format!("/{page}/{id}"), format!("/{api}/{id}"));
        let (page, api) = match kind {
            HitKind::Block => below("block", "v1/blocks"),
            HitKind::Transaction | HitKind::Payment => below("tx", "v1/transactions"),
            HitKind::Address => below("address", "api/address"),
            HitKind::ScriptHash => below("scripthash", "api/scripthash"),
            HitKind::Validator => below("validator", "v1/validators"),
            HitKind::Owner => below("owner", "v1/owners"),
            HitKind::Store | HitKind::Record => below("store", "v1/stores"),
            HitKind::Member => (format!("/members#{id}"), "/v1/members".to_owned()),
            HitKind::Name => ("/names".to_owned(), "/v1/names".to_owned()),
            HitKind::Wallet => {
                let page = format!("/wallet?q={}", encode(&id));
                let api = format!("/v1{page}");
                (page, api)
            }
        };
        Self {
            kind,
            id,
            name: None,
            page,
            api,
            payment: None,
        }
    }

    pub(super) fn wallet(descriptors: String, gap_limit: Option<GapLimit>) -> Self {
        let (mut hit, parameter) = (
            Self::new(HitKind::Wallet, descriptors),
            GapLimit::parameter(gap_limit),
        );
        hit.page.push_str(&parameter);
        hit.api.push_str(&parameter);
        hit
    }

    pub(super) fn output(kind: HitKind, outpoint: OutPoint) -> Self {
        Self {
            page: output_path(outpoint),
            ..Self::new(kind, outpoint.txid.to_string())
        }
    }

    pub(super) fn staker(staker: Staker) -> Self {
        match staker {
            Staker::Validator(hash) => Self::new(HitKind::Validator, hash.to_string()),
            Staker::Owner(hash) => Self::new(HitKind::Owner, hash.to_string()),
        }
    }

    pub(super) fn record(store: &str, key: &str) -> Self {
        let query = format!("key={}", encode(key));
        Self {
            page: format!("/store/{store}/record?{query}"),
            api: format!("/v1/stores/{store}/history?{query}"),
            ..Self::new(HitKind::Record, format!("{store}/{key}"))
        }
    }

    /// A store or a wallet has no name, even if it is called like a named address.
    pub(super) fn add_name(&mut self, names: &Names) {
        if !matches!(
            self.kind,
            HitKind::Store | HitKind::Record | HitKind::Wallet
        ) {
            self.name = match self.kind {
                HitKind::Validator => names.of_validator(&self.id),
                _ => names.of(&self.id),
            };
        }
    }
}
