//! The wallet as a library, a program and a service, against a stand-in for the explorer.

mod amendments;
mod arrows;
mod command_line;
mod double;
mod hostile_explorer;
mod hot_program;
mod hot_stake;
mod hot_wallet;
mod kept_payments;
mod killed;
mod killed_service;
mod messages;
mod parties;
mod records;
mod repeated_spends;
mod running;
mod secrets;
mod served;
mod service;
mod service_contracts;
mod service_inputs;
mod service_psbts;
mod service_records;
mod shared_wallet;
mod signers;
