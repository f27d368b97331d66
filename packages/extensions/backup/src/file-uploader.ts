import { getErrorCode, getErrorMessage, Semaphore, sleep } from "@octopii/common";
import { type BackedUpNode, type FileContent, splitFile } from "@octopii/core/internal";
import type { StoredObjects } from "./backup-objects.js";
import { filePartBytes, findIncomplete, getFileName } from "./file-objects.js";
import { DestinationError } from "./limit-operations.js";

/** Requests for small files mostly wait, so many run at once. Larger ones are limited by memory. */
const maxSmallBytes = 256 * 1024;
const maxSmallUploads = 32;
const maxLargeUploads = 4;
/** The log is not read further while this many files wait. */
const maxWaitingFiles = 2_000;
const retryDelayMs = 500;
/** A deleted file counts as lost after a minute in which a member that may have it is down. */
const maxDeletedAttempts = 120;

interface Upload {
  /** False while the file is only staged. */
  isNeeded: boolean;
  /** The number of stored parts. */
  parts: number;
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
  readonly #small = new Semaphore(maxSmallUploads);
  readonly #large = new Semaphore(maxLargeUploads);
  /** The running uploads, and the finished ones of staged files, by ID. */
  readonly #uploads = new Map<string, Upload>();
  /** The indexes of the entries that publish a file which is not stored yet, ascending. */
  readonly #waiting = new Set<number>();
  #scannedIndex = 0;

  constructor(node: BackedUpNode, objects: StoredObjects, onError: (error: unknown) => void) {
    this.#node = node;
    this.objects = objects;
    this.#onError = onError;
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
      for (const { file } of queue) if (!this.#signal.aborted) await this.#finish(file);
    };
    await Promise.all(Array.from({ length: maxSmallUploads }, work));
    this.#signal.throwIfAborted();
  }

  #start(file: FileContent): Upload {
    const running = this.#uploads.get(file.id);
    if (running !== undefined) return running;
    const upload: Upload = { isNeeded: false, parts: 0, ended: Promise.resolve() };
    this.#uploads.set(file.id, upload);
    upload.ended = this.#retry(file, upload);
    return upload;
  }

  /** Resolves when a published file is stored or recorded as lost, or the signal has aborted. */
  async #finish(file: FileContent): Promise<void> {
    const upload = this.#start(file);
    upload.isNeeded = true;
    await upload.ended;
    if (this.#uploads.get(file.id) === upload) this.#uploads.delete(file.id);
  }

  async #retry(file: FileContent, upload: Upload): Promise<void> {
    const { files, dependencies } = this.#node;
    const slots = file.size > maxSmallBytes ? this.#large : this.#small;
    let deletedAttempts = 0;
    while (!this.#signal.aborted && this.#uploads.get(file.id) === upload) {
      try {
        await slots.acquire(this.#signal);
        // A staged file may be on no disk yet, so only an attempt that began later proves a loss.
        const { isNeeded } = upload;
        const failure = await this.#putParts(file, upload).finally(() => slots.release());
        if (failure === null) return;
        if (isNeeded) {
          if (files.get(file.id) === undefined) deletedAttempts++;
          const isLost = getErrorCode(failure.error) === "OCTOPII_CORE_FILE_LOST";
          if (isLost || deletedAttempts > maxDeletedAttempts) return await this.#recordLoss(file);
          const problem = `cannot read the file ${file.id}: ${getErrorMessage(failure.error)}`;
          this.#onError(new Error(problem, { cause: failure.error }));
        }
      } catch (error) {
        this.#onError(error);
      }
      await sleep(dependencies.scheduler, retryDelayMs, this.#signal);
    }
  }

  /** Returns why the file could not be read, or null. Throws if the destination fails. */
  async #putParts(file: FileContent, upload: Upload): Promise<{ error: unknown } | null> {
    const { destination, history } = this.objects;
    const chunks = this.#node.readFile(file, this.#signal);
    let number = 0;
    try {
      for await (const part of splitFile(file, chunks, filePartBytes)) {
        this.#signal.throwIfAborted();
        if (number >= upload.parts)
          await destination.put(getFileName(history, file.id, number), part);
        number++;
        upload.parts = Math.max(upload.parts, number);
      }
      return null;
    } catch (error) {
      if (error instanceof DestinationError) throw error;
      // The checksum may have failed because of a part that is stored already.
      upload.parts = 0;
      return { error };
    }
  }

  async #recordLoss({ id }: FileContent): Promise<void> {
    const { destination, history } = this.objects;
    await destination.put(getFileName(history, id, "lost"), new Uint8Array(0));
    this.#node.dependencies.logger.error({ id }, "The backup lacks a file that no member has");
  }
}
