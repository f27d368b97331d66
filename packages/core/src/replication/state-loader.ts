import type { Entry, GroupId, Index, ResumePoint, SnapshotStorage, StoredLog } from "@octopii/raft";
import { CoreError } from "../types/errors.js";
import type { Checkpointer, StoredCheckpoint } from "./checkpointer.js";
import { LoggedSkips } from "./logged-skips.js";
import type { ReplicatedStateMachine } from "./replicated-state-machine.js";

interface LoaderHost {
  readonly snapshots: SnapshotStorage;
  recordLog(lastIndex: number): Promise<void>;
}

/** Reads the log at startup, and decides whether the state is resumed or rebuilt. */
export class StateLoader {
  /** Set by {@link load} if the node continues from a persisted state. */
  resumePoint: ResumePoint | null = null;
  readonly #host: LoaderHost;
  readonly #group: GroupId;
  readonly #skips = new LoggedSkips();
  readonly #membershipEntries: Entry[] = [];

  constructor(host: LoaderHost, group: GroupId) {
    this.#host = host;
    this.#group = group;
  }

  /** Receives each entry of the log, in order. */
  read(entry: Entry): void {
    this.#skips.read(entry);
    if (entry.kind === "configuration" || entry.kind === "bootstrap")
      this.#membershipEntries.push({ ...entry, data: new Uint8Array(entry.data) });
  }

  /** Call it after the whole log has been read. */
  async load(
    log: StoredLog,
    replicated: ReplicatedStateMachine,
    checkpointer: Checkpointer | null,
  ): Promise<void> {
    const { snapshots } = this.#host;
    const listed = await snapshots.list(this.#group);
    const snapshot = listed.findLast(({ index }) => index <= log.lastIndex);
    const stored = checkpointer?.takeStored() ?? null;
    const checkpoint = stored !== null && matchesLog(stored, log, snapshot?.index) ? stored : null;
    // Corruption must be found before the state machine has received a part of the snapshot.
    if (checkpoint === null && snapshot !== undefined)
      for await (const _ of snapshots.read(this.#group, snapshot.index));
    for (const index of this.#skips.committedBy(log.hardState?.commitIndex ?? 0))
      replicated.expectSkipped(index);
    await this.#host.recordLog(log.lastIndex);
    if (checkpointer === null) return;
    if (checkpoint === null) return replicated.initialize();
    await replicated.resume(checkpoint.state);
    checkpointer.resumeAt(checkpoint);
    this.resumePoint = { index: checkpoint.index, membershipEntries: this.#membershipEntries };
  }
}

/**
 * Whether the log continues from a checkpoint.
 * @throws {CoreError} `LOG_MISSING` if the checkpoint is ahead of the log. Only durable entries are
 *   applied, so the log has lost data.
 */
function matchesLog(
  { index, term }: StoredCheckpoint,
  { compactedIndex, lastIndex, terms }: StoredLog,
  snapshotIndex: Index = 0,
): boolean {
  if (index > lastIndex) {
    const message = `The log ends at entry ${lastIndex}, but the state machine has persisted entry ${index}. Restore the log, or start the node so that the leader repairs it.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message);
  }
  return (
    index >= Math.max(snapshotIndex, compactedIndex) &&
    terms.findLast(({ firstIndex }) => firstIndex <= index)?.term === term
  );
}
