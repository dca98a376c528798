//! The exit codes of `synod`, the wallets and `synod-lightning`.

/// How a command ended. The numbers are part of the interface, and each program uses those that apply to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The command succeeded.
    Ok = 0,
    /// A fault of the program or the system.
    Internal = 1,
    /// The command line is wrong.
    Usage = 2,
    /// What was named does not exist: a wallet, a transaction, or a running network.
    NotFound = 3,
    /// No password, or a wrong one.
    Locked = 4,
    /// A safety rule or a service refused.
    Refused = 5,
    /// Not enough coins.
    InsufficientFunds = 6,
    /// A service cannot be reached.
    Unreachable = 7,
    /// It took too long.
    Timeout = 8,
    /// Not fully signed, or a timestamp is pending.
    Incomplete = 9,
    /// A file, address or response is invalid.
    InvalidData = 10,
    /// A payment is signed and stored, and has not reached the network.
    Unsent = 11,
    /// Interrupted by the user.
    Interrupted = 130,
}

impl Exit {
    /// Returns the number.
    pub fn number(self) -> u8 {
        self as u8
    }
}
