//! Contract logic that the command line and the service share: status, branch selection and spending.

mod choose;
mod error;
mod funding;
mod party;
mod publication;
mod spend;
mod status;

pub use self::{
    choose::ContractSpender,
    error::SpendError,
    funding::{FundingCheck, funded_contracts},
    party::{ContractParty, OtherAccount},
    publication::Publication,
    spend::{Destination, UnsignedSpend, read_address, send, sign},
    status::{FullContractStatus, SpendableCoins, status_body},
};
