import { hash } from "node:crypto";
import {
  concatBytes,
  copyBytes,
  linkSignals,
  orAborted,
  quoteStart,
  Semaphore,
  settlesWithin,
  toAbortError,
} from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import type { Lifecycle } from "../../context/lifecycle.js";
import type { PutSource } from "../../protocol/create-files.js";
import { encodeFileEntry, orderVersion } from "../../protocol/envelope.js";
import { toCallerError } from "../../protocol/error-mapping.js";
import {
  type FileContent,
  type FileEntry,
  getStageIndex,
  maxFileBytes,
  type StageEntry,
  toFileInfo,
} from "../../protocol/file-entry.js";
import { splitBytes } from "../../protocol/file-methods.js";
import {
  type AttemptLimits,
  maxRetryDelayMs,
  RetryState,
  withOutcome,
} from "../../protocol/retry.js";
import { maxFiles } from "../../replication/file-catalog.js";
import { blockBytes } from "../../storage/files/blocks.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { FileInfo, PutOptions, PutProgress } from "../../types/files.js";
import type { Proposer } from "../proposer.js";
import { collectMajority, type FileParts, type PutLimits } from "./collect-majority.js";

/** A file up to this size stays in memory, and reaches the voters inside the `hold` call. */
const maxInlineBytes = 48 * 1024;
/**
 * If all sources that count against the limit are silent for this long, they stop counting. One
 * silent source may only be waiting for the others, with which it shares a disk or a connection.
 */
const stalledMs = 10_000;

/** The content of a put. Without `bytes`, it is in the incoming file of the put's tag. */
type Received = Omit<FileContent, "id"> & { readonly bytes?: Uint8Array };

const ignore = (): void => undefined;

/**
 * Runs a node's puts: it receives the content, commits `stage`, waits until a majority holds the
 * file, and commits `publish`. Only that last entry changes what readers see.
 */
export class FilePutter {
  readonly #life: Lifecycle<FileParts>;
  readonly #proposer: Proposer;
  /** A burst waits here, outside its timeout. */
  readonly #receiving = new Semaphore(256);
  readonly #replicating = new Semaphore(64);
  /** The number of chunks that the puts in {@link #receiving} have read. */
  #chunkCount = 0;
  /** When the cluster last advanced any put. */
  #progressAt = -Infinity;
  /** The error of the last put that has timed out since then. */
  #outage: CoreError | undefined;
  #random: Random | undefined;

  constructor(life: Lifecycle<FileParts>, proposer: Proposer) {
    this.#life = life;
    this.#proposer = proposer;
  }

