//! Field codecs for the stored state.

use synod_primitives::{Height, Reader};
use synod_seal::DelegateHash;

pub(crate) fn read_delegate(reader: &mut Reader<'_>) -> Option<DelegateHash> {
    Some(DelegateHash(reader.read_array().ok()?))
}

pub(crate) fn read_height(reader: &mut Reader<'_>) -> Option<Height> {
    Some(Height(reader.read_u32().ok()?))
}
