//! A payment through real services under each engine. A separate program, so that `./test.sh` compiles no other.

use synod_api::AmountSat;
use synod_api::wallet::{PaymentRequest, Recipient};
use synod_client::{Network, NetworkError};

async fn a_payment_confirms(engine: &str) -> Result<(), NetworkError> {
    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let network = builder.engine(engine).nodes(2).start().await?;
    network.funded_wallet("customer", 100_000).await?;
    let shop = network.funded_wallet("shop", 1_000).await?;
    let payment = PaymentRequest {
        recipients: vec![Recipient {
            address: shop.address,
            amount_sat: AmountSat::new(20_000).expect("an amount"),
        }],
        ..PaymentRequest::default()
    };
    let wallets = network.wallets()?;
    let paid = wallets.send_payment("customer", &payment, None).await?;
    network.mine(1).await?;

    for node in [network.node(0)?, network.node(1)?] {
        assert_eq!(node.transaction(paid.txid).await?.confirmations, 1);
    }
    let change = 80_000 - paid.fee_sat.to_sat();
    for (name, expected) in [("shop", 21_000), ("customer", change)] {
        let balance = wallets.balance(name).await?;
        assert_eq!(balance.confirmed_sat.to_sat(), expected, "{name}");
    }
    network.stop().await
}

macro_rules! under {
    ($($engine:ident),*) => {$(
        #[tokio::test]
        async fn $engine() -> Result<(), NetworkError> {
            a_payment_confirms(stringify!($engine)).await
        }
    )*};
}

under!(pow, pos, dpos, bft, raft, paxos);
