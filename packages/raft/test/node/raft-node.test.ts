import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  type Entry,
  type HardState,
  isRaftError,
  type LogStorage,
  type Message,
  openRaftNode,
  type PeerNetwork,
  type PeerReceiver,
  type RaftNode,
  type RaftNodeOptions,
  type StateMachine,
  type StoredLog,
} from "../../src/index.ts";

/** In-memory storage whose writes the test can delay or fail. */
class TestStorage implements LogStorage {
  entries: Entry[] = [];
  hardState: HardState | null = null;
  appends = 0;
  failure: Error | null = null;
  /** Appends wait while this is not null. */
  held: (() => void)[] | null = null;

  load(): Promise<StoredLog> {
    const terms = [{ firstIndex: 0, term: 0 }];
    for (const { index, term } of this.entries)
      if (term !== terms[terms.length - 1]?.term) terms.push({ firstIndex: index, term });
    return Promise.resolve({
      hardState: this.hardState,
      compactedIndex: 0,
      lastIndex: this.entries.length,
      terms,
    });
  }

  async append(
    _group: number,
    hardState: HardState | null,
    entries: readonly Entry[],
  ): Promise<void> {
    this.appends++;
    if (this.held !== null) await new Promise<void>((resolve) => this.held?.push(resolve));
    if (this.failure !== null) throw this.failure;
    const first = entries[0];
    if (first !== undefined)
      this.entries.splice(first.index - 1, Number.POSITIVE_INFINITY, ...entries);
    if (hardState !== null) this.hardState = hardState;
  }

  read(_group: number, from: number, to: number): Promise<readonly Entry[]> {
    return Promise.resolve(this.entries.slice(from - 1, to));
  }

  compact(): Promise<void> {
    return Promise.reject(new Error("unexpected compaction"));
  }

  install(): Promise<void> {
    return Promise.reject(new Error("unexpected snapshot install"));
  }
}

class TestNetwork implements PeerNetwork {
  readonly sent: Message[] = [];
  receiver: PeerReceiver | null = null;

  send(_to: number, messages: readonly Message[]): void {
    this.sent.push(...messages);
  }

  sendSnapshot(): Promise<void> {
    return Promise.reject(new Error("unexpected snapshot transfer"));
  }

  attach(_group: number, receiver: PeerReceiver): () => void {
    this.receiver = receiver;
    return () => {
      this.receiver = null;
    };
  }
}

const text = (entry: Entry): string => new TextDecoder().decode(entry.data);
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

interface Setup {
  readonly node: RaftNode<string>;
  readonly storage: TestStorage;
  readonly network: TestNetwork;
  /** Advances simulated time, running microtasks after each millisecond. */
  advance(milliseconds: number): Promise<void>;
}

async function setUp(
  voters: readonly number[],
  options: RaftNodeOptions = {},
  storage: TestStorage = new TestStorage(),
  stateMachine: StateMachine<string> = {
    apply: (commands) => commands.map((entry) => `did ${text(entry)}`),
  },
): Promise<Setup> {
  const time = createManualTime();
  const network = new TestNetwork();
  const initialConfiguration = {
    voters,
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  const dependencies = {
    storage,
    network,
    stateMachine,
    clock: time.clock,
    scheduler: time.scheduler,
    random: createRandom(1),
  };
  const node = await openRaftNode<string>({ id: 1, initialConfiguration }, dependencies, {
    tickMs: 10,
    ...options,
  });
  const advance = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed < milliseconds; passed++) {
      time.advance(1);
      for (let i = 0; i < 20; i++) await Promise.resolve();
    }
  };
  return { node, storage, network, advance };
}

