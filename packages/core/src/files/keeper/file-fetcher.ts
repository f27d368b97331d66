import { concatBytes, settlesWithin, sleep } from "@octopii/common";
import { packVersion } from "../../protocol/envelope.ts";
import { type FileContent, getMaxLoggedBytes, getStageIndex } from "../../protocol/file-entry.ts";
import { freeEach, type HoldRequest, type HoldState } from "../../protocol/file-methods.ts";
import { maxInlineBytes } from "../../protocol/put-source.ts";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import { CoreError, closedNodeError } from "../../types/errors.ts";
import type { FilesHost } from "../files-host.ts";
import type { CopyReader } from "./copy-reader.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { LogRoom } from "./log-room.ts";
import type { Packer } from "./packer.ts";

/** How long `hold` waits before it responds with its progress. */
export const holdPollMs = 200;
/** A member whose disk is slower than the majority's refuses further holds, and fetches later. */
const maxTransfers = 512;
/** The same for the large files that it is still fetching although their puts have ended. */
const maxLateFetches = 16;

interface Transfer {
  readonly stop: AbortController;
  done: Promise<void>;
  bytes: number;
}

interface FetcherParts {
  readonly local: Pick<
    LocalCopies,
    "copies" | "closed" | "isLoaded" | "load" | "track" | "hasCopy" | "holds" | "onStored"
  >;
  readonly packer: Pick<Packer, "add" | "peek">;
  readonly reader: Pick<CopyReader, "read">;
  readonly logRoom: Pick<LogRoom, "report">;
}

const ignore = (): void => undefined;

/** Stores a copy of a file, for a put or a repair. Each file has at most one transfer at a time. */
export class FileFetcher {
  readonly transfers: Map<string, Transfer> = new Map();
  readonly #host: FilesHost;
  readonly #catalog: FileCatalog;
  readonly #parts: FetcherParts;
  /** The large files that `hold` has begun to fetch, with their sizes. */
  readonly #heldFetches = new Map<string, number>();

  constructor(host: FilesHost, parts: FetcherParts) {
    this.#host = host;
    this.#catalog = host.group.stateMachine.files;
    this.#parts = parts;
  }

  /** Handles `holdMethod`. */
  async hold(file: HoldRequest): Promise<HoldState> {
    const { config, scheduler, group } = this.#host;
    const { local } = this.#parts;
    if (!local.isLoaded) await local.load();
    if (this.transfers.size >= maxTransfers && !this.transfers.has(file.id))
      throw new CoreError("OCTOPII_BUSY", `Node ${config.id} is storing too many files.`);
    const isLarge = file.bytes === undefined || file.size > maxInlineBytes;
    const isNew = isLarge && !this.transfers.has(file.id) && !local.holds(file.id);
    const backlogBytes = isNew ? this.#findBacklog() : null;
    if (backlogBytes !== null) {
      await sleep(scheduler, holdPollMs, local.closed);
      return { bytes: 0, isDurable: false, backlogBytes };
    }
    const fetching = this.fetch(file);
    if (isNew) {
      this.#heldFetches.set(file.id, file.size);
      fetching.finally(() => this.#heldFetches.delete(file.id)).catch(ignore);
    }
    await settlesWithin(fetching, holdPollMs, scheduler);
    // This directory may be a stand-in for the voter's, which would be healthy without the file.
    if (group.raft.isRecovering)
      throw new CoreError("OCTOPII_UNAVAILABLE", `The directory of node ${config.id} has no vote.`);
    if (local.holds(file.id)) return { bytes: file.size, isDurable: true };
    return { bytes: this.transfers.get(file.id)?.bytes ?? 0, isDurable: false };
  }

  /**
   * Returns the bytes that this member lacks for puts that have ended, or null if it is keeping up.
   * Each node limits its running puts, so only those fetches could pile up behind a slow disk.
   */
  #findBacklog(): number | null {
    let count = 0;
    let bytes = 0;
    for (const [id, size] of this.#heldFetches) {
      if (this.#catalog.isStaged(id) || getStageIndex(id) > this.#catalog.index) continue;
      count++;
      bytes += size - (this.transfers.get(id)?.bytes ?? 0);
    }
    return count < maxLateFetches ? null : bytes;
  }

  /** Makes the bytes that `copies.receive` has stored the copy of a staged file. */
  async adopt({ id }: FileContent): Promise<void> {
    while (this.transfers.has(id)) await this.transfers.get(id)?.done.catch(ignore);
    await this.#store(id, () => this.#parts.local.copies.adopt(id));
  }

  /** Resolves once this node holds the file. */
  async fetch(file: HoldRequest): Promise<void> {
    const { local, packer, reader } = this.#parts;
    if (local.holds(file.id)) return;
    if (this.#catalog.isGone(file.id)) throw createGoneError();
    const queued = packer.peek(file.id);
    if (queued !== undefined) return packer.add(file, queued, "later");
    if (this.mayPack(file)) return this.#fetchIntoPack(file);
    await (this.transfers.get(file.id)?.done ??
      this.#store(file.id, (transfer) => {
        const { signal } = transfer.stop;
        const chunks =
          file.bytes === undefined ? freeEach(reader.read(file, { signal })) : [file.bytes];
        const onBytes = (bytes: number): number => (transfer.bytes = bytes);
        return local.copies.write(file, chunks, { signal, onBytes });
      }));
  }

  /** The repair of a damaged copy is never packed, so that it takes precedence over that copy. */
  mayPack({ id, size }: HoldRequest): boolean {
    const version = this.#host.group.addressBook.version.current;
    if (size > getMaxLoggedBytes(version)) return false;
    if (this.#parts.local.hasCopy(id) || this.transfers.has(id)) return false;
    const isPublished = this.#catalog.get(id) !== undefined && !this.#catalog.isStaged(id);
    return isPublished && version >= packVersion;
  }

  /** Stops the transfer of a file that has left the catalog. */
  cancel(id: string): void {
    this.transfers.get(id)?.stop.abort(createGoneError());
  }

  close(): void {
    for (const { stop } of this.transfers.values()) stop.abort(closedNodeError());
  }

  async #fetchIntoPack(file: HoldRequest): Promise<void> {
    const { local, packer, reader, logRoom } = this.#parts;
    const bytes = concatBytes(await Array.fromAsync(reader.read(file)));
    if (local.hasCopy(file.id) || this.transfers.has(file.id)) return;
    await packer.add(file, bytes, "now").catch((error: unknown) => {
      logRoom.report();
      throw error;
    });
  }

  #store(id: string, write: (transfer: Transfer) => Promise<void>): Promise<void> {
    const { local } = this.#parts;
    const transfer: Transfer = { stop: new AbortController(), bytes: 0, done: Promise.resolve() };
    this.transfers.set(id, transfer);
    transfer.done = local
      .track(async () => {
        await write(transfer);
        local.onStored(id);
      })
      .finally(() => this.transfers.delete(id));
    return transfer.done;
  }
}

const createGoneError = (): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", "The file has been dropped or deleted.");
