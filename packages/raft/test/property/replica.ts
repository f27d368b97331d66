import type { NodeId } from "@octopii/interfaces";
import { RaftCore, type RaftOutput } from "../../src/core/index.ts";
import type { FetchRequest, ReadRequest } from "../../src/core/input-output.ts";
import {
  type Configuration,
  emptyConfiguration,
  type Message,
  type RaftStatus,
  type TraceEvent,
} from "../../src/index.ts";
import { Inbox } from "../../src/node/inbox.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { enableProgressChecks } from "../core/check-progress.ts";
import { Disk, type StoredSnapshot } from "./disk.ts";
import { SimulatedMachine } from "./machine.ts";
import type { OracleLike } from "./oracle.ts";
import type { SeededRandom } from "./seeded-random.ts";
import { checkInvariant, Violation } from "./violation.ts";

enableProgressChecks();

/** The cluster services that a replica uses. */
export interface ReplicaHost {
  readonly oracle: OracleLike;
  /** Global time in ticks of a perfect clock. */
  readonly time: number;
  /** @param data - The data of an `InstallSnapshot`, or null if the snapshot no longer exists. */
  send(message: Message, data: StoredSnapshot | null): void;
  isOnQuorum(configuration: Configuration, index: number): boolean;
  event(id: NodeId, event: TraceEvent): void;
  /** Increments a named counter. */
  count(what: string): void;
}

interface PendingRead {
  /** The highest index committed on any node when the read was requested. */
  readonly floor: number;
  readonly lease: boolean;
}

/**
 * A member that can crash: a core with a simulated driver, whose operations the schedule runs one
 * at a time.
 */
export class SimulatedReplica {
  readonly id: NodeId;
  readonly disk: Disk;
  core: RaftCore | null = null;
  inbox: Inbox = new Inbox(1000);
  status: RaftStatus;
  readonly #host: ReplicaHost;
  readonly #initialConfiguration: Configuration;
  readonly #options: Partial<RaftCoreConfig>;
  readonly #random: SeededRandom;
  /** Local ticks per tick of a perfect clock. */
  readonly #clockRate: number;
  readonly #storageId: number | undefined;
  #nextTickAt = 0;
  #machine: SimulatedMachine;
  #fetches: FetchRequest[] = [];
  #proposals: Uint8Array[] = [];
  #reads: ReadRequest[] = [];
  readonly #pendingReads = new Map<number, PendingRead>();
  #nextReadId = 1;

  constructor(
    id: NodeId,
    initialConfiguration: Configuration,
    parts: {
      host: ReplicaHost;
      options: Partial<RaftCoreConfig>;
      random: SeededRandom;
      clockRate: number;
      isDiskHonest: boolean;
      storageId?: number | undefined;
    },
  ) {
    this.id = id;
    this.#initialConfiguration =
      initialConfiguration.voters.includes(id) || initialConfiguration.learners.includes(id)
        ? initialConfiguration
        : emptyConfiguration;
    this.#host = parts.host;
    this.#storageId = parts.storageId;
    this.#options = parts.options;
    this.#random = parts.random;
    this.#clockRate = parts.clockRate;
    this.disk = new Disk(parts.isDiskHonest);
    this.#machine = new SimulatedMachine(id, this.disk, parts.host.oracle, null);
    this.status = this.start();
  }

  /** The local clock, in ticks. */
  get now(): number {
    return this.#host.time * this.#clockRate + this.id * 7.3;
  }

