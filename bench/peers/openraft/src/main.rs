//! Benchmarks openraft: three nodes in one process, with in-memory logs and network, empty commands
//! and an empty state machine.
//!
//! Each input line `THREADS CLIENTS WRITES` runs one round. Each client waits for its write before
//! sending the next. Each round prints `{"perSecond":…}`. The program exits at the end of the input.

mod log;
mod network;
mod state_machine;
mod types;

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{BufRead, Write, stdin, stdout};
use std::sync::Arc;
use std::time::{Duration, Instant};

use openraft::{Config, Raft};
use tokio::runtime::{Builder, Runtime};

use crate::log::MemoryLog;
use crate::network::{Network, Node};
use crate::state_machine::EmptyStateMachine;
use crate::types::Nothing;

type BoxError = Box<dyn Error + Send + Sync>;

/// The number of writes before the measurement starts.
const WARM_UP: u64 = 20_000;

/// Opens a group and waits until its first node is the leader.
async fn open_group() -> Result<Node, BoxError> {
    let config = Config {
        // No node fails here, so long timeouts keep a busy thread from causing an election.
        heartbeat_interval: 500,
        election_timeout_min: 5_000,
        election_timeout_max: 10_000,
        // One message fits the pending writes of 256 clients, and compaction (every 5,000 entries)
        // purges in large batches.
        max_payload_entries: 1_024,
        purge_batch_size: 1_024,
        ..Config::default()
    };
    let config = Arc::new(config.validate()?);
    let network = Network::default();
    let ids = BTreeSet::from([0, 1, 2]);
    let mut nodes = Vec::new();
    for &id in &ids {
        nodes.push(Raft::new(id, config.clone(), network.clone(), MemoryLog::default(), EmptyStateMachine::default()).await?);
    }
    let leader = nodes[0].clone();
    network.join(nodes);
    leader.initialize(ids).await?;
    // Entry 0 is the membership. Entry 1 is the leader's first entry, so it is committed once applied.
    leader.wait(Some(Duration::from_secs(10))).applied_index_at_least(Some(1), "the first node leads").await?;
    Ok(leader)
}

/// Divides the writes among the clients and waits for all of them.
async fn write(leader: &Node, clients: u64, writes: u64) -> Result<(), BoxError> {
    let start = |client: u64| {
        let leader = leader.clone();
        let share = writes / clients + u64::from(client < writes % clients);
        tokio::spawn(async move {
            for _ in 0..share {
                leader.client_write(Nothing).await?;
            }
            Ok::<(), BoxError>(())
        })
    };
    for task in (0..clients).map(start).collect::<Vec<_>>() {
        task.await??;
    }
    Ok(())
}

/// Returns the writes per second of a new group.
async fn round(clients: u64, writes: u64) -> Result<f64, BoxError> {
    let leader = open_group().await?;
    write(&leader, clients, WARM_UP.min(writes)).await?;
    let started = Instant::now();
    write(&leader, clients, writes).await?;
    Ok(writes as f64 / started.elapsed().as_secs_f64())
}

/// Measured on two cores: with 256 clients, one thread is about 1.5 times as fast as two threads or
/// as separate runtimes for clients and nodes, because cross-thread wake-ups cost more than they
/// gain. With one client, two threads are 10 % faster on an idle machine and slower on a busy one.
/// openraft's `single-threaded` feature saved at most 5 % and rules out two threads. Using
/// `Raft::stream_append` instead of `append_entries` took 10 % longer on one thread and twice as
/// long on two.
fn runtime(threads: u64) -> std::io::Result<Runtime> {
    match threads {
        1 => Builder::new_current_thread().enable_time().build(),
        _ => Builder::new_multi_thread().worker_threads(threads as usize).enable_time().build(),
    }
}

fn main() -> Result<(), BoxError> {
    for line in stdin().lock().lines() {
        let numbers = line?.split(' ').map(str::parse).collect::<Result<Vec<u64>, _>>()?;
        let [threads, clients, writes] = numbers[..] else { return Err("a round is THREADS CLIENTS WRITES".into()) };
        // Spawned, because waking the main thread for a future that it awaits directly is slower.
        let per_second = runtime(threads)?.block_on(async move { tokio::spawn(round(clients, writes)).await? })?;
        writeln!(stdout(), "{{\"perSecond\":{per_second}}}")?;
    }
    Ok(())
}
