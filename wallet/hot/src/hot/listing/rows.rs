//! Splitting the history into one row per recipient.

use synod_api::wallet::{FullWalletPayment, PaymentDirection};
use synod_wallet_core::{payment_text::parse_address, wallet::HistoryEntry};

use crate::{
    history::{Booking, statement::StatementRow},
    hot::RecentWallet,
};

impl RecentWallet {
    /// Splits a transaction into rows. A payment to the wallet's own address is both a withdrawal and a deposit.
    pub fn statement_rows<'a>(
        &self,
        entry: &'a HistoryEntry,
        payment: &'a FullWalletPayment,
        booking: &'a Booking,
    ) -> Vec<StatementRow<'a>> {
        let is_payer = entry.sent_sat > 0 && payment.direction != PaymentDirection::Incoming;
        let blank = StatementRow {
            entry,
            vout: None,
            address: None,
            label: None,
            reference: None,
            amount_sat: 0,
            fee_sat: None,
        };
        let mut rows = Vec::new();
        for recipient in &payment.recipients {
            let address = recipient.address.as_deref();
            let own = address
                .and_then(|it| parse_address(it).ok())
                .filter(|it| self.is_own(it));
            let is_own = own.is_some();
            // Only a cancellation or a child lists change as its recipient.
            let is_unexplained = is_payer
                && payment.label.is_none()
                && own.is_some_and(|it| self.is_change(&it.script_pubkey()));
            let amount = recipient.amount_sat.to_sat().cast_signed();
            let amounts = [is_payer.then_some(-amount), is_own.then_some(amount)];
            rows.extend(amounts.into_iter().flatten().map(|amount_sat| {
                StatementRow {
                    vout: Some(recipient.vout),
                    address,
                    label: (booking.outputs.get(&recipient.vout))
                        .or(recipient.label.as_ref())
                        .map(String::as_str)
                        .or(is_unexplained.then_some("internal transfer")),
                    reference: payment.reference(recipient.vout),
                    amount_sat,
                    ..blank
                }
            }));
        }
        let fee_sat = booking.fee_sat;
        // One more row has the rest of the net amount: what foreign inputs, stake or contracts have contributed.
        let listed = rows
            .iter()
            .map(|row| row.amount_sat)
            .fold(0, i64::saturating_add);
        let amount_sat = entry
            .net_sat
            .saturating_add_unsigned(fee_sat.unwrap_or(0))
            .saturating_sub(listed);
        if amount_sat != 0 || rows.is_empty() {
            rows.push(StatementRow {
                amount_sat,
                ..blank
            });
        }
        rows[0].fee_sat = fee_sat;
        rows
    }
}
