import { getErrorCode } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Entry, Index } from "@octopii/raft";
import { decodeEnvelope } from "../../protocol/envelope.ts";
import { type FileContent, getStageIndex, maxLoggedBytes } from "../../protocol/file-entry.ts";
import type { FilesHost } from "../files-host.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { Packer, Urgency } from "./packer.ts";

/** The entries that a snapshot reads from the log, and saves, at once. */
const filesPerBatch = 256;
/** About the size of a file's record in a snapshot. With tiny files, those exceed the reserve. */
const recordBytes = 200;

type LoggedFile = FileContent & { readonly bytes: Uint8Array };

type Local = Pick<LocalCopies, "copies" | "load" | "hasCopy" | "holdsAll" | "onDamage">;

/**
 * The small files whose content is in this node's log. A put is acknowledged when its entry
 * commits, so the entry is one of the majority's copies until the node has saved the file.
 *
 * A snapshot has no content, and lets Raft drop the entries up to its index. {@link secure}
 * therefore runs before any snapshot is committed. That includes one from the leader, which also
 * replaces entries that this node has acknowledged but never applied.
 */
export class LoggedFiles {
  /** The files that were saved before their entries were applied. Those may not have committed. */
  readonly unconfirmed: Set<string> = new Set();
  readonly #host: FilesHost;
  readonly #local: Local;
  readonly #packer: Pick<Packer, "add" | "peek">;

  constructor(host: FilesHost, local: Local, packer: Pick<Packer, "add" | "peek">) {
    this.#host = host;
    this.#local = local;
    this.#packer = packer;
    const catalog = host.group.stateMachine.files;
    local.copies.space.getOwedBytes = () => catalog.unsaved.bytes + catalog.count * recordBytes;
    host.group.snapshotGate.attach((index) => this.secure(index));
  }

  /** Returns the content of a file if the log still has it. The caller must not keep it. */
  async read({ id, size }: FileContent): Promise<Uint8Array | undefined> {
    const queued = this.#packer.peek(id);
    if (queued !== undefined || size > maxLoggedBytes) return queued;
    const index = getStageIndex(id);
    const { compactedIndex, lastIndex } = this.#host.group.raft.status();
    if (index <= compactedIndex || index > lastIndex) return undefined;
    const [entry] = await this.#readEntries(index, index);
    const file = entry && decodeLoggedFile(entry);
    return file?.id === id ? file.bytes : undefined;
  }

  /**
   * Resolves once the log up to `index` has no file that depends on it.
   *
   * Only a snapshot frees the log's space, so it must not wait for free space itself. If the copies
   * do not fit, it continues without them if a majority of the voters has its own. Otherwise they
   * use the space that files leave free, of which they need no more than the log returns.
   */
  async secure(index: Index): Promise<void> {
    try {
      await this.#saveAll(index, "now");
    } catch {
      if (!(await this.#isOnOtherVoters(index))) await this.#saveAll(index, "forced");
    }
    const { unsaved } = this.#host.group.stateMachine.files;
    for (const { id } of unsaved.values()) if (getStageIndex(id) <= index) unsaved.delete(id);
  }

  async #saveAll(index: Index, urgency: Urgency): Promise<void> {
    const local = this.#local;
    const { raft, stateMachine } = this.#host.group;
    const { appliedIndex, compactedIndex, durableIndex } = raft.status();
    const applied = [...stateMachine.files.unsaved.values()].filter(
      ({ id }) => getStageIndex(id) <= index,
    );
    const save = async (file: FileContent & { readonly bytes?: Uint8Array }): Promise<void> => {
      await local.load();
      if (local.hasCopy(file.id)) return;
      const bytes = file.bytes ?? (await this.read(file));
      if (local.hasCopy(file.id)) return;
      // A snapshot is also the remedy for a corrupt entry, so that one must not block it.
      if (bytes === undefined) local.onDamage(file.id, new Error("Its log entry is corrupt."));
      else await this.#packer.add(file, bytes, urgency);
    };
    const saveEach = async (files: readonly FileContent[]): Promise<void> => {
      const saves = files.map(save);
      await Promise.allSettled(saves);
      await Promise.all(saves);
    };
    while (applied.length > 0) await saveEach(applied.splice(0, filesPerBatch));
    const end = Math.min(index, durableIndex);
    // While an earlier snapshot is being restored, the log starts after the applied index.
    for (let next = Math.max(appliedIndex, compactedIndex) + 1; next <= end;) {
      const entries = await this.#readEntries(next, end);
      if (entries.length === 0) return;
      const files = entries.flatMap((entry) => decodeLoggedFile(entry) ?? []);
      for (const { id } of files) this.unconfirmed.add(id);
      await saveEach(files);
      next += entries.length;
    }
  }

  async #isOnOtherVoters(index: Index): Promise<boolean> {
    const { config, group } = this.#host;
    const { voters } = group.raft.status().configuration;
    const limits = { timeoutMs: config.electionTimeoutMs };
    const holds = async (id: NodeId) => id !== config.id && this.#local.holdsAll(id, index, limits);
    const answers = await Promise.all(voters.map((id) => holds(id).catch(() => false)));
    return 2 * answers.filter(Boolean).length > voters.length;
  }

  /** Returns no entry if `from` has been compacted or is corrupt. */
  async #readEntries(from: Index, to: Index): Promise<readonly Entry[]> {
    try {
      return await this.#host.group.history.read(from, to);
    } catch (error) {
      if (getErrorCode(error) === "OCTOPII_WALRUS_CORRUPT") return [];
      throw error;
    }
  }
}

function decodeLoggedFile({ kind, index, data }: Entry): LoggedFile | undefined {
  const envelope = kind === "command" ? decodeEnvelope(data) : null;
  if (envelope?.kind !== "file" || envelope.entry.type !== "put") return undefined;
  const { tag, size, checksum, bytes } = envelope.entry;
  return { id: `${index}-${tag}`, size, checksum, bytes };
}
