//! The batch verifier: turns checks into curve equations, evaluates four at a time
//! ([`crate::lanes`]) and compares the resulting points with the signatures.

use crate::check::{Check, Ecdsa, Schnorr, Statement};
use crate::field::{self, FieldElement};
use crate::key::PublicKey;
use crate::point::Jacobian;
use crate::{lanes, scalar, single};
use k256::Scalar;

/// Checks that are prepared and verified together: enough to share inversions, few enough for the
/// first-level cache.
const BATCH: usize = 64;

/// Equations that are evaluated in lockstep.
pub(crate) const LANES: usize = 4;

/// The smallest group worth evaluating in lockstep: four lanes cost as much as two single checks.
const MIN_GROUP: usize = 3;

/// The group order as an element of the field.
const ORDER: FieldElement = FieldElement::from_words([
    0xbfd2_5e8c_d036_4141,
    0xbaae_dce6_af48_a03b,
    0xffff_ffff_ffff_fffe,
    0xffff_ffff_ffff_ffff,
]);

/// `p - n`. If `r` is below it, the point's X coordinate may be `r + n` as well as `r`.
const FIELD_LESS_ORDER: [u8; 32] = [
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01,
    0x45, 0x51, 0x23, 0x19, 0x50, 0xb7, 0x5f, 0xc4, 0x40, 0x2d, 0xa1, 0x72, 0x2f, 0xc9, 0xba, 0xee,
];

/// The condition that the computed point must satisfy.
enum Claim {
    /// Its X modulo the group order is this (ECDSA).
    XModuloOrder([u8; 32]),
    /// Its X is this and its Y even (BIP340).
    XWithEvenY(FieldElement),
}

/// A check as an equation over the curve: the point `a * G + b * key` and a claim about it.
pub(crate) struct Equation {
    pub(crate) a: Scalar,
    pub(crate) b: Scalar,
    pub(crate) key: PublicKey,
    claim: Claim,
}

/// The left side of an equation, computed.
pub(crate) enum Evaluation {
    /// The key is not on the curve.
    OffCurve,
    /// Left to libsecp256k1: the sum is infinity, the formulas met an exceptional case, or the
    /// group was too small.
    ///
    /// Security: the owner of a key can force this, which costs one more single verification and
    /// never changes the result.
    Undecided,
    Point(Jacobian),
}

/// Verifies many checks; the error is the index of the first that fails.
pub(crate) fn verify_all(checks: &[Check]) -> Result<(), usize> {
    for (number, batch) in checks.chunks(BATCH).enumerate() {
        if let Some(index) = first_failure(batch) {
            return Err(number * BATCH + index);
        }
    }
    Ok(())
}

fn first_failure(batch: &[Check]) -> Option<usize> {
    if batch.len() < MIN_GROUP {
        return single::first_failure(batch);
    }
    let equations = equations(batch);
    let evaluations = evaluate_all(&equations);
    let mut results = vec![false; batch.len()];
    // Points whose X is right and whose Y is still to be checked.
    let mut pending = Vec::new();
    for (index, (equation, evaluation)) in equations.iter().zip(&evaluations).enumerate() {
        let (Some(equation), Some(evaluation)) = (equation, evaluation) else {
            continue;
        };
        results[index] = match evaluation {
            Evaluation::OffCurve => false,
            Evaluation::Undecided => single::verify(&batch[index]),
            Evaluation::Point(point) => {
                if matches!(equation.claim, Claim::XWithEvenY(_)) {
                    pending.push((index, point));
                }
                equation.claim.has_x(point)
            }
        };
    }
    let mut inverses: Vec<FieldElement> = pending.iter().map(|(_, point)| point.z).collect();
    field::invert_all(&mut inverses);
    for ((index, point), inverse) in pending.iter().zip(&inverses) {
        results[*index] &= has_even_y(point, inverse);
    }
    results.iter().position(|is_valid| !is_valid)
}

