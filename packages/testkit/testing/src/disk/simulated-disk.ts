import { TestingError } from "../errors.ts";
import type { SeededRandom } from "../random/seeded-random.ts";
import type { EventLoop } from "../world/event-loop.ts";
import type { Lifetime } from "../world/simulated-event.ts";
import {
  DiskFaults,
  type DiskOperation,
  type FaultTrigger,
  type PlannedFault,
  type SilentFaultKind,
} from "./faults.ts";
import { Namespace, splitPath } from "./namespace.ts";
import { DirectoryNode, FileNode } from "./nodes.ts";
import { type DiskConfig, type DiskOptions, type Latency, resolveDiskOptions } from "./options.ts";
import type { PatternPrefix } from "./sparse-bytes.ts";
import type { SurvivalMode } from "./survival.ts";
import { createSystemError } from "./system-error.ts";

/** Controls the effect of a power failure on a disk. */
export interface PowerLossOptions {
  /**
   * Selects which unsynced changes survive. `seed` picks randomly, with equal probability, between
   * `prefix` (like an ordered journal) and `subset` (arbitrary sectors and directory entries).
   * Default: `seed`.
   */
  readonly unsynced?: "seed" | SurvivalMode;
}

/** The contents of the durable files, by path. */
export type DiskImage = ReadonlyMap<string, Uint8Array>;

/**
 * Executes an operation and returns a function that settles the caller's promise. That function is
 * not called if the process has died.
 */
export type Execute = () => () => void;

interface InFlight {
  readonly lifetime: Lifetime;
  readonly execute: Execute;
}

/**
 * The disk of one machine. It outlives the processes that use it: a crash keeps all synced data and
 * a seed-dependent part of the unsynced data. Processes access it through their `fileSystem`; tests
 * and oracles use this interface.
 */
export interface SimulatedDisk {
  readonly faults: DiskFaults;
  /** See {@link SimulatedDisk.failSilently}. */
  readonly silentFaults: DiskFaults<SilentFaultKind>;
  /** The number of operations that failed because the disk was full or too many files were open. */
  readonly resourceErrorCount: number;
  /** The number of open file handles. */
  readonly openFiles: number;
  /** The number of files that are visible to processes. */
  readonly fileCount: number;
  /** Changes options for future operations. For example, lower `capacityBytes` to fill the disk. */
  configure(options: DiskOptions): void;
  /**
   * Makes a future operation fail. A failed fsync may drop the unsynced changes that it covered,
   * and the next fsync succeeds.
   */
  failNext(operation: DiskOperation, fault: PlannedFault): void;
  /**
   * Makes a future read return a flipped bit, or a future write go to the wrong offset of its file.
   * The operation reports success.
   */
  failSilently(kind: SilentFaultKind, fault?: FaultTrigger): void;
  /** Prevents all operations from completing for the next `durationMs`. */
  stall(durationMs: number): void;
  /**
   * Permanently flips the bits of `mask` (default: all) in one byte of a file.
   * @throws a system error if the file or the offset does not exist.
   */
  flipByte(path: string, offset: number, mask?: number): void;
  /**
   * Returns the content that `path` would have if all unsynced changes were lost now, or null if
   * the file would not exist.
   */
  readDurable(path: string): Uint8Array | null;
  /** Returns the content of `path` as processes see it, or null if there is no such file. */
  readCached(path: string): Uint8Array | null;
  /** Returns the sorted names in `directory` as processes see them. Empty if it does not exist. */
  listDirectory(directory: string): string[];
  /**
   * Returns true if the durable content of a file directly in `directory` contains `bytes`.
   * Intended for oracles.
   * @param prefix - Other bytes that must precede the match.
   */
  containsDurable(directory: string, bytes: Uint8Array, prefix?: PatternPrefix): boolean;
  /**
   * Returns the files that would survive if all unsynced changes were lost now. Intended for
   * oracles and simulated backups.
   */
  durableImage(): DiskImage;
  /**
   * Replaces the whole disk with `image`, to simulate a stale backup, a cloned disk or a wiped
   * disk.
   * @throws {TestingError} `OCTOPII_TESTING_STATE` if a process is using the disk.
   */
  restore(image: DiskImage): void;
}