  /** Returns 16 random hexadecimal digits, which tell one call's entries from another's. */
  createTag(): string {
    this.#random ??= this.#life.context.dependencies.random.fork("files");
    const halves = [this.#random.uint32(), this.#random.uint32()];
    return halves.map((half) => half.toString(16).padStart(8, "0")).join("");
  }

  /**
   * Commits a file entry, and returns the catalog's result. Resending one is harmless. A change of
   * voters may pause `stage` for as long as a large file takes, which does not count as a timeout.
   */
  async commit(
    entry: FileEntry,
    { timeoutMs, signal }: AttemptLimits,
    state: RetryState = new RetryState(true),
  ): Promise<string> {
    const data = encodeFileEntry(entry);
    const attempt = async (limits: AttemptLimits): Promise<Uint8Array | null> => {
      try {
        return await this.#proposer.forSessions.send(data, limits, undefined);
      } catch (cause) {
        const error = toCallerError(cause);
        if (isCoreError(error, "OCTOPII_UNAVAILABLE") && error.details.limit === "stage")
          return null;
        // The entry of an aborted attempt may still commit.
        state.mayHaveRun ||= signal?.aborted === true;
        throw cause;
      }
    };
    for (;;) {
      const attempts = this.#life.createRetryContext({ timeoutMs, ...(signal && { signal }) });
      const result = await attempts.run(attempt, state, this.#life.pending);
      if (result !== null) return Buffer.from(result).toString();
      await this.#life.context.retryTimers.sleep(maxRetryDelayMs, signal);
    }
  }

  async put(name: string, source: PutSource, options: PutOptions): Promise<FileInfo> {
    const { config, clock } = this.#life.context;
    const parts = this.#life.expectRunning();
    const stop = new AbortController();
    const unlink = linkSignals(stop, options.signal, parts.files.closed);
    const limits: PutLimits = {
      timeoutMs: options.timeoutMs ?? config.requestTimeoutMs,
      signal: stop.signal,
      onProgress(progress) {
        try {
          options.onProgress?.(progress);
        } catch (error) {
          stop.abort(error);
        }
      },
    };
    const tag = this.createTag();
    let received: Received | undefined;
    try {
      await this.#expectVersion(parts, limits);
      received = await this.#receive(parts, tag, readSource(source, stop.signal), limits);
      const { bytes, ...content } = received;
      await this.#waitForTurn(limits);
      const createdAt = Math.floor(clock.wallTime());
      const stage: StageEntry = {
        type: "stage",
        tag,
        name,
        ...content,
        createdAt,
        node: config.id,
      };
      await this.#replicate(parts, stage, bytes, options.replace === true, limits);
      return toFileInfo(stage);
    } catch (error) {
      if (received?.bytes === undefined) await parts.files.copies.discard(tag);
      throw options.signal?.aborted ? toAbortError(options.signal.reason) : error;
    } finally {
      unlink();
    }
  }

  /** An older member would reject the entries without an alarm, and so lack the catalog. */
  async #expectVersion({ group }: FileParts, { timeoutMs, signal }: PutLimits): Promise<void> {
    if (group.addressBook.version.current >= orderVersion) return;
    const attempts = this.#life.createRetryContext({ timeoutMs, signal });
    await attempts.run(async () => this.#proposer.expectClusterVersion(orderVersion));
  }

  /** During an outage, each batch of a long queue would otherwise wait for a timeout of its own. */
  async #waitForTurn({ timeoutMs, signal }: PutLimits): Promise<void> {
    const { clock } = this.#life.context;
    const queuedAt = clock.now();
    await this.#replicating.acquire(signal);
    const idleMs = clock.now() - Math.max(queuedAt, this.#progressAt);
    if (this.#outage === undefined || idleMs <= timeoutMs) return;
    this.#replicating.release();
    throw new CoreError(this.#outage.code, this.#outage.message, { cause: this.#outage });
  }

  #recordProgress(): void {
    this.#progressAt = this.#life.context.clock.now();
    this.#outage = undefined;
  }

  async #receive(
    { files }: FileParts,
    tag: string,
    chunks: AsyncGenerator<Uint8Array, void, void>,
    { signal, onProgress }: PutLimits,
  ): Promise<Received> {
    const head: Uint8Array[] = [];
    for (let size = 0; size <= maxInlineBytes;) {
      const { done, value } = await chunks.next();
      if (done) {
        const bytes = concatBytes(head);
        return { size, checksum: hash("sha256", bytes, "hex"), bytes };
      }
      size += value.length;
      // The source may reuse its buffer for the next chunk.
      head.push(size <= maxInlineBytes ? copyBytes(value) : value);
    }
    let hasPermit = true;
    const release = (): void => {
      if (hasPermit) this.#receiving.release();
      hasPermit = false;
    };
    const isStalled = (next: Promise<unknown>): Promise<boolean> => this.#isStalled(next);
    async function* all(): AsyncGenerator<Uint8Array, void, void> {
      yield* head.splice(0);
      while (hasPermit) {
        const next = chunks.next();
        if (await isStalled(next)) release();
        const { done, value } = await next;
        if (done) return;
        yield value;
      }
      yield* chunks;
    }
    const member = this.#life.context.config.id;
    const onBytes = (bytes: number) => onProgress({ member, bytes, size: null, isDurable: false });
    await files.load();
    await this.#receiving.acquire(signal);
    const received = files.track(() => files.copies.receive(tag, all(), { signal, onBytes }));
    return received.finally(release);
  }

  /** Resolves with false once `next` has a chunk, and with true if no source has one in time. */
  async #isStalled(next: Promise<unknown>): Promise<boolean> {
    const { scheduler } = this.#life.context;
    for (let seen = -1; seen !== this.#chunkCount;) {
      seen = this.#chunkCount;
      if (!(await settlesWithin(next, stalledMs, scheduler))) continue;
      this.#chunkCount++;
      return false;
    }
    return true;
  }

  async #replicate(
    parts: FileParts,
    stage: StageEntry,
    bytes: Uint8Array | undefined,
    replace: boolean,
    limits: PutLimits,
  ): Promise<void> {
    const { group, files } = parts;
    const { tag, name, size, checksum, node } = stage;
    const publishing = new RetryState(true);
    let id: string | undefined;
    files.claims.add(tag);
    this.#life.pending.begin();
    try {
      id = await this.commit(stage, limits);
      if (id === "full") throw createFullError();
      // Raft changes its configuration after a whole batch of entries, and so after the catalog.
      if (group.raft.status().appliedIndex < getStageIndex(id))
        await this.#life
          .createRetryContext({ timeoutMs: limits.timeoutMs, signal: limits.signal })
          .run((left) => group.raft.readIndex(left), new RetryState(true));
      // `publish` decides, but a conflict that is known now saves the copies.
      if (!replace && (group.stateMachine.files.find(name)?.checksum ?? checksum) !== checksum)
        throw createExistsError(name);
      const file = { id, size, checksum };
      if (bytes === undefined) await files.adopt(file);
      const onProgress = (progress: PutProgress): void => {
        this.#recordProgress();
        limits.onProgress(progress);
      };
      const request = { ...file, node, ...(bytes && { bytes }) };
      await collectMajority(parts, request, { ...limits, onProgress });
      const publish = { type: "publish", ...file, replace } as const;
      const result = await this.commit(publish, limits, publishing);
      if (result === "exists") throw createExistsError(name);
      if (result !== id) throw createDroppedError();
      id = undefined;
    } catch (error) {
      if (isCoreError(error, "OCTOPII_UNAVAILABLE") || isCoreError(error, "OCTOPII_TIMEOUT"))
        this.#outage = error;
      // If this entry is lost, the leader drops the file itself; see `dropAbandoned`.
      if (id !== undefined && id !== "full")
        this.commit({ type: "drop", id }, { timeoutMs: limits.timeoutMs }).catch(ignore);
      throw withOutcome(error, publishing.outcome);
    } finally {
      files.claims.delete(tag);
      this.#life.pending.end();
      this.#replicating.release();
    }
  }
}

