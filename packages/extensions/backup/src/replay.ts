import { getErrorMessage } from "@octopii/common";
import { CoreError } from "@octopii/core";
import {
  type BackupMoment,
  BackupReplica,
  type EmbeddedStateMachine,
} from "@octopii/core/embedding";
import type { File } from "@octopii/interfaces";
import {
  decodeLog,
  type HistoryObjects,
  partBytes,
  type SnapshotObject,
  type TimedEntry,
  unknownTime,
} from "./backup-objects.js";

/** Where a replay stops. Infinity means no limit. */
export type ReplayTarget = Pick<BackupMoment, "time" | "revision">;

export const describeMoment = ({ time, revision }: BackupMoment): string =>
  // oxlint-disable-next-line no-restricted-globals -- It formats a time, and reads no clock.
  `revision ${revision} at ${new Date(time).toISOString()}`;

interface ReplayDependencies {
  createStateMachine(
    name: string | null,
    snapshotBytes: number,
  ): EmbeddedStateMachine | Promise<EmbeddedStateMachine>;
  readonly stateDirectory: string;
  readonly signal?: AbortSignal | undefined;
}

/** The members' clocks may differ by this much without an alarm. */
const maxSkewMs = 5_000;

/** Applies a snapshot and the log of a continuous backup, up to a time or a revision. */
export class Replay {
  /** The last state that {@link run} reached; null if it could not load the snapshot. */
  moment: BackupMoment | null = null;
  /** Whether {@link run} stopped at an entry that may be older than its recorded time. */
  isEndUncertain = false;
  /** Whether {@link run} reached the end of an intact history before the target. */
  hasEndedEarly = false;
  /** The revision of the snapshot that {@link run} loaded. */
  startRevision = 0;
  readonly #objects: HistoryObjects;
  readonly #dependencies: ReplayDependencies;
  readonly #replica = new BackupReplica();
  #machine: EmbeddedStateMachine | undefined;

  constructor(objects: HistoryObjects, dependencies: ReplayDependencies) {
    this.#objects = objects;
    this.#dependencies = dependencies;
  }

