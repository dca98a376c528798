//! The list of all BIP329 records: the labels by kind and reference, then the frozen coins that have none.

use std::{collections::BTreeSet, fmt, str::FromStr};

use synod_wallet_core::{
    bitcoin::hex::{DisplayHex as _, FromHex as _},
    labels::{Label, LabelKind, origin},
};

use crate::hot::{HotError, HotWallet};

/// Takes the place of the kind for a frozen coin without a label. It sorts after every kind.
const UNNAMED: &str = "~";

/// A place in the list; by default its start.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LabelCursor {
    kind: String,
    reference: String,
}

impl LabelCursor {
    /// Returns the place of a record.
    pub fn of(label: &Label) -> Self {
        let kind = label
            .label
            .as_ref()
            .map_or(UNNAMED, |_| label.kind.as_str());
        Self {
            kind: kind.to_owned(),
            reference: label.reference.clone(),
        }
    }
}

impl fmt::Display for LabelCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.kind, self.reference.as_bytes().as_hex())
    }
}

impl FromStr for LabelCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (kind, hex) = text.split_once('-').ok_or(())?;
        if kind != UNNAMED {
            kind.parse::<LabelKind>()?;
        }
        Ok(Self {
            kind: kind.to_owned(),
            reference: String::from_utf8(Vec::from_hex(hex).map_err(drop)?).map_err(drop)?,
        })
    }
}

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Returns the whole list.
    pub async fn export_labels(&self) -> Result<Vec<Label>, HotError> {
        Ok(self
            .label_page(&LabelCursor::default(), usize::MAX)
            .await?
            .0)
    }

    /// Returns a page of the list, and where the next one begins.
    pub async fn label_page(
        &self,
        from: &LabelCursor,
        limit: usize,
    ) -> Result<(Vec<Label>, Option<LabelCursor>), HotError> {
        let stored = self
            .store
            .labels_from((&from.kind, &from.reference), limit.saturating_add(1));
        let mut labels = self.with_flags(stored.await?).await?;
        if labels.len() <= limit {
            let unnamed = self.unnamed_frozen().await?.into_iter();
            labels.extend(unnamed.filter(|it| LabelCursor::of(it) >= *from));
        }
        let next = labels.get(limit).map(LabelCursor::of);
        labels.truncate(limit);
        Ok((labels, next))
    }

    /// Adds the origin to the labels of transactions, and marks those of frozen coins.
    pub(super) async fn with_flags(&self, mut labels: Vec<Label>) -> Result<Vec<Label>, HotError> {
        let (frozen, origin) = (
            self.frozen_references().await?,
            origin(&self.descriptors.external()),
        );
        for label in &mut labels {
            match label.kind {
                LabelKind::Tx => label.origin.clone_from(&origin),
                LabelKind::Output if frozen.contains(&label.reference) => {
                    label.spendable = Some(false);
                }
                _ => {}
            }
        }
        Ok(labels)
    }

    /// Returns the records of the frozen coins without a label.
    pub(super) async fn unnamed_frozen(&self) -> Result<Vec<Label>, HotError> {
        let mut frozen = Vec::from_iter(self.frozen_references().await?);
        let named = self.store.find_labels(&frozen).await?;
        frozen.retain(|it| !named.contains_key(it));
        let records = frozen.into_iter().map(|reference| Label {
            kind: LabelKind::Output,
            reference,
            label: None,
            origin: None,
            spendable: Some(false),
        });
        Ok(records.collect())
    }

    async fn frozen_references(&self) -> Result<BTreeSet<String>, HotError> {
        Ok(self
            .store
            .frozen()
            .await?
            .iter()
            .map(ToString::to_string)
            .collect())
    }
}
