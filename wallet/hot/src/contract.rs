//! Contract logic that the command line and the service share: status, branch selection and spending.

mod choose;
mod error;
mod party;
mod spend;
mod status;

pub use self::{
    choose::ContractSpender,
    error::SpendError,
    party::{ContractParty, OtherAccount},
    spend::{Destination, UnsignedSpend, read_address, send, sign},
    status::{FullContractStatus, SpendableCoins, funding_notes, status_body},
};
