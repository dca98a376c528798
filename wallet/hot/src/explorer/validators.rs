//! The explorer's validators and rewards, which are beside its Esplora API.

use serde::{Deserialize, Serialize};
use synod_api::{
    AmountSat, KeyHashHex,
    node::{KeyState, ValidatorHistory},
    stake::OwnerRewards,
    wallet::UnspentRewards,
};
use synod_wallet_core::stake::{Delegate, StakeOwner};

use super::{Explorer, ExplorerError, pool::Base};

/// The most pages of 500 validators that are read.
const MAX_PAGES: usize = 200;

/// What the wallet needs to know about a validator.
#[derive(Debug, Deserialize, Serialize)]
pub struct Validator {
    /// The hash of its key.
    pub delegate: KeyHashHex,
    /// Its name. Security: it comes from the network, so escape it for a terminal.
    pub name: Option<String>,
    /// The name that the chain spec or `synod up` has given it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub founder_name: Option<String>,
    /// Whether it validates, and if not, why.
    pub state: KeyState,
    #[serde(skip_serializing)]
    seat: Option<u32>,
    /// Whether finality counts on its votes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_voter: Option<bool>,
    /// The height above which its blocks count as votes again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub votes_above_height: Option<u32>,
    /// The round in which its jail term ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jailed_until: Option<u64>,
    /// Whether its owner has renewed it since it was jailed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_renewed: Option<bool>,
    /// Whether it is about to lose its seat to keys with more stake.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_outvoted: bool,
    /// Its own bond.
    #[serde(default)]
    pub bond_sat: AmountSat,
    /// The stake that is delegated to it.
    #[serde(default)]
    pub delegated_sat: AmountSat,
    commission_percent: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next_commission_percent: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next_commission_height: Option<u32>,
    /// The owner of the registration that counts.
    #[serde(skip_serializing)]
    pub owner: Option<KeyHashHex>,
    /// Whether its owner has proven that it holds the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_proven: Option<bool>,
    rewards_sat: Option<AmountSat>,
    yield_percent: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    history: Option<ValidatorHistory>,
    /// The age, in blocks, at which stake that is delegated to it begins to earn.
    #[serde(skip)]
    pub(crate) warmup_blocks: u32,
    /// The most keys that the network elects.
    #[serde(skip)]
    pub(crate) seats: u32,
}

impl Validator {
    /// Returns whether it gets slots, which it may for a while after it is jailed or unbonds.
    pub fn has_seat(&self) -> bool {
        self.seat.is_some() && !matches!(self.state, KeyState::Slashed | KeyState::Excluded)
    }

    /// Returns whether it has stopped performing its duties.
    pub fn is_offline(&self) -> bool {
        self.history.as_ref().and_then(|history| history.is_online) == Some(false)
    }

    /// Returns whether its delegators get no share of its rewards.
    pub fn keeps_all_rewards(&self) -> bool {
        self.commission_percent == Some(100)
    }

    /// Describes its part in finality, where its state suggests otherwise.
    pub fn finality_note(&self) -> Option<String> {
        let is_leaving = self.state != KeyState::Active || !self.has_seat();
        match (self.is_voter?, self.votes_above_height) {
            (is_voter, Some(height)) if is_voter || !is_leaving => {
                Some(format!("it votes on finality only above height {height}"))
            }
            (true, None) if is_leaving => {
                Some("finality still counts on its votes, so it must keep running".to_owned())
            }
            _ => None,
        }
    }

    /// Describes the increase of its commission that it has announced.
    pub fn increase(&self) -> Option<String> {
        Some(format!(
            "commission {} %, rising to {} % at block {}",
            self.commission_percent?, self.next_commission_percent?, self.next_commission_height?
        ))
    }

    /// Describes its commission and yield, if the explorer reports them.
    pub fn terms(&self) -> Option<String> {
        let commission = format!("commission {} %", self.commission_percent?);
        let commission = self.increase().unwrap_or(commission);
        Some(match self.yield_percent {
            _ if self.is_offline() => format!("{commission}, no yield: it is offline"),
            _ if self.is_outvoted => format!("{commission}, no yield: it is outvoted"),
            Some(percent) => format!("{commission}, yield {percent} % a year"),
            None => commission,
        })
    }
}

#[derive(Deserialize)]
struct Page {
    validators: Vec<Validator>,
    next_cursor: Option<String>,
    #[serde(default)]
    engine: String,
    #[serde(default)]
    epoch_slots: u32,
    #[serde(default)]
    seats: u32,
}

