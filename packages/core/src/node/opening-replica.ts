import { type LogStorage, openRaftNode, type PeerNetwork, type RaftNode } from "@octopii/raft";
import type { Walrus } from "@octopii/walrus";
import { WalrusLogStorage } from "../adapters/log/walrus-log-storage.js";
import { compactingSnapshots } from "../adapters/snapshots/compacting-snapshots.js";
import type { Peers } from "../peers/peers.js";
import { LoggedSkips } from "../replica/logged-skips.js";
import { type ApplyResult, Replica, type ReplicaEvents } from "../replica/replica.js";
import type { NodeEvent } from "./events.js";
import type { NodeFrame } from "./opening.js";
import { snapshotFiles } from "./opening-log.js";

/** What the replica of a node stands on. */
interface Ground {
  readonly wal: Walrus;
  readonly peers: Peers;
  readonly network: PeerNetwork;
  /** Records in the node's directory which log is its own, durably. */
  recordLog(): Promise<void>;
}

/** Brings the state back from snapshot and log, and takes part in the Raft group with it. */
export async function openReplica(
  frame: NodeFrame,
  { wal, peers, network, recordLog }: Ground,
): Promise<{ raft: RaftNode<ApplyResult>; replica: Replica; storage: LogStorage }> {
  const { config, ports, book } = frame;
  const { clock, scheduler, random, logger, onEvent, background } = ports;
  const files = snapshotFiles(frame);
  await files.prepare();
  const snapshots = background.snapshots(
    compactingSnapshots(files, (index) => ports.stateMachine.compact?.(index)),
  );
  const skips = new LoggedSkips();
  const storage = new WalrusLogStorage(wal, {
    onEntry: (entry) => skips.read(entry),
    onLoaded: ({ hardState }) => {
      for (const index of skips.committedBy(hardState?.commitIndex ?? 0))
        replica.expectSkipped(index);
      return recordLog();
    },
  });
  let raft: RaftNode<ApplyResult> | null = null;
  const history = {
    get snapshotIndex(): number {
      return raft?.status().snapshotIndex ?? 0;
    },
    snapshot: (index: number) => snapshots.read(0, index),
    read: (from: number, to: number) => storage.read(0, from, to, config.maxAppendBytes),
  };
  const tell = (event: NodeEvent): void => {
    frame.news.observe(event);
    onEvent?.(event);
  };
  const replica = new Replica(ports.stateMachine, book, history, eventsOf(frame, peers, tell));
  await replica.begin();
  const raftPorts = {
    storage,
    snapshots,
    network,
    stateMachine: replica.forRaft(),
    clock,
    scheduler,
    random,
    logger,
  };
  raft = await openRaftNode(
    { id: config.id, configuration: foundersOf(frame) },
    raftPorts,
    config.raft,
    background.replica(tell),
  );
  return { raft, replica, storage };
}

function foundersOf({ config: { members, join } }: NodeFrame) {
  const voters = join ? [] : members.map((member) => member.id);
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}

function eventsOf(
  { book, news, ports: { logger } }: NodeFrame,
  peers: Peers,
  tell: (event: NodeEvent) => void,
): ReplicaEvents {
  return {
    addressesChanged: () => peers.reach(book.members()),
    halted: (halt, error) => {
      const { index, term, reason } = halt;
      logger.error(
        { error, index, term },
        `The state machine has stopped at entry ${index} of term ${term}: ${reason}`,
      );
      tell({ type: "halted", ...halt, error });
    },
    resumed: () => {
      logger.info({}, "The state machine applies again what is committed.");
      news.tell("replica:resumed");
    },
  };
}
