//! The in-memory log of one node.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::alias::{EntryOf, LogIdOf, VoteOf};
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{OptionalSend, RaftTypeConfig};

use crate::types::Types;

#[derive(Default)]
struct Contents {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    /// Contiguous entries, starting at the index after `purged`.
    entries: VecDeque<EntryOf<Types>>,
}

impl Contents {
    fn first_index(&self) -> u64 {
        self.purged.as_ref().map_or(0, |last| last.index + 1)
    }

    /// The number of stored entries with an index below `index`.
    fn count_below(&self, index: u64) -> usize {
        (index.saturating_sub(self.first_index()) as usize).min(self.entries.len())
    }
}

/// Clones share their contents, so that each task of a node can read.
#[derive(Clone, Default)]
pub struct MemoryLog(Arc<Mutex<Contents>>);

impl MemoryLog {
    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().expect("no task panics while holding the log")
    }
}

impl RaftLogReader<Types> for MemoryLog {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        let contents = self.contents();
        let from = match range.start_bound() {
            Bound::Included(&index) => contents.count_below(index),
            Bound::Excluded(&index) => contents.count_below(index + 1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(&index) => contents.count_below(index + 1),
            Bound::Excluded(&index) => contents.count_below(index),
            Bound::Unbounded => contents.entries.len(),
        };
        Ok(contents.entries.range(from..to.max(from)).cloned().collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.contents().vote)
    }
}

impl RaftLogStorage<Types> for MemoryLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let contents = self.contents();
        let last_log_id = contents.entries.back().map(|entry| entry.log_id).or(contents.purged);
        Ok(LogState { last_purged_log_id: contents.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.contents().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = <Types as RaftTypeConfig>::Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.contents().entries.extend(entries);
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let mut contents = self.contents();
        let kept = contents.count_below(last.map_or(0, |last| last.index + 1));
        contents.entries.truncate(kept);
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let mut contents = self.contents();
        let gone = contents.count_below(last.index + 1);
        contents.entries.drain(..gone);
        contents.purged = Some(last);
        Ok(())
    }
}
