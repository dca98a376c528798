//! Charts and rankings.

pub(crate) mod chart;
pub(crate) mod charts;
pub(crate) mod miners;
