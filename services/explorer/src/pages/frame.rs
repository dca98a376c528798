//! What all pages share: the frame, pieces of HTML, forms, errors and CSV files.

pub(crate) mod assets;
pub(crate) mod failure;
pub(crate) mod filter;
pub(crate) mod form;
pub(crate) mod html;
pub(crate) mod naming;
pub(crate) mod page;
pub(crate) mod parts;
pub(crate) mod period;
pub(crate) mod preferences;
pub(crate) mod references;
pub(crate) mod refused_filter;
pub(crate) mod status;
pub(crate) mod table;
pub(crate) mod table_query;
pub(crate) mod unknown_filter;
