//! The one comparison of two payments, by their recipients and amounts.
//!
//! Each caller names the results that it accepts: a rule that blocks a payment is generous, and one that counts it as paid is strict.

/// How the outputs that are paid relate to those that are wanted. Their order does not matter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Likeness {
    /// They have the same recipients and amounts.
    Same,
    /// They have the same recipients, none gets more, and together they get this many satoshis less, as if they bore a fee.
    Less(u64),
    /// They have the same recipients, and one gets more.
    OtherAmounts,
    /// Each wanted output is paid, and others too.
    Included,
    /// None of these.
    Different,
}

/// Compares two lists of recipients, each with an amount in satoshis. No amount means all that there is, which any amount satisfies.
pub fn compare<R: Ord>(
    wanted: impl IntoIterator<Item = (R, Option<u64>)>,
    paid: impl IntoIterator<Item = (R, Option<u64>)>,
) -> Likeness {
    let (mut wanted, mut paid) = (Vec::from_iter(wanted), Vec::from_iter(paid));
    wanted.sort_unstable();
    paid.sort_unstable();
    if wanted == paid {
        return Likeness::Same;
    }
    if wanted
        .iter()
        .map(|it| &it.0)
        .eq(paid.iter().map(|it| &it.0))
    {
        let mut pairs = wanted.iter().zip(&paid);
        let shortfall = pairs.try_fold(0_u64, |sum, ((_, wanted), (_, paid))| {
            sum.checked_add(wanted.or(*paid)?.checked_sub((*paid)?)?)
        });
        return shortfall.map_or(Likeness::OtherAmounts, Likeness::Less);
    }
    let mut remaining = paid.iter();
    if !wanted.is_empty() && wanted.iter().all(|output| remaining.any(|it| it == output)) {
        Likeness::Included
    } else {
        Likeness::Different
    }
}

#[cfg(test)]
mod tests {
    use super::{Likeness::*, compare};

    #[test]
    fn payments_are_compared_by_their_recipients_and_amounts_in_any_order() {
        for case @ (wanted, paid, expected) in [
            ("", "", Same),
            ("a50 b60", "b60 a50", Same),
            ("a", "a", Same),
            ("a", "a70", Less(0)),
            ("a50 b60", "a48 b57", Less(5)),
            ("a50 b60", "a45 b61", OtherAmounts),
            ("a50", "a", OtherAmounts),
            ("a50", "a50 a50", Included),
            ("a50 b60", "c70 b60 a50", Included),
            ("a50 a50", "a50 b60 c70", Different),
            ("a50 b60", "a50", Different),
            ("a50", "b50", Different),
            ("", "a50", Different),
        ] {
            let [wanted, paid] = [wanted, paid].map(|text| {
                let words = text.split_whitespace().map(|word| word.split_at(1));
                words.map(|(name, sat)| (name, sat.parse().ok()))
            });
            assert_eq!(compare(wanted, paid), expected, "{case:?}");
        }
    }
}