  get isBusy(): boolean {
    return (
      this.core !== null &&
      (this.disk.pending > 0 || this.#fetches.length > 0 || this.#machine.isBusy)
    );
  }

  start(): RaftStatus {
    const { disk } = this;
    const stored = disk.usableSnapshot();
    const { hardState, durable } = disk;
    checkInvariant(durable.compactedIndex === 0 || stored !== null, () => {
      return `node ${this.id} restarts with a log compacted to ${durable.compactedIndex} and no matching snapshot`;
    });
    checkInvariant(
      hardState.commitIndex <= durable.lastIndex,
      () => `node ${this.id} lost entries up to its commit index ${hardState.commitIndex}`,
    );
    const appliedIndex = stored?.metadata.index ?? 0;
    this.inbox = new Inbox(1000);
    this.#machine = new SimulatedMachine(this.id, disk, this.#host.oracle, stored);
    this.#fetches = [];
    this.#proposals = [];
    this.#reads = [];
    this.#pendingReads.clear();
    const log = {
      compactedIndex: durable.compactedIndex,
      lastIndex: durable.lastIndex,
      terms: durable.terms(),
      commitIndex: Math.max(hardState.commitIndex, appliedIndex),
      appliedIndex,
    };
    const configuration = stored?.metadata.configuration ?? this.#initialConfiguration;
    const snapshot = stored?.metadata ?? null;
    const begin = {
      id: this.id,
      storageId: this.#storageId,
      group: 0,
      hardState,
      configuration,
      snapshot,
      log,
    };
    this.core = new RaftCore(
      begin,
      this.#options,
      this.#random.fork(`start ${this.#nextReadId}`),
      (event) => this.#traced(event),
    );
    this.#nextTickAt = this.now + 1;
    this.status = this.core.status();
    return this.status;
  }

  /** @param survivors - The number of pending writes that still reach the disk. */
  crash(survivors: number): void {
    this.core = null;
    this.disk.crash(Math.min(survivors, this.disk.pending));
  }

  #traced(event: TraceEvent): void {
    if (event.type === "configuration")
      this.#host.oracle.configured(this.id, event.index, event.configuration);
    if (event.type === "truncate")
      checkInvariant(
        this.core === null || this.core.leaderId !== this.id,
        () => `leader ${this.id} truncates its own log`,
      );
    this.#host.event(this.id, event);
  }

  /** Steps the core with all pending input. */
  step(): void {
    const { core, inbox } = this;
    if (core === null) return;
    const { compactTo } = inbox;
    const input = inbox.take(this.now, this.#proposals, this.#reads, []);
    this.#proposals = [];
    this.#reads = [];
    const before = this.status;
    const output = this.#stepCore(core, input);
    const probe = output.changed?.accepted === false ? output.changed.probe : undefined;
    if (probe !== undefined && input.change !== undefined)
      inbox.change = { ...input.change, probe };
    this.#write(output);
    this.status = core.status();
    this.#checkStep(before, this.status);
    for (const message of output.messages) this.#send(message);
    for (const { id, index } of output.reads) this.#readable(id, index);
    this.#fetches.push(...output.fetch);
    if (output.apply !== null) this.#machine.enqueue(output.apply);
    if (compactTo !== undefined) this.#compact(compactTo);
  }

  #stepCore(core: RaftCore, input: Parameters<RaftCore["step"]>[0]): RaftOutput {
    try {
      return core.step(input);
    } catch (error) {
      throw error instanceof Violation
        ? error
        : new Violation(`node ${this.id} threw: ${String(error)}`);
    }
  }

