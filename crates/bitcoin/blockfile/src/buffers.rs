//! A pool of reusable block buffers.
//!
//! A block of a megabyte in fresh memory costs hundreds of page faults, each of which takes
//! microseconds on a virtual machine. Blocks of an import live for a moment, so a few buffers
//! serve them all.

use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;

/// The maximum total capacity of idle buffers, in bytes.
const MAX_IDLE_BYTES: usize = 16 << 20;

/// Idle buffers, ready for reuse.
#[derive(Clone, Debug, Default)]
pub(crate) struct BufferPool(Arc<Mutex<Vec<Vec<u8>>>>);

impl BufferPool {
    /// Smaller blocks bypass the pool, because the allocator serves them without page faults.
    pub(crate) const MIN_BYTES: usize = 64 << 10;

    /// Takes an idle buffer, or allocates one with `capacity` bytes.
    pub(crate) fn take(&self, capacity: usize) -> Vec<u8> {
        let idle = self.idle(Vec::pop);
        idle.unwrap_or_else(|| Vec::with_capacity(capacity))
    }

    /// Lends a part of a buffer, which is returned when the last reference to the part is dropped.
    pub(crate) fn lend(&self, bytes: Vec<u8>, part: Range<usize>) -> Bytes {
        let whole = Bytes::from_owner(PooledBuffer {
            bytes,
            pool: self.clone(),
        });
        whole.slice(part)
    }

    fn idle<T>(&self, change: impl FnOnce(&mut Vec<Vec<u8>>) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A buffer that holds a block.
struct PooledBuffer {
    bytes: Vec<u8>,
    pool: BufferPool,
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        let mut bytes = std::mem::take(&mut self.bytes);
        bytes.clear();
        self.pool.idle(|idle| {
            let waiting: usize = idle.iter().map(Vec::capacity).sum();
            if waiting + bytes.capacity() <= MAX_IDLE_BYTES {
                idle.push(bytes);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: usize = BufferPool::MIN_BYTES;

    fn lend(buffers: &BufferPool, byte: u8, size: usize) -> Bytes {
        let mut bytes = buffers.take(size);
        assert!(bytes.is_empty());
        bytes.resize(size, byte);
        buffers.lend(bytes, 0..size)
    }

    #[test]
    fn a_buffer_serves_the_next_block_when_the_last_slice_is_gone() {
        let buffers = BufferPool::default();
        let first = lend(&buffers, 1, SIZE);
        let slice = first.slice(7..9);
        let place = first.as_ptr();
        drop(first);
        let second = lend(&buffers, 2, SIZE);
        assert_ne!(second.as_ptr(), place, "a slice of the first is still held");
        assert_eq!(slice, [1, 1][..]);
        drop(slice);
        let third = lend(&buffers, 3, SIZE);
        assert_eq!(third.as_ptr(), place);
        assert_eq!(third, vec![3; SIZE]);
        assert_eq!(second, vec![2; SIZE]);
    }

    #[test]
    fn idle_buffers_are_bounded() {
        let buffers = BufferPool::default();
        let sizes = [MAX_IDLE_BYTES / 2; 4];
        let blocks: Vec<Bytes> = sizes.iter().map(|it| lend(&buffers, 0, *it)).collect();
        drop(blocks);
        assert_eq!(buffers.idle(|idle| idle.len()), 2);
    }
}