/** Yields the source in parts of at most a block, so that an abort takes effect between them. */
async function* readSource(
  source: PutSource,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  const next = async (): Promise<Uint8Array | undefined> =>
    ArrayBuffer.isView(source) ? undefined : (await orAborted(source.next(), signal)).value;
  let size = 0;
  for (
    let chunk = ArrayBuffer.isView(source) ? source : await next();
    chunk;
    chunk = await next()
  ) {
    size += chunk.length;
    if (size > maxFileBytes) {
      const message = `The file has more than ${maxFileBytes} bytes, which is the limit. Split it.`;
      throw new CoreError("OCTOPII_TOO_LARGE", message);
    }
    yield* splitBytes(chunk, blockBytes);
  }
}

const createFullError = (): CoreError =>
  new CoreError("OCTOPII_NO_SPACE", `The cluster has ${maxFiles} files, its limit. Delete some.`);

const createExistsError = (name: string): CoreError =>
  new CoreError(
    "OCTOPII_CORE_FILE_EXISTS",
    `The file ${quoteStart(name)} exists with other content. Use another name, or pass replace: true.`,
  );

const createDroppedError = (): CoreError =>
  new CoreError(
    "OCTOPII_UNAVAILABLE",
    "The file is not in the catalog: the leader has dropped it because this node was unreachable, or it was removed before a resent request arrived. Check outcome, and put it again.",
  );
