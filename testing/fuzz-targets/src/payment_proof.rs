//! The fuzz target for proofs of payments.

use std::sync::LazyLock;

use synod_chainspec::ChainSpec;
use synod_node::tools::check_payment::{Payment, verify};

/// A network, and the payment of the seed. Its members' secret keys are not known here.
static GENUINE: LazyLock<(ChainSpec, Payment)> = LazyLock::new(|| {
    let spec =
        synod_registry::parse_spec(include_str!("payment_proof.toml")).expect("a chain spec");
    let seed = include_str!("../corpus/payment_proof/after_a_member_change");
    let payment = verify(&spec, None, seed).expect("a proof of version 1 stays valid");
    assert!(payment.signers.is_some());
    (spec, payment)
});

/// No input proves another transaction, block or height than the seed does.
pub(crate) fn check(bytes: &[u8]) {
    let (spec, genuine) = &*GENUINE;
    if let Ok(text) = std::str::from_utf8(bytes)
        && let Ok(payment) = verify(spec, None, text)
        && payment.signers.is_some()
    {
        let facts = |it: &Payment| (it.transaction.encode_stripped(), it.header, it.height);
        assert_eq!(facts(&payment), facts(genuine));
    }
}
