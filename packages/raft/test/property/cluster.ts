import type { NodeId } from "@octopii/interfaces";
import {
  type Configuration,
  type ConfigurationChange,
  emptyConfiguration,
  listMembers,
  type Message,
  type TraceEvent,
} from "../../src/index.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { jointVoteResult } from "../../src/quorum.ts";
import type { StoredSnapshot } from "./disk.ts";
import { Oracle, type OracleLike } from "./oracle.ts";
import { type ReplicaHost, SimulatedReplica } from "./replica.ts";
import { SeededRandom } from "./seeded-random.ts";
import { Violation } from "./violation.ts";

/** The parameters of a cluster, derived from a seed. */
export interface ClusterSetup {
  readonly seed: number;
  /** The number of initial members, all of them voters. */
  readonly voters: number;
  /** The total number of nodes. Those beyond the initial members wait to be added. */
  readonly nodes: number;
  readonly options: Partial<RaftCoreConfig>;
  /** Each node's ticks per tick of a perfect clock. */
  readonly clockRates: readonly number[];
  /** If false, a crash loses acknowledged writes. Default: true. */
  readonly isDiskHonest?: boolean;
  readonly hasStorageIds?: boolean;
}

/** Optional observers of a cluster. */
export interface ClusterWatchers {
  readonly createOracle?: (initialConfiguration: Configuration) => OracleLike;
  readonly onEvent?: ((id: NodeId, event: TraceEvent) => void) | undefined;
}

/** A message in flight, or a report to the leader of whether its snapshot was delivered. */
interface Packet {
  readonly message: Message;
  readonly data: StoredSnapshot | null;
  readonly report: boolean | null;
}

/** Replicas and a network that holds each message until the schedule delivers or drops it. */
export class SimulatedCluster implements ReplicaHost {
  readonly oracle: OracleLike;
  readonly replicas: readonly SimulatedReplica[];
  readonly random: SeededRandom;
  time = 0;
  packets: Packet[] = [];
  /** One side of a partition. */
  cut: ReadonlySet<NodeId> = new Set();
  /** Counts of each kind of trace event and read. */
  readonly seen = new Map<string, number>();
  #lastCommand = 0;
  readonly #onEvent: ClusterWatchers["onEvent"];

  constructor(
    { seed, voters, nodes, options, clockRates, isDiskHonest = true, hasStorageIds }: ClusterSetup,
    {
      createOracle = (initialConfiguration) => new Oracle(initialConfiguration),
      onEvent,
    }: ClusterWatchers = {},
  ) {
    this.random = new SeededRandom(seed);
    const ids = Array.from({ length: nodes }, (_, at) => at + 1);
    const initialConfiguration = { ...emptyConfiguration, voters: ids.slice(0, voters) };
    this.oracle = createOracle(initialConfiguration);
    this.#onEvent = onEvent;
    this.replicas = ids.map((id) => {
      const parts = {
        host: this,
        options,
        random: this.random.fork(`node ${id}`),
        clockRate: clockRates[id - 1] ?? 1,
        isDiskHonest,
        storageId: hasStorageIds === true ? 2 ** 52 + id : undefined,
      };
      return new SimulatedReplica(id, initialConfiguration, parts);
    });
  }

  at(id: NodeId): SimulatedReplica {
    return this.replicas[id - 1] as SimulatedReplica;
  }

  event(id: NodeId, event: TraceEvent): void {
    this.#onEvent?.(id, event);
    this.count(
      event.type === "drop"
        ? `drop ${event.reason}`
        : event.type === "snapshot"
          ? `snapshot ${event.phase}`
          : event.type,
    );
  }

  count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  isOnQuorum({ voters, votersOutgoing }: Configuration, index: number): boolean {
    const { term } = this.oracle.committed[index] ?? { term: -1 };
    return (
      jointVoteResult(voters, votersOutgoing, (id) =>
        this.at(id).disk.durable.holds(index, term),
      ) === "won"
    );
  }

  send(message: Message, data: StoredSnapshot | null): void {
    if (message.to < 1 || message.to > this.replicas.length)
      throw new Violation(`a message to the unknown node ${message.to}`);
    if (this.packets.length < 500) this.packets.push({ message, data, report: null });
  }

  /** Delivers the packet at position `at` without stepping its receiver. */
  deliver(at: number): SimulatedReplica | null {
    const [packet] = this.packets.splice(at, 1);
    if (packet === undefined) return null;
    const { message, data, report } = packet;
    const isCut = this.cut.has(message.from) !== this.cut.has(message.to);
    if (report !== null) return this.#report(message, report);
    const receiver = this.at(message.to);
    if (message.type === "InstallSnapshot") {
      const isTaken = !isCut && receiver.receiveSnapshot(message, data);
      this.packets.push({ message, data: null, report: isTaken });
      return isTaken ? receiver : null;
    }
    if (isCut || receiver.core === null) return null;
    receiver.receive(message);
    return receiver;
  }

