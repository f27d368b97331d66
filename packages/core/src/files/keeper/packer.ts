import { hash } from "node:crypto";
import { copyBytes } from "@octopii/common";
import type { Random, Timer } from "@octopii/interfaces";
import type { FileContent } from "../../protocol/file-entry.ts";
import {
  maxPackBytes,
  maxPackMembers,
  minPackMembers,
  type PackMember,
} from "../disk/pack-store.ts";
import type { FilesHost } from "../files-host.ts";
import type { LocalCopies } from "./local-copies.ts";

/** No put waits for a copy of a file that is in the log, so its pack may wait to fill up. */
const lingerMs = 50;
/** More than the backlog that `LogRoom` allows, and the entries that are then on their way. */
const maxQueuedBytes = 32 * 1024 * 1024;
/**
 * A write takes about eight turns of the event loop, in each of which the log may accept a pack's
 * worth of files.
 */
const maxWrites = 8;

/**
 * - `later`: waits for other files.
 * - `now`: waits only for the running writes.
 * - `forced`: like `now`, and may use the space that files otherwise leave free.
 */
export type Urgency = "later" | "now" | "forced";

interface Queued extends PackMember, FileContent {
  isForced: boolean;
  readonly done: PromiseWithResolvers<void>;
}

type Local = Pick<LocalCopies, "copies" | "packs" | "cleaner" | "track" | "onStored">;

/** Collects small files, and writes them as packs. Needs cluster version 3. */
export class Packer {
  readonly #host: FilesHost;
  readonly #local: Local;
  /** Includes the files of the running writes. */
  readonly #queue = new Map<string, Queued>();
  #queuedBytes = 0;
  /** The files that no write has taken yet. */
  readonly #waiting = new Set<Queued>();
  #waitingBytes = 0;
  #random: Random | undefined;
  #timer: Timer | undefined;
  #writeCount = 0;
  #isUrgent = false;

  constructor(host: FilesHost, local: Local) {
    this.#host = host;
    this.#local = local;
  }

  /** True while the disk is far behind. Further files should then wait in the log. */
  get isFull(): boolean {
    return this.#queuedBytes >= maxQueuedBytes;
  }

  get ids(): Iterable<string> {
    return this.#queue.keys();
  }

  /** Returns the bytes of a file that is not durable yet. They stay the packer's. */
  peek(id: string): Uint8Array | undefined {
    return this.#queue.get(id)?.bytes;
  }

  /** Copies `bytes`, and resolves once they are durable or the file has been deleted. */
  add({ id, size, checksum }: FileContent, bytes: Uint8Array, urgency: Urgency): Promise<void> {
    let queued = this.#queue.get(id);
    if (queued === undefined) {
      if (hash("sha256", bytes, "hex") !== checksum)
        return Promise.reject(new Error(`The bytes of ${id} do not have the file's checksum.`));
      const done = Promise.withResolvers<void>();
      queued = { id, size, checksum, bytes: copyBytes(bytes), isForced: false, done };
      this.#queue.set(id, queued);
      this.#queuedBytes += size;
      this.#waiting.add(queued);
      this.#waitingBytes += size;
    }
    queued.isForced ||= urgency === "forced";
    this.#isUrgent ||= urgency !== "later";
    this.#schedule();
    return queued.done.promise;
  }

  close(): void {
    this.#isUrgent = true;
    this.#schedule();
  }

  /** Starts a write for each full pack, and one for the rest once no other is running. */
  #schedule(): void {
    const fillsPack = (): boolean =>
      this.#waitingBytes >= maxPackBytes || this.#waiting.size >= maxPackMembers;
    while (this.#writeCount < maxWrites && fillsPack()) void this.#flush();
    if (this.#writeCount > 0 || this.#waiting.size === 0) return;
    if (this.#isUrgent) void this.#flush(true);
    else this.#timer ??= this.#host.scheduler.setTimer(lingerMs, () => void this.#flush());
  }

  /** @param waitsForCaller - Whether the caller may be adding further files in this turn. */
  async #flush(waitsForCaller = false): Promise<void> {
    this.#writeCount++;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (waitsForCaller) await Promise.resolve();
    const batch: Queued[] = [];
    let bytes = 0;
    for (const queued of this.#waiting) {
      if (bytes >= maxPackBytes || batch.length === maxPackMembers) break;
      this.#waiting.delete(queued);
      batch.push(queued);
      bytes += queued.size;
    }
    this.#waitingBytes -= bytes;
    this.#isUrgent &&= this.#waiting.size > 0;
    try {
      await this.#local.track(() => this.#write(batch, bytes));
      for (const { done } of batch) done.resolve();
    } catch (error) {
      for (const { done } of batch) done.reject(error);
    }
    for (const { id } of batch) this.#queue.delete(id);
    this.#queuedBytes -= bytes;
    this.#writeCount--;
    this.#schedule();
  }

  async #write(batch: readonly Queued[], bytes: number): Promise<void> {
    const local = this.#local;
    const { group, random } = this.#host;
    const catalog = group.stateMachine.files;
    // A backup may need a deleted file after the log has dropped its entry.
    const isRetained = local.cleaner.isRetained(catalog.index);
    const files = batch.filter(({ id }) => isRetained || !catalog.isGone(id));
    const isForced = files.some((file) => file.isForced);
    const isOwed = files.some(({ id }) => catalog.unsaved.has(id));
    if (files.length < minPackMembers && !isForced) {
      for (const file of files) {
        await local.copies.write(file, [file.bytes], { isOwed });
        local.onStored(file.id);
      }
      return;
    }
    this.#random ??= random.fork("packs");
    const claim = local.copies.space.claim(isOwed);
    try {
      // The space is measured in this folder.
      await local.copies.folders.make(local.copies.root);
      if (!isForced) await claim.ensure(bytes);
      await local.packs.write(`${files[0]?.id}-${this.#random.uint32().toString(16)}`, files);
      claim.spend(bytes);
    } finally {
      claim.release();
    }
    for (const { id } of files) local.onStored(id);
  }
}
