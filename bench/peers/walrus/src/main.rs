//! Benchmarks Walrus in Rust with appends and reads of 256 bytes.
//!
//! Arguments: the data directory, which the caller removes, and the fsync policy, `never` or `always`.
//! Each input line `WRITERS BATCH ENTRIES` runs one round: WRITERS threads, each with its own topic,
//! append ENTRIES entries in total, BATCH at a time. A batch of 1 is a plain append; Walrus syncs any
//! larger batch regardless of the policy. Each round prints `{"perSecond":…}`. The program exits at
//! the end of the input.
//!
//! A line `read batches ENTRIES` or `read entries ENTRIES` reads what the first writer has appended.

use std::error::Error;
use std::io::{BufRead, Write, stdin, stdout};
use std::thread;
use std::time::Instant;

use walrus_rust::{FsyncSchedule, ReadConsistency, Walrus, disable_fd_backend};

type BoxError = Box<dyn Error>;

const ENTRY_BYTES: usize = 256;
/// The largest batch that Walrus returns: 2,000 entries, each with a header of 64 bytes. With a higher
/// limit, it copies bytes that it then discards.
const READ_BYTES: usize = 2_000 * (ENTRY_BYTES + 64);

/// Returns the entries per second of all writers together.
fn round(log: &Walrus, writers: usize, batch: usize, entries: usize) -> f64 {
    let started = Instant::now();
    thread::scope(|scope| {
        for writer in 0..writers {
            scope.spawn(move || write(log, &writer.to_string(), batch, entries / writers));
        }
    });
    entries as f64 / started.elapsed().as_secs_f64()
}

fn write(log: &Walrus, topic: &str, batch: usize, entries: usize) {
    let entry = [2; ENTRY_BYTES];
    let batch = vec![&entry[..]; batch];
    for _ in 0..entries / batch.len() {
        let written = match batch[..] {
            [entry] => log.append_for_topic(topic, entry),
            _ => log.batch_append_for_topic(topic, &batch),
        };
        written.expect("append failed");
    }
}

/// Returns the entries per second of one reader.
fn read(log: &Walrus, unit: &str, entries: usize) -> Result<f64, BoxError> {
    let started = Instant::now();
    let mut total = 0;
    while total < entries {
        let count = match unit {
            "batches" => log.batch_read_for_topic("0", READ_BYTES, true)?.len(),
            "entries" => log.read_next("0", true)?.iter().count(),
            _ => return Err("the unit of a read must be batches or entries".into()),
        };
        if count == 0 {
            return Err(format!("the topic ended after {total} of {entries} entries").into());
        }
        total += count;
    }
    Ok(total as f64 / started.elapsed().as_secs_f64())
}

fn main() -> Result<(), BoxError> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, directory, sync] = arguments.as_slice() else { return Err("usage: walrus-peer DIRECTORY never|always".into()) };
    let schedule = match sync.as_str() {
        "never" => FsyncSchedule::NoFsync,
        "always" => FsyncSchedule::SyncEach,
        _ => return Err("the fsync policy must be never or always".into()),
    };
    // Walrus reads its directory from the environment, and logs every append to stdout unless quiet.
    // SAFETY: no other thread exists yet.
    unsafe {
        std::env::set_var("WALRUS_DATA_DIR", directory);
        std::env::set_var("WALRUS_QUIET", "1");
    }
    // Memory-mapped files are almost twice as fast here as the default backend, which makes a system
    // call per entry, and no slower with fsync.
    disable_fd_backend();
    // Octopii's readers in this benchmark save no position, so this one saves it as rarely as it can.
    let log = Walrus::with_consistency_and_schedule(ReadConsistency::AtLeastOnce { persist_every: u32::MAX }, schedule)?;
    for line in stdin().lock().lines() {
        let line = line?;
        let words: Vec<&str> = line.split(' ').collect();
        let rate = match words[..] {
            ["read", unit, entries] => read(&log, unit, entries.parse()?)?,
            [writers, batch, entries] => round(&log, writers.parse()?, batch.parse()?, entries.parse()?),
            _ => return Err("a round is WRITERS BATCH ENTRIES, or read UNIT ENTRIES".into()),
        };
        writeln!(stdout(), "{{\"perSecond\":{rate}}}")?;
    }
    Ok(())
}
