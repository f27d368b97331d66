import { isIterable } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import {
  decodeConfiguration,
  type Entry,
  listMembers,
  type SnapshotMetadata,
  type SnapshotSource,
} from "@octopii/raft";
import { decodeConfigurationChange } from "@octopii/raft/internal";
import { AddressBook, encodeSnapshotFile } from "@octopii/raft-server/internal";
import { decodeEnvelope, encodePlain } from "../../protocol/envelope.ts";
import { type BackedUpEntry, type FileRecord, toBackedUpEntry } from "../../protocol/file-entry.ts";
import { splitBytes } from "../../protocol/file-methods.ts";
import { adaptForRaft } from "../../replication/raft-adapter.ts";
import { ReplicatedStateMachine } from "../../replication/replicated-state-machine.ts";
import type { BackupInfo } from "../../types/backup.ts";
import { configurationError } from "../../types/errors.ts";
import {
  type EmbeddedStateMachine,
  type Halt,
  listBatchProblems,
  stateMachineMismatchError,
} from "../../types/state-machine.ts";
import { encodeManifest, type Manifest, streamBackup } from "./backup-format.ts";

/** The size limit of a chunk in a snapshot file. */
const maxChunkBytes = 256 * 1024;
const ignore = (): void => undefined;

/** A backup file, and the log that follows it. */
export interface ReplicaSource {
  /** Names the file in an error. */
  readonly name: string;
  openFile(): Pick<File, "read">;
  /** Reads at least one entry of `[from, to]`. An operator's skip applies earlier entries again. */
  readEntries(from: number, to: number): Promise<readonly Entry[]>;
  /** Called once, with the name in the file, which is null if the state machine had none. */
  createMachine(
    name: string | null,
    isTyped: boolean,
  ): EmbeddedStateMachine | Promise<EmbeddedStateMachine>;
  /** Called before the first use of that state machine, if it has the right name. */
  openMachine(machine: EmbeddedStateMachine): Promise<void>;
}

/** Applies entries to the state of a backup file as a node would, with sessions and skips. */
export class BackupReplica {
  /** What the state machine threw at the entry of {@link halt}. */
  haltError: unknown;
  #machine!: EmbeddedStateMachine;
  #replica!: ReplicatedStateMachine;
  #manifest!: Manifest;
  #metadata!: SnapshotMetadata;
  #addressBook!: AddressBook;
  #members = new Set<number>();

  /** The last index that has been applied. */
  get index(): number {
    return this.#metadata.index;
  }

  /** The entry that the state machine could not apply, if any. Later entries are ignored. */
  get halt(): Halt | null {
    return this.#replica.halt;
  }

  /** Returns the published files, in the order in which a backup file has them. */
  listFiles(): FileRecord[] {
    return this.#replica.files.listPublished();
  }

  /** Returns null unless an entry changes the replicated files. */
  decodeFileEntry({ index, kind, data }: Entry): BackedUpEntry | null {
    const envelope = kind === "command" ? decodeEnvelope(data) : null;
    return envelope?.kind === "file" ? toBackedUpEntry(index, envelope.entry) : null;
  }

  /** Whether an entry is a store's write. */
  isOwnCommand({ kind, data }: Entry): boolean {
    return kind === "command" && decodeEnvelope(data).kind === "plain";
  }

