//! Bitcoin Core's JSON-RPC and ZMQ interfaces, translated to the REST APIs of a node and a wallet service.
//!
//! May depend on: `synod-api`, `synod-service`. Must never know: ledger rules, chain state.