/** A disk, with the methods that processes and their file systems use. */
export class DiskDevice implements SimulatedDisk {
  readonly name: string;
  readonly faults: DiskFaults = new DiskFaults();
  readonly silentFaults: DiskFaults<SilentFaultKind> = new DiskFaults();
  resourceErrorCount = 0;
  config: DiskConfig;
  namespace: Namespace = new Namespace();
  /** False while an operation of a dead process takes effect, because its fsync does not. */
  isSyncEffective = true;
  /** The random streams that select the effects of failed operations and of silent faults. */
  readonly failures: SeededRandom;
  readonly corruption: SeededRandom;
  /** The owner of each locked directory. */
  readonly locks: Map<DirectoryNode, Lifetime> = new Map();
  readonly #loop: EventLoop;
  readonly #random: SeededRandom;
  readonly #latency: SeededRandom;

  readonly #inFlight = new Set<InFlight>();
  readonly #handles = new Map<Lifetime, number>();

  #powerLosses = 0;
  #stalledUntilUs = 0;
  #usedBytesUpperBound = 0;

  constructor(name: string, loop: EventLoop, random: SeededRandom, options: DiskOptions) {
    this.name = name;
    this.#loop = loop;
    this.#random = random;
    this.#latency = random.fork("latency");
    this.failures = random.fork("failures");
    this.corruption = random.fork("silent");
    this.config = resolveDiskOptions(options);
  }

  configure(options: DiskOptions): void {
    this.config = resolveDiskOptions(options, this.config);
  }

  failNext(operation: DiskOperation, fault: PlannedFault): void {
    this.faults.plan(operation, fault);
  }

  failSilently(kind: SilentFaultKind, fault: FaultTrigger = {}): void {
    this.silentFaults.plan(kind, { ...fault, code: kind });
    this.note(kind, fault.path ?? "");
  }