  /**
   * Replaces the state with that of a file. Call it before any other method.
   * @throws if the file is damaged, or `STATE_MACHINE_MISMATCH`.
   */
  async load(source: ReplicaSource): Promise<void> {
    const open = () => streamBackup(source.openFile(), source.name);
    const { manifest, metadata, chunks } = await open();
    const name = manifest.stateMachine;
    if (this.#machine === undefined) {
      const machine = await source.createMachine(name, manifest.isTyped === true);
      if ((machine.name ?? null) !== name || machine.restore === undefined) {
        const remedy = "Use the state machine that wrote it, with snapshot() and restore()";
        throw stateMachineMismatchError(
          "The backup is of",
          name ?? undefined,
          machine.name,
          remedy,
        );
      }
      const problems = listBatchProblems(machine.batch);
      if (problems.length > 0) throw configurationError(problems);
      await source.openMachine(machine);
      this.#machine = machine;
    }
    const history = {
      snapshotIndex: metadata.index,
      appliedIndex: metadata.index,
      async *snapshot() {
        yield* (await open()).chunks;
      },
      read: (from: number, to: number) => source.readEntries(from, to),
    };
    const observer = {
      addressesChanged: ignore,
      halted: (_halt: Halt, error: unknown) => {
        this.haltError = error;
      },
      resumed: ignore,
      damaged: ignore,
      repaired: ignore,
    };
    this.#addressBook = new AddressBook([]);
    this.#replica = new ReplicatedStateMachine(this.#machine, this.#addressBook, history, observer);
    // Index 0 stands for the state before the first entry.
    await (metadata.index === 0
      ? this.#replica.rebuilder.initialize()
      : adaptForRaft(this.#replica).restore?.(chunks));
    this.#manifest = manifest;
    this.#metadata = metadata;
    this.#members = new Set(listMembers(metadata.configuration));
  }

  /** Applies the entries that follow {@link index}. Throws if the state proves to be damaged. */
  async apply(entries: readonly Entry[]): Promise<void> {
    const raft = adaptForRaft(this.#replica);
    // A command is applied under the version that the entries before it have recorded.
    for (const entry of entries) this.#addressBook.version.apply(entry);
    await raft.apply(entries.filter(({ kind }) => kind === "command"));
    const { description } = this.#replica.damage;
    if (description !== null) throw new Error(`the state is damaged, because ${description}`);
    const changes = entries.filter(({ kind }) => kind !== "command" && kind !== "noop");
    raft.membershipApplied?.(changes);
    for (const change of changes) this.#changeMembers(change);
    const { index, term } = entries.at(-1) ?? this.#metadata;
    this.#metadata = { ...this.#metadata, index, term };
  }

  /** Returns the state machine's own time of the next entry; undefined if it keeps none. */
  getTime({ kind, data }: Entry): number | undefined {
    const revisions = this.#machine.revisions;
    const envelope = revisions !== undefined && kind === "command" ? decodeEnvelope(data) : null;
    return revisions?.getTime(envelope?.kind === "plain" ? envelope.command : undefined);
  }

  /**
   * Returns the part of an entry's data up to `revision`: the same array, a shorter one or null.
   */
  truncate({ index, kind, data }: Entry, revision: number): Uint8Array | null {
    const revisions = this.#machine.revisions;
    if (revisions === undefined) return index <= revision ? data : null;
    const envelope = kind === "command" && revision < Infinity ? decodeEnvelope(data) : null;
    if (envelope?.kind !== "plain") return data;
    const command = revisions.truncate(envelope.command, revision);
    return command === envelope.command ? data : command && encodePlain(command);
  }

  /**
   * Returns the state as a backup file, whose size is not known yet.
   * @param hasFiles - Whether the caller appends the bytes of the files.
   */
  async encode(
    createdAt: number,
    hasFiles: boolean,
  ): Promise<{
    info: Omit<BackupInfo, "bytes"> & { members: number[] };
    chunks: AsyncIterable<Uint8Array>;
  }> {
    const manifest = { ...this.#manifest, createdAt };
    const source = (await adaptForRaft(this.#replica).snapshot?.()) as SnapshotSource;
    return {
      info: { ...manifest, index: this.index, members: [...this.#members] },
      chunks: encodeSnapshotFile(
        this.#metadata,
        encodeManifest(manifest, hasFiles),
        splitChunks(source),
      ),
    };
  }

  #changeMembers({ kind, data }: Entry): void {
    const configuration = kind === "bootstrap" ? decodeConfiguration(data) : null;
    if (configuration?.accepted) this.#members = new Set(listMembers(configuration.value));
    const change = kind === "configuration" ? decodeConfigurationChange(data) : null;
    for (const { type, nodeId } of change?.accepted ? change.value.changes : [])
      if (type === "removeNode") this.#members.delete(nodeId);
      else if (type !== "updateNode") this.#members.add(nodeId);
  }
}

/**
 * Yields a state machine's snapshot in non-empty chunks that fit a snapshot file, and releases it.
 */
async function* splitChunks(source: SnapshotSource): AsyncGenerator<Uint8Array, void, void> {
  try {
    for await (const chunk of isIterable(source) ? source : source.chunks)
      yield* splitBytes(chunk, maxChunkBytes);
  } finally {
    if (!isIterable(source)) await source.release?.();
  }
}