impl Page {
    /// Returns the age at which delegated stake begins to earn: two epochs, or under `dpos` two turns of each seat (ADR 5).
    fn warmup_blocks(&self) -> u32 {
        let seats = if self.engine == "dpos" { self.seats } else { 0 };
        self.epoch_slots.max(seats).saturating_mul(2)
    }
}

/// A validator's own share of its rewards that is not yet paid.
#[derive(Deserialize)]
pub(crate) struct OwnShare {
    pub(crate) current: Option<Validator>,
    pub(crate) accrued_sat: Option<AmountSat>,
    pub(crate) accrued_due_height: Option<u32>,
}

/// Whose registrations of a key count.
#[derive(Deserialize)]
pub(crate) struct KeyOwner {
    pub(crate) owner: KeyHashHex,
    pub(crate) is_proven: bool,
}

impl Explorer {
    /// Looks up the owner of a key, which can outlast its bond; `None` if it has none, or the explorer does not say.
    pub(crate) async fn key_owner(
        &self,
        delegate: Delegate,
    ) -> Result<Option<KeyOwner>, ExplorerError> {
        #[derive(Deserialize)]
        struct Report {
            key_owner: Option<KeyOwner>,
        }
        let path = format!("/v1/validators/{delegate}");
        let response = self.http.get_from(Base::Origin, &path).await?;
        if response.status == 404 {
            return Ok(None);
        }
        Ok(response.json::<Report>()?.key_owner)
    }

    /// Looks up what has accrued to a validator itself; `None` if the explorer does not know the key.
    pub(crate) async fn own_share(
        &self,
        delegate: Delegate,
    ) -> Result<Option<OwnShare>, ExplorerError> {
        let path = format!("/v1/validators/{delegate}");
        let response = self.http.get_from(Base::Origin, &path).await?;
        (response.status != 404)
            .then(|| response.json())
            .transpose()
    }

    /// Returns whether validators can declare a commission; `None` if the explorer does not say.
    pub(crate) async fn shares_rewards(&self) -> Option<bool> {
        let response = self.http.send("/stake", None).await.ok()?;
        response.json::<serde_json::Value>().ok()?["shares_rewards"].as_bool()
    }

    /// Looks up a delegator's rewards; none if the explorer lacks the route.
    pub(crate) async fn rewards(&self, owner: &StakeOwner) -> Result<OwnerRewards, ExplorerError> {
        let path = format!("/v1/rewards/{}", KeyHashHex::from_bytes(owner.hash()));
        let response = self.http.get_from(Base::Origin, &path).await?;
        if response.status == 404 {
            return Ok(OwnerRewards::default());
        }
        response.json()
    }

    /// Reads a page of a delegator's unspent rewards; `None` if the explorer lacks the route.
    pub(crate) async fn unspent_rewards(
        &self,
        owner: &StakeOwner,
        cursor: Option<&str>,
    ) -> Result<Option<UnspentRewards>, ExplorerError> {
        let owner = KeyHashHex::from_bytes(owner.hash());
        let cursor = cursor.map_or_else(String::new, |cursor| format!("&cursor={cursor}"));
        let path = format!("/v1/rewards/{owner}/outputs?limit=500{cursor}");
        let response = self.http.get_from(Base::Origin, &path).await?;
        (response.status != 404)
            .then(|| response.json())
            .transpose()
    }

    /// Lists the registered and the slashed keys; none if the explorer lacks the route.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn validators(&self) -> Result<Vec<Validator>, ExplorerError> {
        let first = "/v1/validators?limit=500".to_owned();
        let (mut path, mut all) = (first.clone(), Vec::new());
        for _ in 0..MAX_PAGES {
            let response = self.http.get_from(Base::Origin, &path).await?;
            if response.status == 404 {
                return Ok(all);
            }
            let page: Page = response.json()?;
            let (warmup_blocks, seats) = (page.warmup_blocks(), page.seats);
            all.extend(page.validators.into_iter().map(|it| Validator {
                warmup_blocks,
                seats,
                ..it
            }));
            let Some(cursor) = page.next_cursor else {
                return Ok(all);
            };
            path = format!("{first}&cursor={cursor}");
        }
        Err(ExplorerError::Invalid(format!(
            "more than {MAX_PAGES} pages of validators"
        )))
    }
}
