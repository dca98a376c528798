//! The error responses of the validator and the signer.

synod_service::problems! {
    /// Why a validator does not count toward the quorum.
    VotingProblem {
        /// With `voting`: the validator does not vote, so no other one may be stopped
        NotVoting = 409 => "validator-not-voting",
    }

    /// Why something is not signed.
    SignProblem {
        /// The message is of another chain
        OtherChain = 403 => "wrong-chain",
        /// The signer does not hold the key
        UnknownKey = 404 => "key-not-found",
        /// Signing it could be slashed, for the reason that `code` names
        Unsafe = 409,
        /// The message cannot be signed; `code` says why
        Malformed = 422,
    }
}
