//! The switch for the batch verifier. It is process-wide, so this test has its own program.

#[path = "sigcheck/sample.rs"]
mod sample;

use sample::{Bytes, SchnorrSample};
use synod_sigcheck::{disable_batch_verifier, uses_batch_verifier, verify_batch};

#[test]
fn batches_report_their_first_failure_without_the_batch_verifier() {
    disable_batch_verifier();
    assert!(!uses_batch_verifier());
    let mut bytes = Bytes::new(1);
    let mut samples: Vec<_> = (0..9).map(|_| SchnorrSample::random(&mut bytes)).collect();
    let checks = |all: &[SchnorrSample]| all.iter().map(SchnorrSample::check).collect::<Vec<_>>();
    assert_eq!(verify_batch(&checks(&samples)), Ok(()));
    for position in [7, 4] {
        samples[position].message[0] ^= 1;
        assert_eq!(verify_batch(&checks(&samples)), Err(position));
    }
}
