import { hash } from "node:crypto";
import { copyBytes } from "@octopii/common";
import type { Random, Timer } from "@octopii/interfaces";
import type { FileContent } from "../../protocol/file-entry.ts";
import type { CopyStore } from "../disk/copy-store.ts";
import {
  maxPackBytes,
  maxPackMembers,
  minPackMembers,
  type PackMember,
  type PackStore,
} from "../disk/pack-store.ts";
import type { FilesHost } from "../files-host.ts";
import type { CopyCleaner } from "./copy-cleaner.ts";

/** No put waits for a copy of a file that is in the log, so its pack may wait to fill up. */
const lingerMs = 50;
const maxQueuedBytes = 16 * 1024 * 1024;

/**
 * - `later`: waits for other files.
 * - `now`: waits only for the running write.
 * - `forced`: like `now`, and may use the space that files otherwise leave free.
 */
export type Urgency = "later" | "now" | "forced";

interface Queued extends PackMember, FileContent {
  isForced: boolean;
  readonly done: PromiseWithResolvers<void>;
}

interface PackerOwner {
  readonly copies: CopyStore;
  readonly packs: PackStore;
  readonly cleaner: CopyCleaner;
  track(work: () => Promise<void>): Promise<void>;
  onStored(id: string): void;
}

/** Collects small files, and writes one pack at a time. Needs cluster version 3. */
export class Packer {
  readonly #host: FilesHost;
  readonly #owner: PackerOwner;
  /** Includes the files of the running write. */
  readonly #queue = new Map<string, Queued>();
  #queuedBytes = 0;
  #random: Random | undefined;
  #timer: Timer | undefined;
  #isWriting = false;
  #isUrgent = false;

  constructor(host: FilesHost, owner: PackerOwner) {
    this.#host = host;
    this.#owner = owner;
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
    }
    queued.isForced ||= urgency === "forced";
    this.#isUrgent ||= urgency !== "later";
    this.#schedule();
    return queued.done.promise;
  }

  close(): void {
    this.#timer?.cancel();
    void this.#flush();
  }

  #schedule(): void {
    if (this.#isWriting || this.#queue.size === 0) return;
    const fillsPack = this.#queuedBytes >= maxPackBytes || this.#queue.size >= maxPackMembers;
    if (this.#isUrgent || fillsPack) void this.#flush();
    else this.#timer ??= this.#host.scheduler.setTimer(lingerMs, () => void this.#flush());
  }

  async #flush(): Promise<void> {
    if (this.#isWriting) return;
    this.#isWriting = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    // The caller may be adding several files in this turn.
    await Promise.resolve();
    const batch: Queued[] = [];
    let bytes = 0;
    for (const queued of this.#queue.values()) {
      if (bytes >= maxPackBytes || batch.length === maxPackMembers) break;
      batch.push(queued);
      bytes += queued.size;
    }
    this.#isUrgent &&= batch.length < this.#queue.size;
    try {
      await this.#owner.track(() => this.#write(batch, bytes));
      for (const { done } of batch) done.resolve();
    } catch (error) {
      for (const { done } of batch) done.reject(error);
    }
    for (const { id } of batch) this.#queue.delete(id);
    this.#queuedBytes -= bytes;
    this.#isWriting = false;
    this.#schedule();
  }

  async #write(batch: readonly Queued[], bytes: number): Promise<void> {
    const owner = this.#owner;
    const { group, random } = this.#host;
    const catalog = group.stateMachine.files;
    // A backup may need a deleted file after the log has dropped its entry.
    const isRetained = owner.cleaner.isRetained(catalog.index);
    const files = batch.filter(({ id }) => isRetained || !catalog.isGone(id));
    const isForced = files.some((file) => file.isForced);
    if (files.length < minPackMembers && !isForced) {
      for (const file of files) {
        await owner.copies.write(file, [file.bytes]);
        owner.onStored(file.id);
      }
      return;
    }
    this.#random ??= random.fork("packs");
    const claim = owner.copies.space.claim();
    try {
      // The space is measured in this folder.
      await owner.copies.folders.make(owner.copies.root);
      if (!isForced) await claim.ensure(bytes);
      await owner.packs.write(`${files[0]?.id}-${this.#random.uint32().toString(16)}`, files);
      claim.spend(bytes);
    } finally {
      claim.release();
    }
    for (const { id } of files) owner.onStored(id);
  }
}
