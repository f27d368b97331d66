//! Benchmarks Walrus in Rust with appends of 256 bytes.
//!
//! Arguments: the data directory, which the caller removes, and the fsync policy, `never` or `always`.
//! Each input line `WRITERS BATCH ENTRIES` runs one round: WRITERS threads, each with its own topic,
//! append ENTRIES entries in total, BATCH at a time. A batch of 1 is a plain append; Walrus syncs any
//! larger batch regardless of the policy. Each round prints `{"perSecond":…}`. The program exits at
//! the end of the input.

use std::error::Error;
use std::io::{BufRead, Write, stdin, stdout};
use std::thread;
use std::time::Instant;

use walrus_rust::{FsyncSchedule, ReadConsistency, Walrus, disable_fd_backend};

type BoxError = Box<dyn Error>;

const ENTRY_BYTES: usize = 256;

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
    let log = Walrus::with_consistency_and_schedule(ReadConsistency::AtLeastOnce { persist_every: 5_000 }, schedule)?;
    for line in stdin().lock().lines() {
        let line = line?;
        let numbers: Vec<usize> = line.split(' ').map(str::parse).collect::<Result<_, _>>()?;
        let [writers, batch, entries] = numbers[..] else { return Err("a round is WRITERS BATCH ENTRIES".into()) };
        writeln!(stdout(), "{{\"perSecond\":{}}}", round(&log, writers, batch, entries))?;
    }
    Ok(())
}
