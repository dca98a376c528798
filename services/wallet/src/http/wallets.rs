//! `/v1/wallets` and `/v1/wallets/{name}`.

mod backup;
mod create;
mod delete;
mod list;
mod lock;
mod rename;
mod rescan;
mod restore;
mod show;
mod signer_key;
mod transfer;
mod unlock;

use synod_wallet_core::definition::MAX_DEFINITION_BYTES;
use synod_wallet_offline::backup::MAX_VERSION_1_BYTES;

pub(crate) use self::{
    backup::*, create::*, delete::*, list::*, lock::*, rename::*, rescan::*, restore::*, show::*,
    signer_key::*, unlock::*,
};

/// The longest body that makes a wallet, in bytes: JSON takes two for each quotation mark of a definition.
pub(crate) const MAX_CREATE_BODY_BYTES: usize = 2 * MAX_DEFINITION_BYTES;
/// The longest JSON body that restores a wallet, in bytes. Base64 takes 4/3 of a backup of 1 GiB, and some JSON encoders
/// escape its `/` and `+`.
pub(crate) const MAX_RESTORE_BODY_BYTES: usize = MAX_VERSION_1_BYTES / 2 * 3;