  stall(durationMs: number): void {
    this.#stalledUntilUs = Math.max(
      this.#stalledUntilUs,
      this.#loop.now + Math.ceil(durationMs * 1000),
    );
    this.note("stall", durationMs);
  }

  flipByte(path: string, offset: number, mask = 0xff): void {
    const entry = this.namespace.find(path, "flip");
    if (!(entry instanceof FileNode)) throw createSystemError("EISDIR", "flip", path);
    if (offset < 0 || offset >= Math.max(entry.durable.size, entry.cached.size))
      throw createSystemError("EINVAL", "flip", path);
    entry.corrupt(offset, mask);
    this.note("flip", `${path}@${offset}`);
  }

  readDurable(path: string): Uint8Array | null {
    const entry = this.namespace.walk(splitPath(path), "durable");
    return entry instanceof FileNode ? entry.durable.toBytes() : null;
  }

  readCached(path: string): Uint8Array | null {
    const entry = this.namespace.walk(splitPath(path), "cached");
    return entry instanceof FileNode ? entry.cached.toBytes() : null;
  }

  listDirectory(directory: string): string[] {
    const entry = this.namespace.walk(splitPath(directory), "cached");
    return entry instanceof DirectoryNode ? [...entry.cached.keys()].sort() : [];
  }

  containsDurable(directory: string, bytes: Uint8Array, prefix?: PatternPrefix): boolean {
    const entry = this.namespace.walk(splitPath(directory), "durable");
    if (!(entry instanceof DirectoryNode)) return false;
    // Entries are in creation order, and the newest file is the most likely match.
    return [...entry.durable.values()]
      .reverse()
      .some((file) => file instanceof FileNode && file.durable.contains(bytes, prefix));
  }

  durableImage(): DiskImage {
    return new Map(
      [...this.namespace.files("durable")].map(([path, file]) => [path, file.durable.toBytes()]),
    );
  }

  restore(image: DiskImage): void {
    const user = [...this.#inFlight].find((operation) => operation.lifetime.alive);
    if (this.openFiles > 0 || user !== undefined) {
      throw new TestingError(
        "OCTOPII_TESTING_STATE",
        `Cannot restore the disk of ${this.name} while it is in use. Crash its process first.`,
      );
    }
    this.namespace = new Namespace();
    this.#usedBytesUpperBound = 0;
    for (const [path, bytes] of image) {
      this.#usedBytesUpperBound += bytes.length;
      this.namespace.makeDirectories(splitPath(path).slice(0, -1).join("/"));
      const { directory, name } = this.namespace.parent(path, "restore");
      const file = this.namespace.createFile(directory, name);
      file.change({ kind: "write", position: 0, bytes });
      file.sync(file.version);
    }
    this.namespace.journal.losePower("keep", this.#random);
    this.note("restore", image.size);
  }

  get openFiles(): number {
    let open = 0;
    for (const count of this.#handles.values()) open += count;
    return open;
  }

  get fileCount(): number {
    return this.namespace.files("cached").size;
  }

  /** A process opened (1) or closed (-1) a handle. */
  countHandle(lifetime: Lifetime, change: 1 | -1): void {
    this.#handles.set(lifetime, (this.#handles.get(lifetime) ?? 0) + change);
  }

  /**
   * Reserves `bytes` of space, or returns false if the disk is full. Computes the exact
   * usage only when a cheap upper bound exceeds the capacity.
   */
  reserve(bytes: number): boolean {
    if (this.#usedBytesUpperBound + bytes > this.config.capacityBytes) {
      this.#usedBytesUpperBound = this.namespace.usedBytes();
      if (this.#usedBytesUpperBound + bytes > this.config.capacityBytes) {
        this.resourceErrorCount += 1;
        return false;
      }
    }
    this.#usedBytesUpperBound += bytes;
    return true;
  }

  /** Runs `execute` after the operation's latency, as an event of `lifetime`. */
  submit(
    operation: DiskOperation,
    path: string,
    durable: boolean,
    lifetime: Lifetime,
    execute: Execute,
  ): void {
    const entry: InFlight = { lifetime, execute };
    this.#inFlight.add(entry);
    this.#complete(entry, this.#delayUs(operation, durable), `disk:${operation}`, path);
  }

  /**
   * Handles the death of a process. The page cache survives, and each in-flight operation
   * takes effect with probability 1/2.
   */
  loseProcess(lifetime: Lifetime): void {
    const random = this.#random.fork(`lost/${this.#powerLosses}`);
    this.#powerLosses += 1;
    for (const entry of this.#inFlight) {
      if (entry.lifetime !== lifetime) continue;
      this.#inFlight.delete(entry);
      this.isSyncEffective = false;
      if (random.chance(1, 2)) entry.execute();
      this.isSyncEffective = true;
    }
    for (const [directory, owner] of this.locks)
      if (owner === lifetime) this.locks.delete(directory);
    this.#handles.delete(lifetime);
  }

  /** Simulates a power failure. Call {@link loseProcess} first. */
  losePower(options: PowerLossOptions): void {
    const random = this.#random.fork(`power/${this.#powerLosses}`);
    const mode = options.unsynced ?? "seed";
    const drawn = mode === "seed" ? random.pick(["prefix", "subset"] as const) : mode;
    this.note("power", drawn);
    this.namespace.losePower(drawn, random);
    this.#stalledUntilUs = 0;
  }

  #complete(entry: InFlight, delayUs: number, kind: string, path: string): void {
    this.#loop.post(delayUs, entry.lifetime, kind, path, () => {
      if (this.#loop.now < this.#stalledUntilUs) {
        this.#complete(entry, this.#stalledUntilUs - this.#loop.now, kind, path);
        return;
      }
      this.#inFlight.delete(entry);
      entry.execute()();
    });
  }

  #delayUs(operation: DiskOperation, durable: boolean): number {
    const { minMs, meanMs } = this.#getLatency(operation, durable);
    return Math.round((minMs + this.#latency.exponential(meanMs)) * 1000);
  }

  #getLatency(operation: DiskOperation, durable: boolean): Latency {
    if (durable || operation === "sync") return this.config.syncLatency;
    if (operation === "read") return this.config.readLatency;
    return operation === "write" ? this.config.writeLatency : this.config.metadataLatency;
  }

  /** Adds a record to the trace. */
  note(kind: string, detail: number | string): void {
    this.#loop.trace.note(this.#loop.now, this.name, `disk:${kind}`, detail);
  }
}
