//! The invariants of this crate's parsers, for `testing/fuzz-targets`. Each function panics when one is violated.

use crate::descriptor::Descriptor;
pub use crate::wallet::fuzz::journal;
pub use crate::zmq::fuzz::zmtp;

/// Checks that the printed forms of a descriptor parse and derive the same scripts, and that the public ones have no secret.
pub fn descriptor(bytes: &[u8]) {
    let Ok(parsed) = Descriptor::parse(&String::from_utf8_lossy(bytes)) else {
        return;
    };
    let scripts = |descriptor: &Descriptor| {
        let derived = descriptor.derive(1).ok()?;
        Some(Vec::from_iter(
            derived.into_iter().map(|derived| derived.script),
        ))
    };
    let expected = scripts(&parsed);
    let private =
        Descriptor::parse_with_checksum(&parsed.to_private()).expect("the private form parses");
    assert_eq!(scripts(&private), expected);
    for text in [parsed.to_public(), parsed.to_normalized()] {
        let public = Descriptor::parse_with_checksum(&text).expect("a public form parses");
        assert!(!public.has_private_keys());
        // Hardened steps cannot be derived without the secret.
        let derived = scripts(&public);
        assert!(derived.is_none() || derived == expected);
    }
}
