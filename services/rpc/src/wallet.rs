//! The wallet's methods.

use crate::table::Method;

pub(crate) const METHODS: &[Method] = &[];