/// Evaluates equations in groups of four.
fn evaluate_all(equations: &[Option<Equation>]) -> Vec<Option<Evaluation>> {
    let mut evaluations: Vec<Option<Evaluation>> = equations.iter().map(|_| None).collect();
    let present = equations.iter().enumerate();
    let present: Vec<(usize, &Equation)> = present
        .filter_map(|(index, equation)| Some((index, equation.as_ref()?)))
        .collect();
    for group in present.chunks(LANES) {
        let results = evaluate_in_lockstep(group);
        let results = results.unwrap_or([const { Evaluation::Undecided }; LANES]);
        for ((index, _), result) in group.iter().zip(results) {
            evaluations[*index] = Some(result);
        }
    }
    evaluations
}

/// Evaluates up to four equations in lockstep; `None` if they are too few or AVX2 is missing.
fn evaluate_in_lockstep(group: &[(usize, &Equation)]) -> Option<[Evaluation; LANES]> {
    if group.len() < MIN_GROUP {
        return None;
    }
    // A spare lane repeats the last equation.
    let equations = std::array::from_fn(|lane| group[lane.min(group.len() - 1)].1);
    lanes::evaluate(&equations)
}

/// Turns checks into equations; `None` where a scalar or an X is out of range.
fn equations(batch: &[Check]) -> Vec<Option<Equation>> {
    let mut scalars: Vec<Option<(Scalar, Scalar)>> = Vec::with_capacity(batch.len());
    scalars.extend(batch.iter().map(|check| match &check.0 {
        Statement::Ecdsa(statement) => ecdsa_scalars(statement),
        Statement::Schnorr(_) => None,
    }));
    scalar::invert_all(scalars.iter_mut().flatten().map(|(_, s)| s));
    let equation = |(check, scalars): (&Check, &Option<(Scalar, Scalar)>)| match &check.0 {
        Statement::Ecdsa(statement) => scalars
            .as_ref()
            .map(|(r, inverse)| Equation::from_ecdsa(statement, r, inverse)),
        Statement::Schnorr(statement) => Equation::from_schnorr(statement),
    };
    batch.iter().zip(&scalars).map(equation).collect()
}

/// `r` and `s`, which must not be zero.
fn ecdsa_scalars(statement: &Ecdsa) -> Option<(Scalar, Scalar)> {
    let r = scalar::from_bytes_non_zero(&statement.r)?;
    let s = scalar::from_bytes_non_zero(&statement.s)?;
    Some((r, s))
}

impl Equation {
    /// `(z G + r P) / s` has X `r` modulo the order (SEC 1, section 4.1.4).
    fn from_ecdsa(statement: &Ecdsa, r: &Scalar, inverse_of_s: &Scalar) -> Equation {
        Equation {
            a: scalar::reduce(&statement.digest) * inverse_of_s,
            b: r * inverse_of_s,
            key: statement.key.clone(),
            claim: Claim::XModuloOrder(statement.r),
        }
    }

    /// `s G - e P` has X `r` and an even Y (BIP340, verification).
    fn from_schnorr(statement: &Schnorr) -> Option<Equation> {
        let e = scalar::challenge(&statement.r, &statement.key, statement.message.as_bytes());
        Some(Equation {
            a: scalar::from_bytes(&statement.s)?,
            b: -e,
            key: PublicKey::Compressed {
                x: statement.key,
                is_odd: false,
            },
            claim: Claim::XWithEvenY(FieldElement::from_bytes(&statement.r)?),
        })
    }
}

impl Claim {
    /// Compares X without an inversion: `x / z^2 = r` is tested as `x = r z^2`.
    fn has_x(&self, point: &Jacobian) -> bool {
        let z2 = point.z.square();
        match self {
            Claim::XWithEvenY(x) => x.mul(&z2).equals(&point.x),
            Claim::XModuloOrder(r) => {
                let Some(x) = FieldElement::from_bytes(r) else {
                    return false;
                };
                // Consensus: an X from the order up to p was reduced to r, so r + n counts too.
                x.mul(&z2).equals(&point.x)
                    || *r < FIELD_LESS_ORDER && x.add(&ORDER).mul(&z2).equals(&point.x)
            }
        }
    }
}

fn has_even_y(point: &Jacobian, inverse_of_z: &FieldElement) -> bool {
    !point.to_affine(inverse_of_z).y.is_odd()
}

#[cfg(test)]
mod tests;
