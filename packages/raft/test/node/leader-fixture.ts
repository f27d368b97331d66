import { createManualTime, createRandom } from "@octopii/testing";
import { expect } from "vitest";
import {
  type Entry,
  type HardState,
  type LogStorage,
  type Message,
  openRaftNode,
  type PeerNetwork,
  type PeerReceiver,
  type RaftNode,
  type SnapshotStorage,
  type StateMachine,
  type StoredLog,
} from "../../src/index.ts";

/** In-memory storage. Appends wait while `held` is not null. */
class Storage implements LogStorage {
  entries: Entry[] = [];
  hardState: HardState | null = null;
  held: (() => void)[] | null = null;

  load(): Promise<StoredLog> {
    return Promise.resolve({
      hardState: null,
      compactedIndex: 0,
      lastIndex: 0,
      terms: [{ firstIndex: 0, term: 0 }],
    });
  }

  async append(
    _group: number,
    hardState: HardState | null,
    entries: readonly Entry[],
  ): Promise<void> {
    if (this.held !== null) await new Promise<void>((resolve) => this.held?.push(resolve));
    const [first] = entries;
    if (first !== undefined)
      this.entries.splice(first.index - 1, Number.POSITIVE_INFINITY, ...entries);
    if (hardState !== null) this.hardState = hardState;
  }

  read(_group: number, from: number, to: number): Promise<readonly Entry[]> {
    return Promise.resolve(this.entries.slice(from - 1, to));
  }

  compact(): Promise<void> {
    return Promise.resolve();
  }

  install(): Promise<void> {
    return Promise.resolve();
  }

  release(): void {
    const held = this.held ?? [];
    this.held = null;
    for (const resolve of held) resolve();
  }
}

class Network implements PeerNetwork {
  receiver: PeerReceiver | null = null;

  send(): void {
    // Outgoing messages are discarded. The test plays node 2.
  }

  sendSnapshot(): Promise<void> {
    return Promise.reject(new Error("unexpected snapshot transfer"));
  }

  attach(_group: number, receiver: PeerReceiver): () => void {
    this.receiver = receiver;
    return () => undefined;
  }
}

/** Snapshot storage that accepts writes and stores nothing. */
const discardingSnapshots: SnapshotStorage = {
  list: () => Promise.resolve([]),
  create: () =>
    Promise.resolve({
      write: () => Promise.resolve(),
      commit: () => Promise.resolve(),
      abort: () => Promise.resolve(),
    }),
  async *read() {
    yield await Promise.reject(new Error("no snapshot is stored"));
  },
  removeBelow: () => Promise.resolve(),
};

/** A leader whose only peer, node 2, is played by the test. */
export interface LeadingNode {
  readonly node: RaftNode<null>;
  readonly storage: Storage;
  /** Advances simulated time. */
  advance(milliseconds: number): Promise<void>;
  /** Delivers a message from node 2. */
  receive(message: Message): void;
  /** Delivers an acknowledgement from node 2 of all entries up to `index`. */
  acknowledge(index: number): void;
  /** Delivers node 2's response to the heartbeat that precedes the first membership change. */
  respondToProbe(): Promise<void>;
}

/**
 * Opens node 1 as the leader of voters 1 and 2 in term 1, with the bootstrap entry applied. A tick
 * is 10 ms.
 */
export async function openLeadingNode(
  snapshot?: StateMachine<null>["snapshot"],
): Promise<LeadingNode> {
  const time = createManualTime();
  const storage = new Storage();
  const network = new Network();
  const apply = (commands: readonly Entry[]): null[] => commands.map(() => null);
  const stateMachine =
    snapshot === undefined ? { apply } : { apply, snapshot, restore: () => Promise.resolve() };
  const initialConfiguration = {
    voters: [1, 2],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  const dependencies = {
    storage,
    snapshots: discardingSnapshots,
    network,
    stateMachine,
    clock: time.clock,
    scheduler: time.scheduler,
    random: createRandom(1),
  };
  const node = await openRaftNode<null>({ id: 1, initialConfiguration }, dependencies, {
    tickMs: 10,
    electionTicks: 100,
    preVote: false,
  });
  const advance = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed < milliseconds; passed++) {
      time.advance(1);
      for (let i = 0; i < 20; i++) await Promise.resolve();
    }
  };
  const receive = (message: Message): void => network.receiver?.receive(2, [message]);
  const acknowledge = (index: number): void =>
    receive({
      type: "AppendEntriesResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 1,
      rejected: false,
      index,
      hintIndex: 0,
      hintTerm: 0,
    });
  const respondToProbe = async (): Promise<void> => {
    await advance(2);
    receive({ type: "HeartbeatResponse", group: 0, from: 2, to: 1, term: 1, readRound: 1 });
  };
  node.campaign();
  await advance(2);
  receive({ type: "RequestVoteResponse", group: 0, from: 2, to: 1, term: 1, granted: true });
  await advance(2);
  acknowledge(1);
  await advance(2);
  expect(node.status()).toMatchObject({ role: "leader", appliedIndex: 1 });
  return { node, storage, advance, receive, acknowledge, respondToProbe };
}
