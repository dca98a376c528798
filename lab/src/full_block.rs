//! Builds standard transactions whose witnesses fill a block with almost 4 MB.

use synod_primitives::{Amount, OutPoint, Script, Transaction, TxIn, TxOut, Witness, sha256};

use crate::base_chain::OP_TRUE;

/// The coins whose transactions fill one block.
pub(crate) const COINS: u32 = 12;
/// The inputs of 8 kB each that one coin pays the fee for.
const INPUTS: u32 = 38;
/// The value of each of them, and of what is left in the end.
const OUTPUT_SAT: i64 = 2_500;
const OP_2DROP: u8 = 0x6d;

/// Returns a transaction that splits a coin that anyone can spend, and the large one that spends its outputs.
pub(crate) fn transactions(coin: OutPoint) -> [Transaction; 2] {
    let script = [vec![OP_2DROP; 50], vec![OP_TRUE]].concat();
    let output = TxOut {
        value: Amount::from_sat(OUTPUT_SAT),
        script_pubkey: Script::new([&[0, 32][..], &sha256(&script)].concat()),
    };
    let input = |prevout, items: &[Vec<u8>]| TxIn {
        prevout,
        script_sig: Script::default(),
        sequence: u32::MAX,
        witness: Witness::from_items(items),
    };
    let outputs = vec![output.clone(); INPUTS as usize];
    let split = Transaction::new(2, vec![input(coin, &[vec![OP_TRUE]])], outputs, 0);
    let mut items = vec![vec![0; 80]; 100];
    items.push(script);
    let inputs: Vec<TxIn> = (0..INPUTS)
        .map(|vout| input(split.outpoint(vout), &items))
        .collect();
    [split, Transaction::new(2, inputs, vec![output], 0)]
}
