import type { MemberChange } from "../../src/configuration/index.ts";
import type { RaftInput } from "../../src/core/index.ts";
import type { ChangeResult } from "../../src/core/input-output.ts";
import type { Configuration, ConfigurationChange, HardState, Message } from "../../src/index.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { group, TestReplica } from "./replica.ts";

export { bytes, group, TestReplica, texts } from "./replica.ts";

/** A group of test replicas on a synchronous network that delivers every message by default. */
export class TestCluster {
  readonly replicas: Map<number, TestReplica> = new Map();
  /** Returns whether to deliver a message. A dropped snapshot is reported as failed. */
  filter: (message: Message) => boolean = () => true;
  /** Stopped nodes. They receive no messages and no ticks. */
  readonly down: Set<number> = new Set();
  readonly #options: Partial<RaftCoreConfig>;

  /** @param members - the number of initial voters, or the initial configuration. */
  constructor(members: number | Configuration, options: Partial<RaftCoreConfig> = {}) {
    this.#options = options;
    const configuration =
      typeof members === "number"
        ? group(Array.from({ length: members }, (_, i) => i + 1))
        : members;
    for (const id of new Set([
      ...configuration.voters,
      ...configuration.votersOutgoing,
      ...configuration.learners,
    ]))
      this.replicas.set(id, new TestReplica(id, { configuration, options }));
  }

  at(id: number): TestReplica {
    const replica = this.replicas.get(id);
    if (replica === undefined) throw new Error(`no replica ${id}`);
    return replica;
  }

  /** Starts a joining node with an empty configuration. */
  join(id: number, hardState: Partial<HardState> = {}): TestReplica {
    const replica = new TestReplica(id, {
      configuration: group([]),
      options: this.#options,
      hardState,
    });
    this.replicas.set(id, replica);
    return replica;
  }

  /** The leader of the latest term. */
  get leader(): TestReplica {
    const leaders = [...this.replicas.values()].filter(
      ({ id, status }) => status.role === "leader" && !this.down.has(id),
    );
    const [leader] = leaders.sort((a, b) => b.status.currentTerm - a.status.currentTerm);
    if (leader === undefined) throw new Error("the cluster has no leader");
    return leader;
  }

  partition(...ids: number[]): void {
    this.filter = ({ from, to }) => ids.includes(from) === ids.includes(to);
  }

  heal(): void {
    this.filter = () => true;
  }

  /** Simulates a crash. The node stays down until {@link restart}. */
  stop(id: number): void {
    this.down.add(id);
  }

  /** Restarts a node from its disk, whether or not it was stopped. */
  restart(id: number): void {
    this.down.delete(id);
    this.at(id).restart();
  }

  /** Steps one replica, then completes writes and delivers messages until the cluster is idle. */
  run(id: number, input: RaftInput): void {
    this.drain(this.at(id).step(input));
  }

  /** Proposes a membership change on a replica and runs the cluster until it is idle. */
  change(id: number, change: ConfigurationChange, mustKeepQuorum = false): ChangeResult {
    this.run(id, { change: { change, mustKeepQuorum } });
    const first = this.at(id).changed;
    if (first?.accepted === false && first.probe !== undefined)
      this.run(id, { change: { change, mustKeepQuorum, probe: first.probe } });
    const { changed } = this.at(id);
    if (changed === null) throw new Error(`replica ${id} returned no result for the change`);
    return changed;
  }

  drain(messages: readonly Message[]): void {
    let pending = [...messages];
    for (let round = 0; ; round++) {
      if (round > 1000) throw new Error("the cluster is not idle after 1000 rounds");
      const alive = [...this.replicas.values()].filter(({ id }) => !this.down.has(id));
      for (const replica of alive) pending.push(...replica.sync());
      if (pending.length === 0 && alive.every(({ writes }) => writes.length === 0)) return;
      const batch = pending;
      pending = batch.flatMap((message) => this.#deliver(message));
    }
  }

  #deliver(message: Message): Message[] {
    const to = this.replicas.get(message.to);
    const arrives = to !== undefined && !this.down.has(message.to) && this.filter(message);
    if (message.type === "InstallSnapshot") return this.#deliverSnapshot(message, arrives);
    return arrives ? to.receive(message) : [];
  }

  /**
   * Stores the snapshot data before delivering the message, and reports the result to the sender.
   */
  #deliverSnapshot(message: Message & { type: "InstallSnapshot" }, arrives: boolean): Message[] {
    const from = this.at(message.from);
    const report = from.step({ snapshotReports: [{ peer: message.to, delivered: arrives }] });
    if (!arrives) return report;
    const to = this.at(message.to);
    const stored = from.disk.snapshotAt(message.snapshot.index);
    if (stored === undefined)
      throw new Error(`replica ${message.from} sent a snapshot that it does not have`);
    if (to.disk.snapshotAt(message.snapshot.index) === undefined) to.disk.snapshots.push(stored);
    return [...report, ...to.receive(message)];
  }

  /** Advances the time on all nodes together. */
  tick(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const replica of this.replicas.values()) replica.now++;
      for (const id of this.replicas.keys()) if (!this.down.has(id)) this.run(id, { ticks: 1 });
    }
  }

  elect(id: number): TestReplica {
    this.run(id, { campaign: true });
    return this.at(id);
  }
}

/** Parses a change such as `"v4 r3"`. `implicit` and `explicit` force a joint configuration. */
export const change = (
  steps: string,
  transition: ConfigurationChange["transition"] = "auto",
): ConfigurationChange => ({
  transition,
  changes: steps.split(" ").map(parseMemberChange),
});

const types: Readonly<Record<string, MemberChange["type"]>> = {
  v: "addVoter",
  l: "addLearner",
  r: "removeNode",
  u: "updateNode",
};

/** `v4` adds voter 4, `l4` a learner; `r4` removes it, `u4` updates it. */
function parseMemberChange(step: string): MemberChange {
  const type = types[step[0] ?? ""];
  if (type === undefined) throw new Error(`invalid member change: ${step}`);
  return { type, nodeId: Number(step.slice(1)) };
}
