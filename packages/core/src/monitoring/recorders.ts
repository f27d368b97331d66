import type { Clock, Counter, Histogram, Metrics } from "@octopii/interfaces";
import {
  createRaftMetrics,
  type RaftMetrics,
  type SnapshotStorage,
  type SnapshotWriter,
} from "@octopii/raft";
import type { NodeEvent } from "../types/events.ts";
import type { CommitLatency } from "../types/status.ts";

/** The instruments that one call of `Node.instrument` created. */
export interface Recorder {
  readonly raft: RaftMetrics;
  readonly commitLatency: Histogram;
  readonly fsyncDuration: Histogram;
  readonly snapshotDuration: Histogram;
  readonly snapshotBytes: Counter;
}

/** While this many batches are uncommitted, further ones are not timed. */
const maxBatches = 1024;

/**
 * Passes a node's events and timings to its recorders. Without any, it measures only the commits,
 * for the node's status.
 */
export class Recorders {
  readonly #clock: Clock;
  #all: readonly Recorder[] = [];
  readonly #batches: { readonly lastIndex: number; readonly appendedAt: number }[] = [];
  #isLeader = false;
  #commitCount = 0;
  #commitMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get commitLatency(): CommitLatency {
    return { count: this.#commitCount, totalMs: this.#commitMs };
  }

  add(metrics: Metrics): Recorder {
    const recorder = {
      raft: createRaftMetrics(metrics),
      commitLatency: metrics.histogram("octopii_raft_commit_latency_seconds"),
      fsyncDuration: metrics.histogram("octopii_wal_fsync_duration_seconds"),
      snapshotDuration: metrics.histogram("octopii_snapshot_write_duration_seconds"),
      snapshotBytes: metrics.counter("octopii_snapshot_written_bytes_total"),
    };
    this.#all = [...this.#all, recorder];
    return recorder;
  }

  remove(recorder: Recorder): void {
    this.#all = this.#all.filter((other) => other !== recorder);
  }

  observe(event: NodeEvent): void {
    if (event.type === "halted" || event.type === "alarm") return;
    for (const { raft } of this.#all) raft.observe(event);
    this.#timeCommits(event);
  }

  /** Times each batch of entries on the leader, from its append to its commit. */
  #timeCommits(event: NodeEvent): void {
    const batches = this.#batches;
    if (event.type === "role") {
      this.#isLeader = event.role === "leader";
      batches.length = 0;
    } else if (event.type === "append" && this.#isLeader && batches.length < maxBatches) {
      const lastIndex = event.entries.at(-1)?.index;
      if (lastIndex !== undefined) batches.push({ lastIndex, appendedAt: this.#clock.now() });
    } else if (event.type === "commit") {
      for (let batch = batches[0]; batch && batch.lastIndex <= event.index; batch = batches[0]) {
        const latencyMs = this.#clock.now() - batch.appendedAt;
        batches.shift();
        this.#commitCount++;
        this.#commitMs += latencyMs;
        for (const { commitLatency } of this.#all) commitLatency.record(latencyMs / 1000);
      }
    }
  }

  recordFsync(durationMs: number): void {
    for (const { fsyncDuration } of this.#all) fsyncDuration.record(durationMs / 1000);
  }

  /** Wraps `storage` to measure each snapshot that is taken or received. */
  measureSnapshots(storage: SnapshotStorage): SnapshotStorage {
    return {
      create: (group, metadata) => {
        const creating = storage.create(group, metadata);
        return this.#all.length === 0 ? creating : creating.then((writer) => this.#measure(writer));
      },
      list: (group) => storage.list(group),
      read: (group, index) => storage.read(group, index),
      removeBelow: (group, index) => storage.removeBelow(group, index),
    };
  }

  #measure(writer: SnapshotWriter): SnapshotWriter {
    const startedAt = this.#clock.now();
    return {
      write: (chunk) => {
        for (const { snapshotBytes } of this.#all) snapshotBytes.add(chunk.length);
        return writer.write(chunk);
      },
      commit: async () => {
        await writer.commit();
        const seconds = (this.#clock.now() - startedAt) / 1000;
        for (const { snapshotDuration } of this.#all) snapshotDuration.record(seconds);
      },
      abort: () => writer.abort(),
    };
  }
}