  #report({ from, to }: Message, delivered: boolean): SimulatedReplica | null {
    const sender = this.at(from);
    if (sender.core === null) return null;
    sender.inbox.snapshotReports.push({ peer: to, delivered });
    return sender;
  }

  /** Drops a packet. For a snapshot, the sender gets a failure report. */
  lose(at: number): void {
    const packet = this.packets[at];
    if (packet === undefined || packet.report !== null) return;
    this.packets.splice(at, 1);
    if (packet.message.type === "InstallSnapshot") this.packets.push({ ...packet, report: false });
  }

  duplicate(at: number): void {
    const packet = this.packets[at];
    if (packet !== undefined && packet.report === null && packet.message.type !== "InstallSnapshot")
      this.packets.push(packet);
  }

  advance(ticks: number, isStalled: (id: NodeId) => boolean): void {
    this.time += ticks;
    for (const replica of this.replicas) if (!isStalled(replica.id)) replica.tick();
  }

  /** Creates a unique command. */
  command(): Uint8Array {
    const number = ++this.#lastCommand;
    return Uint8Array.of(number & 0xff, (number >> 8) & 0xff, number >> 16);
  }

  leaders(): SimulatedReplica[] {
    return this.replicas.filter(({ core, status }) => core !== null && status.role === "leader");
  }

  change(replica: SimulatedReplica, change: ConfigurationChange, mustKeepQuorum: boolean): void {
    replica.inbox.change = { change, mustKeepQuorum };
  }

  /** Completes all pending messages and work in order, for at most `rounds` rounds. */
  settle(rounds: number): void {
    for (let round = 0; round < rounds; round++) {
      const isQuiet = this.packets.length === 0 && !this.replicas.some(({ isBusy }) => isBusy);
      if (isQuiet) return;
      for (let left = this.packets.length; left > 0; left--) this.deliver(0)?.step();
      for (const replica of this.replicas) {
        if (replica.core === null) continue;
        while (replica.disk.pending > 0) replica.completeWrite();
        replica.work();
        replica.completeFetch();
        replica.finishSnapshot();
        replica.step();
      }
    }
  }

  /**
   * Heals the network, restarts crashed nodes and checks liveness: within `ticks`, a leader must
   * commit an entry and all members must apply it.
   * @param gone - Nodes that stay down permanently.
   */
  recover(ticks: number, gone: ReadonlySet<NodeId> = new Set()): void {
    this.cut = new Set();
    for (const replica of this.replicas) {
      if (gone.has(replica.id)) replica.crash(0);
      else if (replica.core === null) replica.start();
    }
    for (let part = 0; part < 3 * ticks; part++) {
      this.advance(1 / 3, () => false);
      this.settle(20);
      if (part % 9 === 8 && this.#isWorking(gone)) return;
    }
    throw new Violation(`liveness: no progress ${ticks} ticks after healing: ${this.describe()}`);
  }

  #isWorking(gone: ReadonlySet<NodeId>): boolean {
    const [leader, ...others] = this.leaders();
    if (leader === undefined || others.length > 0 || leader.status.transferTarget !== 0)
      return false;
    const before = this.oracle.committedIndex;
    leader.propose([this.command()]);
    leader.step();
    for (let round = 0; round < 3; round++) {
      this.settle(20);
      // A follower that learns of the last commit from a heartbeat needs one more tick.
      this.advance(1, () => false);
    }
    this.settle(20);
    const { configuration, lastIndex } = leader.status;
    const isBehind = (id: NodeId): boolean =>
      !gone.has(id) && this.at(id).status.appliedIndex < lastIndex;
    return this.oracle.committedIndex > before && !listMembers(configuration).some(isBehind);
  }

  describe(): string {
    const lines = this.replicas.map(({ id, core, status }) => {
      const {
        role,
        currentTerm,
        leaderId,
        compactedIndex,
        lastIndex,
        durableIndex,
        commitIndex,
        appliedIndex,
        configuration,
      } = status;
      const where = `log (${compactedIndex}, ${lastIndex}] durable ${durableIndex} committed ${commitIndex} applied ${appliedIndex}`;
      const followers = status.progress.map(
        (one) =>
          `${one.id}:${one.state} ${one.matchIndex}/${one.nextIndex}${one.paused ? " paused" : ""}`,
      );
      const state = `${core === null ? "down, was " : ""}${role} of term ${currentTerm}, leader ${leaderId}, ${where}`;
      return `  node ${id}: ${state}, ${JSON.stringify(configuration)} ${followers.join(", ")}`;
    });
    return `\n${lines.join("\n")}`;
  }
}