describe("RaftNode", () => {
  it("returns the right result to each of several concurrent proposals", async () => {
    const { node, advance } = await setUp([1]);
    await advance(300);
    const results = Promise.all(["a", "b", "c"].map((command) => node.propose(bytes(command))));
    await advance(20);
    expect(await results).toEqual(["did a", "did b", "did c"]);
    await node.close();
  });

  it("writes all proposals of a turn in one append", async () => {
    const { node, storage, advance } = await setUp([1]);
    await advance(300);
    const before = storage.appends;
    const results = Promise.all(Array.from({ length: 100 }, (_, i) => node.propose(bytes(`${i}`))));
    await advance(20);
    expect(await results).toHaveLength(100);
    expect(storage.appends - before).toBe(1);
    await node.close();
  });

  it("rejects proposals on a follower with the leader's id", async () => {
    const { node, network, advance } = await setUp([1, 2, 3]);
    const heartbeat = {
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    } as const;
    network.receiver?.receive(2, [heartbeat]);
    await advance(5);
    const rejected = node.propose(bytes("x")).catch((error: unknown) => error);
    await advance(5);
    expect(await rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 2 },
    });
    await node.close();
  });

  it("drops messages whose sender differs from the authenticated peer", async () => {
    const { node, network, advance } = await setUp([1, 2, 3]);
    network.receiver?.receive(3, [
      { type: "Heartbeat", group: 0, from: 2, to: 1, term: 5, commitIndex: 0, readRound: 0 },
    ]);
    await advance(5);
    expect(node.status()).toMatchObject({ currentTerm: 0, leaderId: 0 });
    await node.close();
  });

  it("applies known committed entries after a restart, before there is a leader", async () => {
    const storage = new TestStorage();
    const first = await setUp([1], {}, storage);
    await first.advance(300);
    const done = first.node.propose(bytes("kept"));
    await first.advance(20);
    await done;
    await first.node.close();
    expect(storage.hardState?.commitIndex).toBe(2);

    const applied: string[] = [];
    const machine: StateMachine<string> = {
      apply: (commands) => commands.map((entry) => String(applied.push(text(entry)))),
    };
    const second = await setUp([1], {}, storage, machine);
    await second.advance(5);
    expect(applied).toEqual(["kept"]);
    expect(second.node.status().role).toBe("follower");
    await second.node.close();
  });

  it("stops permanently when storage fails (invariant: a failed fsync is fatal)", async () => {
    const { node, storage, advance } = await setUp([1]);
    await advance(300);
    storage.failure = new Error("EIO");
    const rejected = node.propose(bytes("x")).catch((error: unknown) => error);
    await advance(20);
    expect(await rejected).toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      outcome: "unknown",
      cause: storage.failure,
    });
    expect(node.stoppedBy).toBe(storage.failure);
    await expect(node.propose(bytes("y"))).rejects.toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      outcome: "failed",
    });
    await node.close();
  });

  it("stops without advancing the applied index when the state machine throws", async () => {
    const machine: StateMachine<string> = {
      apply: () => {
        throw new Error("bug");
      },
    };
    const { node, advance } = await setUp([1], {}, new TestStorage(), machine);
    await advance(300);
    const rejected = node.propose(bytes("poison")).catch((error: unknown) => error);
    await advance(20);
    expect(isRaftError(await rejected, "OCTOPII_RAFT_STOPPED")).toBe(true);
    expect(node.status()).toMatchObject({ commitIndex: 2, appliedIndex: 1 });
    await node.close();
  });

  it("settles proposals whose indexes it reuses in a later term", async () => {
    const { node, network, advance } = await setUp([1, 2, 3], {
      preVote: false,
      checkQuorum: false,
    });
    const envelope = { group: 0, from: 2, to: 1 } as const;
    const lead = async (): Promise<void> => {
      node.campaign();
      await advance(5);
      const term = node.status().currentTerm;
      network.receiver?.receive(2, [
        { ...envelope, type: "RequestVoteResponse", term, granted: true },
      ]);
      await advance(5);
      expect(node.status().role).toBe("leader");
    };
    const propose = (text: string): Promise<unknown> =>
      node.propose(bytes(text)).catch((error: { code: string; outcome: string }) => error);
    await lead();
    const first = ["a", "b", "c"].map(propose);
    await advance(5);
    // Another leader replaces the log with one entry. This node then leads again and reuses the
    // same indexes.
    const term = node.status().currentTerm + 1;
    const noop = { index: 1, term, kind: "noop", data: new Uint8Array() } as const;
    network.receiver?.receive(2, [
      {
        ...envelope,
        type: "AppendEntries",
        term,
        prevLogIndex: 0,
        prevLogTerm: 0,
        entries: [noop],
        leaderCommit: 0,
      },
    ]);
    await advance(5);
    await lead();
    const second = ["d", "e", "f"].map(propose);
    await advance(5);
    const { currentTerm, lastIndex: index } = node.status();
    network.receiver?.receive(2, [
      {
        ...envelope,
        type: "AppendEntriesResponse",
        term: currentTerm,
        rejected: false,
        index,
        hintIndex: 0,
        hintTerm: 0,
      },
    ]);
    await advance(5);
    for (const outcome of await Promise.all(first))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_LEADERSHIP_LOST", outcome: "failed" });
    for (const outcome of await Promise.all(second)) expect(outcome).not.toBeInstanceOf(Error);
    await node.close();
  });

  it("times out with an unknown outcome without a quorum, and settles calls on close", async () => {
    const { node, storage, advance } = await setUp([1]);
    await advance(300);
    storage.held = [];
    const late = node.propose(bytes("x"), { timeoutMs: 50 }).catch((error: unknown) => error);
    const pending = node.propose(bytes("y")).catch((error: unknown) => error);
    await advance(100);
    expect(await late).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "unknown" });
    const closed = node.close();
    expect(await pending).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    for (const resolve of storage.held) resolve();
    await closed;
  });

  it("rejects with the signal's reason, and detects a log that lost committed entries", async () => {
    const { node, advance } = await setUp([1]);
    const abort = new AbortController();
    const cancelled = node.readIndex({ signal: abort.signal }).catch((error: unknown) => error);
    abort.abort("enough");
    expect(await cancelled).toBe("enough");
    await advance(1);
    await node.close();

    const storage = new TestStorage();
    storage.hardState = { currentTerm: 3, votedFor: 1, commitIndex: 9 };
    await expect(setUp([1], {}, storage)).rejects.toThrow(/ends at 0, but entry 9 was committed/);
  });
});
