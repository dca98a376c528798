//! A bounded cache that threads share.

use std::collections::HashMap;
use std::fmt;
use std::hash::Hash;
use std::sync::{Mutex, PoisonError};

/// Holds up to `CAPACITY` entries in two generations. When the young one is full, the old one is forgotten.
pub(crate) struct Cache<K, V, const CAPACITY: usize>(Mutex<[HashMap<K, V>; 2]>);

impl<K: Hash + Eq, V: Clone, const CAPACITY: usize> Cache<K, V, CAPACITY> {
    pub(crate) fn get(&self, key: &K) -> Option<V> {
        let mut generations = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = generations[0].get(key) {
            return Some(value.clone());
        }
        let (key, value) = generations[1].remove_entry(key)?;
        drop(generations);
        self.insert(key, value.clone());
        Some(value)
    }

    pub(crate) fn insert(&self, key: K, value: V) {
        let mut generations = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if generations[0].len() >= CAPACITY / 2 {
            generations.swap(0, 1);
            generations[0].clear();
        }
        generations[0].insert(key, value);
    }
}

impl<K, V, const CAPACITY: usize> Default for Cache<K, V, CAPACITY> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K, V, const CAPACITY: usize> fmt::Debug for Cache<K, V, CAPACITY> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cache").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_in_use_stays_and_the_others_are_bounded() {
        let cache = Cache::<u32, u32, 8>::default();
        for key in 0..100 {
            cache.insert(key, key + 1);
            assert_eq!(cache.get(&0), Some(1));
        }
        let generations = cache.0.lock().expect("not poisoned");
        assert!(generations.iter().map(HashMap::len).sum::<usize>() <= 8);
    }
}
