//! The cold wallet as a program.

mod cold_program;
mod cold_round_trip;
mod hostile_files;
mod no_network;
