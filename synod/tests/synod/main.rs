//! The program `synod`, as its users type it, with real networks.

mod bitcoind;
mod client;
mod command_line;
mod contract_service;
mod contracts;
mod control;
mod conventions;
mod declared;
mod detached;
mod doctor;
mod engines;
mod ephemeral;
mod failover;
mod faucet;
mod faults;
mod network_page;
mod nigiri;
mod options;
mod reorg;
mod scenario;
mod sealed_faults;
mod stake_rules;
mod steps;
mod support;
mod up;
mod wallet_service;
