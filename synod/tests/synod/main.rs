//! The program `synod`, as its users type it, with real networks.

#![allow(deprecated, reason = "the released client calls must keep working")]

mod bitcoind;
mod client;
mod command_line;
mod contract_service;
mod contracts;
mod control;
mod conventions;
mod declared;
mod descriptors;
mod detached;
mod doctor;
mod documents;
mod engines;
mod ephemeral;
mod examples;
mod exchange;
mod failover;
mod faucet;
mod faults;
mod layers;
mod linearizability;
mod mine;
mod network_page;
mod nigiri;
mod openapi;
mod options;
mod records;
mod reorg;
mod scenario;
mod sealed_faults;
mod stake_rules;
mod steps;
mod support;
mod up;
mod users_files;
mod wallet_service;
