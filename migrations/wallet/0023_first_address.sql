-- Whether the first receiving address, which the wallet's name stands for, was handed out to a payer.
-- NULL means unknown: earlier versions did not record it.
ALTER TABLE wallet ADD COLUMN is_first_address_issued INTEGER DEFAULT 0;
UPDATE wallet SET is_first_address_issued = NULL;