  /** @throws if an object is missing or damaged. It may then be called with another snapshot. */
  async run(base: SnapshotObject, target: ReplayTarget): Promise<void> {
    this.moment = null;
    await this.#load(base);
    if (base.time === unknownTime) this.#expectCovered(target);
    // Whether an entry reaches the revision, and its own time, may depend on the state before it.
    const hasOwnTime = target.time < Infinity && this.#machine?.revisions !== undefined;
    const isStepwise = target.revision < Infinity || hasOwnTime;
    // Find the end first. An object that arrives during the replay would look like one after a gap.
    const lastSnapshot = (await this.#objects.listSnapshots()).at(-1);
    const lastLog = await this.#objects.findLastLog(base.index + 1);
    const endIndex = Math.max(lastSnapshot?.index ?? 0, lastLog?.index ?? 0);
    let isStopped = false;
    for await (const entries of this.#readLog(base.index + 1, () => this.#hasReached(target))) {
      const batches = isStepwise ? entries.map((entry) => [entry]) : [entries];
      for (const batch of batches) isStopped ||= await this.#apply(batch, target);
      await this.#flush();
      if (isStopped) break;
    }
    const { halt } = this.#replica;
    if (halt !== null)
      throw new Error(`the state machine cannot apply entry ${halt.index}: ${halt.reason}`);
    if (isStopped || this.#hasReached(target)) return;
    const { index } = this.#replica;
    if (index < endIndex) throw new Error(`the log is missing after entry ${index}`);
    this.hasEndedEarly = true;
  }

  /** Returns the state as a backup file, whose size is not known yet. */
  encode(): ReturnType<BackupReplica["encode"]> {
    return this.#replica.encode((this.moment as BackupMoment).time);
  }

  async close(): Promise<void> {
    await this.#machine?.persistence?.close();
  }

  /** The name of a snapshot that was copied from a node does not say which moment it has. */
  #expectCovered(target: ReplayTarget): void {
    const oldest = this.moment as BackupMoment;
    if (target.time < Infinity && this.#machine?.revisions === undefined)
      throw new Error("the log of this state machine has no times");
    if (oldest.revision <= target.revision && oldest.time <= target.time) return;
    const message = `The node's snapshot and log start later, with ${describeMoment(oldest)}. Choose a later moment, or read a backup.`;
    throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, { details: { oldest } });
  }

  /** Throws if the log after an entry is dated before it, so that a stop there may be early. */
  async #expectOrderedTimes(entry: TimedEntry): Promise<void> {
    const time = this.#getTime(entry);
    for await (const later of this.#objects.listLog(entry.index)) {
      if (later.time === unknownTime || later.time >= time - maxSkewMs) continue;
      const message = `Cannot select a moment by this time: the cluster's clock was wrong around entry ${entry.index}, which is dated after later ones. Select a revision instead.`;
      throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message);
    }
  }

  /** Prefers the state machine's own time, which is exact, to the recorded upper bound. */
  #getTime(entry: TimedEntry): number {
    const own = this.#replica.getTime(entry) ?? entry.time;
    return entry.time === unknownTime ? own : Math.min(entry.time, own);
  }

  #hasReached(target: ReplayTarget): boolean {
    const { time, revision } = this.moment as BackupMoment;
    return revision >= target.revision || time >= target.time;
  }

  async #load(base: SnapshotObject): Promise<void> {
    await this.#replica.load({
      name: this.#objects.getSnapshotName(base),
      openFile: () => this.#openParts(base),
      readEntries: async (from, to) => {
        for await (const entries of this.#readLog(from)) return entries.slice(0, to - from + 1);
        return [];
      },
      createMachine: (name) => this.#dependencies.createStateMachine(name, base.bytes),
      openMachine: async (machine) => {
        await machine.persistence?.open(this.#dependencies.stateDirectory);
        this.#machine = machine;
        await this.#flush();
      },
    });
    this.#recordMoment(base.time);
    this.startRevision = (this.moment as BackupMoment).revision;
  }

  /** Empties the write buffer of a persistent machine. No node resumes from an empty checkpoint. */
  async #flush(): Promise<void> {
    await this.#machine?.persistence?.persist(new Uint8Array(0));
  }

  /** Applies the entries up to the target, and returns whether any write was left out. */
  async #apply(entries: readonly TimedEntry[], target: ReplayTarget): Promise<boolean> {
    const selected: TimedEntry[] = [];
    let isStopped = false;
    for (const entry of entries) {
      const isLater = target.time < Infinity && this.#getTime(entry) > target.time;
      const data = isLater ? null : this.#replica.truncate(entry, target.revision);
      if (data !== null) selected.push({ ...entry, data });
      isStopped = data !== entry.data;
      this.isEndUncertain = isLater && entry.isTimeLate === true && !this.#machine?.revisions;
      if (isLater && !this.isEndUncertain) await this.#expectOrderedTimes(entry);
      if (isStopped) break;
    }
    const last = selected.at(-1);
    if (last === undefined) return isStopped;
    await this.#replica.apply(selected);
    if (this.#replica.halt === null) this.#recordMoment(last.time);
    return isStopped;
  }

  #recordMoment(recorded: number): void {
    const { index } = this.#replica;
    const revisions = this.#machine?.revisions;
    const own = revisions?.getTime() ?? recorded;
    const time = recorded === unknownTime ? own : Math.min(recorded, own);
    this.moment = { index, time, revision: revisions?.getCurrent() ?? index };
  }

  /**
   * Yields the entries from `from` on, one object at a time, until the log ends or has a gap.
   * @param isEnough - Whether an unreadable object only ends the log, instead of being an error.
   */
  async *#readLog(
    from: number,
    isEnough = (): boolean => false,
  ): AsyncGenerator<TimedEntry[], void, void> {
    let next = from;
    for await (const object of this.#objects.listLog(from)) {
      // Another leader may have written a longer object that covers the gap.
      if (object.firstIndex > next || object.index < next) continue;
      const name = this.#objects.getLogName(object);
      const entries = await this.#read(name, (bytes) => decodeLog(name, object, bytes)).catch(
        (error: unknown) => (isEnough() ? null : Promise.reject(error)),
      );
      if (entries === null) return;
      yield entries.slice(next - object.firstIndex);
      next = object.index + 1;
    }
  }

  /** Reads a snapshot's parts as one file. A read may start in the part before the last one. */
  #openParts(snapshot: SnapshotObject): Pick<File, "read"> {
    const parts = new Map<number, Uint8Array>();
    const read = async (buffer: Uint8Array, position: number): Promise<number> => {
      const end = Math.min(position + buffer.length, snapshot.bytes);
      for (let at = position; at < end; ) {
        const number = Math.floor(at / partBytes);
        const expectedBytes = Math.min(partBytes, snapshot.bytes - number * partBytes);
        const part =
          parts.get(number) ??
          (await this.#read(this.#objects.getPartName(snapshot, number), (bytes) => {
            if (bytes.length !== expectedBytes) throw new Error("it has the wrong size");
            return bytes;
          }));
        parts.set(number, part).delete(number - 2);
        const piece = part.subarray(at - number * partBytes, end - number * partBytes);
        buffer.set(piece, at - position);
        at += piece.length;
      }
      return Math.max(0, end - position);
    };
    return { read };
  }

  async #read<Value>(name: string, decode: (bytes: Uint8Array) => Value): Promise<Value> {
    const { signal } = this.#dependencies;
    signal?.throwIfAborted();
    try {
      const bytes = await this.#objects.destination.get(name, signal);
      if (bytes === null) throw new Error("it is missing");
      return decode(bytes);
    } catch (cause) {
      throw new Error(`cannot read ${name}, because ${getErrorMessage(cause)}`, { cause });
    }
  }
}