  #write({ write }: RaftOutput): void {
    if (write === null) return;
    const { disk } = this;
    const first = write.entries[0];
    if (first !== undefined) {
      const { commitIndex } = this.status;
      checkInvariant(
        first.index > commitIndex,
        () => `node ${this.id} replaces the committed entry ${first.index}`,
      );
    }
    const durable = disk.push(write);
    this.#host.oracle.written(this.id, disk.view, write.entries);
    if (durable !== null) this.inbox.durableSequence = durable;
  }

  #checkStep(before: RaftStatus, after: RaftStatus): void {
    const { oracle } = this.#host;
    checkInvariant(
      after.currentTerm >= before.currentTerm,
      () => `node ${this.id} went back to term ${after.currentTerm}`,
    );
    checkInvariant(
      after.commitIndex >= before.commitIndex,
      () => `node ${this.id} lowered its commit index to ${after.commitIndex}`,
    );
    const isNewLeader =
      after.role === "leader" &&
      (before.role !== "leader" || before.currentTerm !== after.currentTerm);
    if (isNewLeader) oracle.elected(this.id, after, this.disk, this.disk.view);
    if (after.commitIndex === before.commitIndex) return;
    const leaderTerm =
      before.role === "leader"
        ? before.currentTerm
        : after.role === "leader"
          ? after.currentTerm
          : 0;
    const move = { before: before.commitIndex, now: after.commitIndex, leaderTerm };
    oracle.commits(this.id, move, this.disk.view, (index) => {
      return [before, after].some(({ configuration }) =>
        this.#host.isOnQuorum(configuration, index),
      );
    });
  }

  #send(message: Message): void {
    this.#host.oracle.sent(message, this.disk, this.status.role === "candidate");
    const data =
      message.type === "InstallSnapshot"
        ? (this.disk.snapshots.get(message.snapshot.index) ?? null)
        : null;
    this.#host.send(message, data);
  }

  #readable(id: number, index: number | null): void {
    const read = this.#pendingReads.get(id);
    this.#pendingReads.delete(id);
    if (read === undefined) return;
    this.#host.count(
      index === null ? "read rejected" : read.lease ? "read by lease" : "read by quorum",
    );
    if (index === null) return;
    checkInvariant(index >= read.floor, () => {
      return `stale read: node ${this.id} may read at ${index}, but ${read.floor} was committed before the ${read.lease ? "lease " : ""}read started`;
    });
  }

  /** Compacts the log and removes old snapshots, as the driver does. */
  #compact(index: number): void {
    const { compactedIndex, snapshotIndex, appliedIndex } = this.status;
    if (appliedIndex < compactedIndex) return;
    if (compactedIndex >= index) this.disk.compact(compactedIndex, this.#random.chance(0.5));
    this.disk.removeSnapshotsBelow(snapshotIndex);
  }

  receive(message: Message): void {
    this.inbox.add(message);
  }

  /** Ticks the core if a tick is due on the local clock. */
  tick(): void {
    if (this.core === null || this.now < this.#nextTickAt) return;
    this.inbox.ticks++;
    this.#nextTickAt = this.now + 1;
    this.step();
  }

  propose(commands: readonly Uint8Array[]): void {
    this.#proposals.push(...commands);
  }

  read(lease: boolean): void {
    const id = this.#nextReadId++;
    this.#pendingReads.set(id, { floor: this.#host.oracle.committedIndex, lease });
    this.#reads.push({ id, lease });
  }

  /** Completes the oldest pending write. */
  completeWrite(): void {
    const done = this.core === null ? null : this.disk.complete();
    if (done === null) return;
    if (done.installed !== null) this.#machine.installed(done.installed);
    this.inbox.durableSequence = done.sequence;
  }

  /** Runs the state machine's oldest task. */
  work(): void {
    if (this.core !== null) this.#machine.work(this.inbox);
  }

  /** Completes the oldest request to read entries for a follower. */
  completeFetch(): void {
    const request = this.#fetches.shift();
    if (request === undefined) return;
    const { peer, from, to, maxBytes } = request;
    let bytes = 0;
    const entries = this.disk.view.slice(from, to).filter(({ index, data }) => {
      bytes += data.length;
      return index === from || bytes <= maxBytes;
    });
    this.inbox.fetched.push({ peer, from, entries });
  }

  /** @param tail - The number of trailing entries to keep in the log. */
  takeSnapshot(tail: number): void {
    if (this.core !== null) this.#machine.take(this.core.describeSnapshot(), tail);
  }

  finishSnapshot(): void {
    if (this.core !== null) this.#machine.finishSnapshot(this.inbox, this.status.durableIndex);
  }

  /** @returns Whether the snapshot was accepted, which is reported to its sender. */
  receiveSnapshot(
    message: Message & { type: "InstallSnapshot" },
    data: StoredSnapshot | null,
  ): boolean {
    if (this.core === null || data === null || message.term < this.status.currentTerm) return false;
    if (message.snapshot.index > this.status.commitIndex)
      this.disk.snapshots.set(message.snapshot.index, data);
    this.inbox.add(message);
    return true;
  }
}
