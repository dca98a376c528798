//! The service's problem types: statuses, codes and their OpenAPI descriptions.

synod_service::problems! {
    /// What the wallets' own rules refuse, with their codes.
    WalletProblem {
        /// The wallet, address, coin or payment was not found; see `code`
        NotFound = 404,
        /// The wallet's state does not allow the request, for example because it is locked; see `code`
        Conflict = 409,
        /// The request violates a rule; see `code`
        Refused = 422,
    }

    /// Why no address is issued.
    AddressProblem {
        /// The wallet may lack addresses that were issued, and needs `min_index`
        Restored = 409 => "addresses-restored",
        /// Another wallet has replaced this one
        Retired = 409 => "wallet-retired",
        /// `min_index` is more than 10,000 above the next index
        BadIndex = 422 => "address-index",
    }

    /// Why a webhook is not added.
    WebhookProblem {
        /// The URL, the secret, the topics or the number of confirmations cannot be used, or the wallet has too many webhooks
        Invalid = 422 => "bad-webhook",
    }

    /// Why a wallet cannot have a name.
    NameProblem {
        /// A wallet with this name already exists
        Exists = 409 => "wallet-exists",
    }

    /// Why no wallet is made.
    CreateProblem {
        /// The fields do not determine the kind of wallet, or contradict each other
        UnclearKind = 422 => "wallet-kind",
        /// The address type is unknown
        BadScriptKind = 422 => "script-kind",
        /// The account number is 2147483648 or more
        BadAccount = 422 => "account-out-of-range",
    }

    /// Why a wallet token is not created or revoked.
    TokenProblem {
        /// The wallet has no token with this id
        NotFound = 404 => "token-not-found",
        /// The wallet has the maximum number of tokens
        TooMany = 409 => "too-many-tokens",
    }

    /// Why the limits of a token are refused.
    LimitsProblem {
        /// The limits are empty, out of range or need a fee cap, or the scope is not `spend`
        Invalid = 422 => "token-limits",
    }

    /// Why a surplus is not sent to a wallet.
    SurplusProblem {
        /// The source is watch-only, or the target is not another, watch-only wallet
        BadTarget = 422 => "sweep-target",
    }

    /// Why a valid wallet token is refused.
    ScopeProblem {
        /// The wallet token's scope does not include this route
        Insufficient = 403 => "insufficient-scope",
        /// The token may have been revoked, and the operator has not confirmed it
        Unconfirmed = 403 => "token-restored",
    }

    /// Why a backup is not restored.
    BackupProblem {
        /// The file is not a backup, or is damaged
        Malformed = 422 => "backup-malformed",
    }

    /// Why keys are not swept or rescanned.
    SweepProblem {
        /// The gap limit is out of range
        BadGap = 422 => "gap-limit",
    }

    /// Why there is no table of a history.
    HistoryProblem {
        /// A date is malformed
        BadDate = 422 => "date-malformed",
    }

    /// Why a passphrase is not tried.
    UnlockProblem {
        /// Too many wrong passphrases; retry after the time in `Retry-After`
        TooManyAttempts = 429 => "too-many-attempts",
    }

    /// Why a label is not taken.
    LabelProblem {
        /// The label is too long
        TooLong = 422 => "label-too-long",
        /// The file is not text
        NotText = 422 => "not-text",
    }

    /// What is wrong with a request for a payment.
    PaymentProblem {
        /// There are no recipients, or too many
        BadRecipients = 422 => "recipients",
        /// The fee rate is not a positive number of sat/vB
        BadFeeRate = 422 => "fee-rate",
        /// The metadata is too large
        BadMetadata = 422 => "metadata-too-large",
        /// Too many coins are selected
        TooManyCoins = 422 => "named-coins",
        /// A coin is not given as TXID:VOUT
        MalformedCoin = 422 => "coin-malformed",
    }

    /// Why a reference is refused.
    ReferenceProblem {
        /// A reference is empty or too long, has a control or invisible character, or begins or ends with a space
        Invalid = 422 => "reference-invalid",
    }

    /// Why a restored wallet does not pay.
    RestoredPaymentProblem {
        /// A spend that no stored request explains has the same recipients
        MaybePaid = 409 => "payment-restored",
        /// The request waits for a step of the wallet's restore
        RestoreOpen = 409 => "restore-open",
    }

    /// Why a restore does not end.
    RestoreProblem {
        /// A step of the restore is open
        Open = 409 => "restore-open",
        /// The wallet or the chain shows that the copy is not the newest
        NotNewest = 409 => "not-newest",
    }

    /// Why an unexplained spend is not dismissed.
    DismissalProblem {
        /// The spend pays the same as a stored transaction, whose request must claim it
        Duplicate = 409 => "duplicate-spend",
    }

    /// Why a payout is not queued.
    PayoutProblem {
        /// The queue is full; retry after the time in `Retry-After`
        QueueFull = 429 => "payout-queue-full",
    }

    /// Why an unconfirmed payment is left as it is.
    AmendProblem {
        /// The transaction is confirmed (`tx-confirmed`), the fee is too low (`fee-too-low`), or later payments would be
        /// cancelled (`later-payments`)
        Refused = 422,
    }

    /// Why a request about stake is refused.
    StakeProblem {
        /// The network's consensus engine has no stake
        NoStake = 409 => "no-stake",
        /// No stake has finished unbonding
        NothingFree = 409 => "nothing-free",
        /// The unbonding period of an output is not over
        Locked = 409 => "stake-locked",
        /// No validator is registered with this key
        UnknownValidator = 409 => "validator-unknown",
        /// The key was slashed
        SlashedValidator = 409 => "validator-slashed",
        /// Another wallet has registered the key
        OwnedValidator = 409 => "validator-owned",
        /// The network would be left without an active validator
        LastValidator = 409 => "last-validator",
        /// Exactly one of the alternative fields is required
        Unselected = 422 => "stake-selection",
    }

    /// Why a write of records was not applied.
    RecordProblem {
        /// A condition does not hold; nothing was changed
        Conflict = 409 => "record-conflict",
        /// A store with this name already exists
        StoreExists = 409 => "store-exists",
        /// The wallet is not a writer of the store
        NotAWriter = 409 => "not-a-writer",
        /// The wallet is not the owner of the store
        NotOwner = 409 => "not-owner",
        /// The store's creation or a change of its writers got no block in time; nothing was written
        WritersPending = 409 => "writers-pending",
        /// A pending write that this one must follow got no block in time; nothing was written
        EarlierWritePending = 409 => "earlier-write-pending",
        /// The network's consensus engine makes no block final
        NoFinality = 409 => "no-finality",
        /// The write is stored, but did not reach the requested state in time; it may still take effect
        Undecided = 504 => "write-undecided",
    }

    /// What is wrong with PSBTs.
    PsbtProblem {
        /// There are too few or too many PSBTs to combine
        BadCopies = 422 => "psbt-copies",
        /// Signatures are missing (`psbt-incomplete`), or the network rejected the transaction (`tx-rejected`)
        Unfinished = 422,
    }

    /// Why codes give no PSBT, or a PSBT no codes.
    CodeProblem {
        /// Neither texts nor images were sent
        Nothing = 422 => "codes-none",
        /// An image is not Base64-encoded
        NotBase64 = 422 => "image-not-base64",
        /// Codes are missing, which `detail` lists (`codes-missing`), an image has no readable code (`image-without-code`),
        /// or the PSBT is too large for QR codes (`codes-too-large`)
        Unreadable = 422,
    }

    /// Why a request to a hardware signer failed.
    SignerProblem {
        /// The device is not connected, or it failed; `detail` has its error message
        NotFound = 404 => "signer-failed",
        /// Another request is using a device
        Busy = 409 => "signer-busy",
        /// The device is locked (`signer-locked`)
        Locked = 409,
        /// The user declined on the device (`signer-refused`), it shows another address (`signer-address`), or it signed
        /// nothing (`psbt-incomplete`) or something else (`psbt-changed`, `signer-signature`)
        Refused = 422,
        /// HWI is not installed on the service's machine
        NotInstalled = 501 => "hwi-missing",
        /// HWI's response is invalid
        Unclear = 502 => "hwi-answer",
    }

    /// What is wrong with a request about a contract.
    ContractProblem {
        /// Exactly one of a template and a policy is required
        BadSource = 422 => "contract-source",
        /// The contract has too many keys
        TooLarge = 422 => "contract-too-large",
        /// The template is unknown
        BadTemplate = 422 => "contract-template",
        /// A secret is malformed, or there are too many
        BadSecret = 422 => "contract-secret",
    }
}
