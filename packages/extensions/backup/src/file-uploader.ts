import { crc32 } from "node:zlib";
import {
  ChunkReader,
  getBackoffMs,
  getErrorCode,
  getErrorMessage,
  Semaphore,
  sleep,
} from "@octopii/common";
import {
  type BackedUpNode,
  type FileContent,
  getStageIndex,
  splitFile,
} from "@octopii/core/internal";
import type { StoredObjects } from "./backup-objects.ts";
import {
  countParts,
  filePartBytes,
  findIncomplete,
  getFileName,
  listParts,
} from "./file-objects.ts";
import { DestinationError } from "./limit-operations.ts";
import { maxRequests, maxRetryDelayMs } from "./request-gate.ts";
import { runConcurrently } from "./run-concurrently.ts";

/** Requests for small files mostly wait, so many run at once. Larger ones are limited by memory. */
const maxSmallBytes = 256 * 1024;
const maxLargeUploads = 4;
/** Shared by the files that have several parts. The AWS CLI sends as many. */
const maxPartUploads = 10;
/** The log is not read further while this many files wait. */
const maxWaitingFiles = 2_000;
const retryDelayMs = 500;
/** A deleted file counts as lost after a minute in which a member that may have it is down. */
const maxDeletedAttempts = 120;
/** With `perNode`, that member uploads the file itself, so this backup need not wait for it. */
const maxPerNodeDeletedAttempts = 4;

interface Upload {
  /** False while the file is only staged. */
  isNeeded: boolean;
  /** The numbers of the stored parts; null until they are listed, if there may be any. */
  stored: Set<number> | null;
  /** The CRC-32 of each part, from a read that matched the file's SHA-256. */
  checksums?: number[];
  /** Resolves when the upload has ended, which means success if it was needed. */
  ended: Promise<void>;
}

/**
 * Uploads the replicated files of one history, ahead of the log and the snapshots that name them.
 *
 * A file that no member has would stop the backup of everything else. It is therefore recorded as
 * lost, and a restore lists it. {@link store} uploads it if it reappears.
 */
export class FileUploader {
  readonly objects: StoredObjects;
  /** Abort it to stop the uploads. */
  readonly stopping: AbortController = new AbortController();
  readonly #node: BackedUpNode;
  readonly #signal = this.stopping.signal;
  readonly #onError: (error: unknown) => void;
  readonly #isPerNode: boolean;
  readonly #small = new Semaphore(maxRequests);
  readonly #large = new Semaphore(maxLargeUploads);
  readonly #parts = new Semaphore(maxPartUploads);
  /** An earlier leader may have stored parts of the files that were staged up to this index. */
  readonly #startIndex: number;
  /** The running uploads, and the finished ones of staged files, by ID. */
  readonly #uploads = new Map<string, Upload>();
  /** The indexes of the entries that publish a file which is not stored yet, ascending. */
  readonly #waiting = new Set<number>();
  #scannedIndex = 0;

  constructor(
    node: BackedUpNode,
    objects: StoredObjects,
    onError: (error: unknown) => void,
    isPerNode = false,
  ) {
    this.#isPerNode = isPerNode;
    this.#node = node;
    this.objects = objects;
    this.#onError = onError;
    this.#startIndex = node.status().appliedIndex;
  }

  /** The last index that the head may reach, because the files up to it are stored. */
  get uploadedIndex(): number {
    const [first] = this.#waiting;
    return first === undefined ? this.#scannedIndex : first - 1;
  }

  /** Starts the uploads for the applied entries after `position`, up to `end`. */
  async scan(position: number, end: number): Promise<void> {
    const node = this.#node;
    this.#scannedIndex = Math.max(this.#scannedIndex, position);
    while (this.#scannedIndex < Math.min(end, node.files.index)) {
      if (this.#waiting.size >= maxWaitingFiles) return;
      const entries = await node.readEntries(this.#scannedIndex + 1, end);
      if (entries.length === 0) return;
      for (const entry of entries) {
        const { index } = entry;
        const change = node.decodeFileEntry(entry);
        // A large file starts early, because it holds back the head once it is published.
        const staged = change?.type === "stage" && node.files.get(`${index}-${change.tag}`);
        if (staged && staged.size > maxSmallBytes) this.#start(staged);
        if (change?.type === "drop" && !this.#uploads.get(change.id)?.isNeeded)
          this.#uploads.delete(change.id);
        if (change?.type !== "publish") continue;
        this.#waiting.add(index);
        void this.#finish(change).then(() => this.#signal.aborted || this.#waiting.delete(index));
      }
      this.#scannedIndex += entries.length;
    }
    this.#scannedIndex = Math.max(this.#scannedIndex, end);
  }

  /** Uploads those of the published `files` that the destination lacks. */
  async store(files: readonly FileContent[]): Promise<void> {
    const queue = (await findIncomplete(this.objects, files)).values();
    const work = async (): Promise<void> => {
      for (const { file, parts } of queue)
        if (!this.#signal.aborted) await this.#finish(file, parts > 0);
    };
    await Promise.all(Array.from({ length: maxRequests }, work));
    this.#signal.throwIfAborted();
  }

  #start(file: FileContent, mayHaveParts = getStageIndex(file.id) <= this.#startIndex): Upload {
    const running = this.#uploads.get(file.id);
    if (running !== undefined) return running;
    const stored = mayHaveParts ? null : new Set<number>();
    const upload: Upload = { isNeeded: false, stored, ended: Promise.resolve() };
    this.#uploads.set(file.id, upload);
    upload.ended = this.#retry(file, upload);
    return upload;
  }

  /** Resolves when a published file is stored or recorded as lost, or the signal has aborted. */
  async #finish(file: FileContent, mayHaveParts?: boolean): Promise<void> {
    const upload = this.#start(file, mayHaveParts);
    upload.isNeeded = true;
    await upload.ended;
    if (this.#uploads.get(file.id) === upload) this.#uploads.delete(file.id);
  }

  async #retry(file: FileContent, upload: Upload): Promise<void> {
    const { files, dependencies } = this.#node;
    const slots = file.size > maxSmallBytes ? this.#large : this.#small;
    const maxAttempts = this.#isPerNode ? maxPerNodeDeletedAttempts : maxDeletedAttempts;
    let deletedAttempts = 0;
    let refusals = 0;
    while (!this.#signal.aborted && this.#uploads.get(file.id) === upload) {
      try {
        await slots.acquire(this.#signal);
        // A staged file may be on no disk yet, so only an attempt that began later proves a loss.
        const { isNeeded } = upload;
        const failure = await this.#putFile(file, upload).finally(() => slots.release());
        if (failure === null) return;
        if (isNeeded) {
          if (files.get(file.id) === undefined) deletedAttempts++;
          const isLost = getErrorCode(failure.error) === "OCTOPII_CORE_FILE_LOST";
          if (isLost || deletedAttempts > maxAttempts) return await this.#recordLoss(file);
          const problem = `cannot read the file ${file.id}: ${getErrorMessage(failure.error)}`;
          this.#onError(new Error(problem, { cause: failure.error }));
        }
        await sleep(dependencies.scheduler, retryDelayMs, this.#signal);
      } catch (error) {
        await this.#backOff(error, refusals++);
      }
    }
  }

  #backOff(error: unknown, retries: number): Promise<void> {
    this.#onError(error);
    const delayMs = getBackoffMs(retries, retryDelayMs, maxRetryDelayMs);
    return sleep(this.#node.dependencies.scheduler, delayMs, this.#signal);
  }

  /** Returns why the file could not be read, or null. Throws if the destination fails. */
  async #putFile(file: FileContent, upload: Upload): Promise<{ error: unknown } | null> {
    try {
      if (countParts(file) > 1) await this.#putParts(file, upload);
      else
        for await (const bytes of this.#readVerified(file))
          await this.objects.destination.put(getFileName(this.objects.history, file.id, 0), bytes);
      return null;
    } catch (error) {
      if (error instanceof DestinationError) throw error;
      return { error };
    }
  }

  #readVerified(file: FileContent): AsyncIterable<Uint8Array> {
    return splitFile(file, this.#node.readFile(file, this.#signal), filePartBytes);
  }

  /**
   * Stores the parts that the destination lacks.
   *
   * A later leader keeps every part that it finds, and cannot read an encrypted one. A put is
   * atomic, so the part is whole, but its bytes must be right too. The file's SHA-256 shows that
   * only at its end. The file is therefore verified first, and then read again for the upload.
   */
  async #putParts(file: FileContent, upload: Upload): Promise<void> {
    if (upload.stored === null) {
      upload.stored = await listParts(this.objects, file);
      // In a directory, a leader may have stopped before the fsync of the parts' names. Storing one
      // part again makes all of them durable.
      upload.stored.delete(countParts(file) - 1);
    }
    upload.checksums ??= await Array.fromAsync(this.#readVerified(file), (part) => crc32(part));
    const { stored, checksums } = upload;
    const reader = new ChunkReader(this.#node.readFile(file, this.#signal));
    async function* readMissing(): AsyncGenerator<[number, Uint8Array], void, void> {
      for (const [number, checksum] of checksums.entries()) {
        const length = Math.min(filePartBytes, file.size - number * filePartBytes);
        const bytes = await reader.expect(length);
        if (stored.has(number)) continue;
        if (crc32(bytes) !== checksum) throw new Error("its checksum does not match");
        yield [number, bytes];
      }
    }
    await runConcurrently(readMissing(), this.#parts, async ([number, bytes]) => {
      await this.#putPart(file, number, bytes);
      stored.add(number);
    }).finally(() => reader.end());
  }

  /** Retries a part from memory, because a new attempt reads the file from its start. */
  async #putPart({ id }: FileContent, number: number, bytes: Uint8Array): Promise<void> {
    const { destination, history } = this.objects;
    for (let retries = 0; ; retries++) {
      this.#signal.throwIfAborted();
      try {
        return await destination.put(getFileName(history, id, number), bytes);
      } catch (error) {
        // The open read would keep a deleted file on the disk, even if space runs out.
        if (this.#node.files.get(id) === undefined) throw error;
        await this.#backOff(error, retries);
      }
    }
  }

  /**
   * An earlier leader may have stored the file before the members deleted or lost it, and a put
   * that seemed to fail may have succeeded. The file is lost only if the destination lacks a part
   * too.
   */
  async #recordLoss(file: FileContent): Promise<void> {
    const { id } = file;
    const { destination, history } = this.objects;
    const mark = (state: "found" | "lost"): Promise<void> =>
      destination.put(getFileName(history, id, state), new Uint8Array(0));
    const stored = await listParts(this.objects, file);
    const numbers = Array.from({ length: countParts(file) }, (_, number) => number);
    // In a directory, the earlier leader may have stopped before the fsync of the parts' names. A
    // put makes them durable. Its object stays, because an append-only bucket refuses a delete.
    if (numbers.every((number) => stored.has(number))) return mark("found");
    if (this.#isPerNode && (await this.#isDeleted(file))) {
      // The other members have uploaded it before they deleted it. Without a marker, a restore of a
      // moment that has the file fails, and sends the operator to their backups.
      this.#node.dependencies.logger.warn({ id }, "This node's backup lacks a deleted file");
      return;
    }
    await mark("lost");
    this.#node.dependencies.logger.error({ id }, "The backup lacks a file that no member has");
  }

  /** A member that is catching up may not have applied the deletion yet. */
  async #isDeleted({ id }: FileContent): Promise<boolean> {
    const { files } = this.#node;
    if (files.get(id) !== undefined) await this.#node.readIndex(this.#signal);
    return files.get(id) === undefined;
  }
}
