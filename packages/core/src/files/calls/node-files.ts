import { linkSignals, settlesWithin } from "@octopii/common";
import { listMembers } from "@octopii/raft";
import type { FileBackend } from "../../protocol/create-files.ts";
import { type FileRecord, toFileInfo } from "../../protocol/file-entry.ts";
import { createNotFoundError, createUndeletableError } from "../../protocol/file-errors.ts";
import type { FileCall, FileRequest, OpenRequest } from "../../protocol/file-methods.ts";
import type { PutSource } from "../../protocol/put-source.ts";
import { type AttemptLimits, type RetryContext, RetryState } from "../../protocol/retry.ts";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import { readIndexForClient } from "../../replication/read-index.ts";
import {
  CoreError,
  closedNodeError,
  createOpenTimeoutError,
  isCoreError,
} from "../../types/errors.ts";
import type { FileInfo, PutOptions } from "../../types/files.ts";
import type { FileParts } from "./file-parts.ts";
import type { FilePutter } from "./file-putter.ts";

/** The longest that a read waits for the confirmation before it. It covers one data center. */
const maxGatherMs = 5;

/** Runs the calls on files that are made on this node, or sent to it by a client. */
export class NodeFiles implements FileBackend {
  readonly #parts: FileParts;
  readonly #putter: FilePutter;
  readonly #isRemote: boolean;
  /** Resolves when the running confirmation ends, or has taken {@link maxGatherMs}. */
  #confirming: Promise<void> | undefined;

  constructor(parts: FileParts, putter: FilePutter, isRemote: boolean) {
    this.#parts = parts;
    this.#putter = putter;
    this.#isRemote = isRemote;
  }

  put(name: string, source: PutSource, options: PutOptions): Promise<FileInfo> {
    return this.#putter.put(name, source, options);
  }

  async call(call: FileCall, signal: AbortSignal | undefined): Promise<unknown> {
    const { type, name, after, limit } = call;
    const attempts = this.#createAttempts(call, signal);
    for (;;) {
      const catalog = await attempts.run(
        (limits) => this.#catchUp(call, limits),
        new RetryState(true),
      );
      if (type === "list") return catalog.list(name, after, limit).map(toFileInfo);
      const file = catalog.find(name);
      if (type === "stat") return file && toFileInfo(file);
      if (file === undefined) return false;
      // A lost file blocks changes of voters, so an operator must be able to delete it.
      if (file.uploadedAt !== undefined && !this.#parts.files.isLost(file.id))
        throw createUndeletableError();
      if (await this.#delete(catalog, file.id, attempts.limits)) return true;
    }
  }

  /**
   * Returns false if another call has deleted or replaced the file first. A resent entry finds the
   * file gone either way, so only the tag of the entry that removed it can tell.
   */
  async #delete(catalog: FileCatalog, id: string, limits: AttemptLimits): Promise<boolean> {
    const tag = this.#putter.createTag();
    const state = new RetryState(true);
    let isOwn: boolean | undefined;
    const unsubscribe = catalog.subscribe((change) => {
      if (change.type === "removed" && change.file.id === id) isOwn = change.tag === tag;
    });
    const entry = { type: "delete", id, tag } as const;
    const result = await this.#putter.commit(entry, limits, state).finally(unsubscribe);
    if (result.status === "applied") return true;
    if (!state.mayHaveRun) return false;
    if (isOwn !== undefined) return isOwn;
    const message =
      "The file is gone, but this node has caught up from a snapshot, which does not say which call removed it. Check the name with stat().";
    throw new CoreError("OCTOPII_UNAVAILABLE", message, { outcome: "unknown" });
  }

  open(request: OpenRequest, signal: AbortSignal): AsyncGenerator<FileRecord | Uint8Array> {
    const { group } = this.#parts;
    const mustMove = (): boolean =>
      this.#isRemote &&
      !this.#parts.calls.isAccepting &&
      listMembers(group.raft.status().configuration).length > 1;
    return this.#parts.calls.transfers.runRead(this.#read(request, signal), mustMove);
  }

  async *#read(request: OpenRequest, signal: AbortSignal): AsyncGenerator<FileRecord | Uint8Array> {
    const { name, start, end: last = Infinity } = request;
    const attempts = this.#createAttempts(request, signal);
    const attempt = async (limits: AttemptLimits) => {
      const file = (await this.#catchUp(request, limits)).find(name);
      // Uploading the same content again replaces the ID, but not the bytes.
      const id = file?.uploadedAt === undefined ? request.id : undefined;
      if (file === undefined || file.id !== (id ?? file.id))
        throw createNotFoundError(name, request.id !== undefined);
      const range = { start, end: Math.min(last + 1, file.size), signal };
      const cached = this.#parts.files.reader.cache.read(file.id, start, range.end);
      if (cached !== undefined)
        return { file, chunks: null, first: cached.length > 0 ? [cached] : [] };
      return this.#beginRead(file, range, attempts.limits).catch(async (error: unknown) => {
        if (!isCoreError(error, "OCTOPII_CORE_FILE_LOST")) throw error;
        const current = (await this.#catchUp({ name }, limits)).find(name);
        throw current?.id === file.id ? error : createChangedError(error);
      });
    };
    const { file, chunks, first } = await attempts.run(attempt, new RetryState(true));
    try {
      yield file;
      // A paused stream must not keep the first chunk besides its current one.
      if (first.length > 0) yield first.pop() as Uint8Array;
      if (chunks !== null) yield* chunks;
    } catch (error) {
      // The caller resumes, and thereby learns whether the file is lost or was deleted.
      throw isCoreError(error, "OCTOPII_CORE_FILE_LOST") ? createChangedError(error) : error;
    } finally {
      if (chunks !== null) await chunks.return();
    }
  }

  /**
   * Reads the first bytes. A member that has sent none after half of the time may be silent, or
   * only slow. Its read therefore continues, while a second one begins with another member.
   */
  async #beginRead(
    file: FileRecord,
    range: { start: number; end: number; signal: AbortSignal },
    { timeoutMs }: AttemptLimits,
  ) {
    const { files, scheduler } = this.#parts;
    const reads = new Map<AsyncGenerator<Uint8Array, void, void>, AbortController>();
    const begin = async (isReversed: boolean) => {
      const stop = new AbortController();
      linkSignals(stop, range.signal);
      const chunks = files.reader.read(file, {
        ...range,
        signal: stop.signal,
        isReversed,
        isBulk: false,
      });
      reads.set(chunks, stop);
      const { done, value } = await chunks.next();
      if (!done) files.reader.cache.offer(file.id, value);
      return { file, chunks, first: done ? [] : [value] };
    };
    const isInTime = (work: Promise<unknown>): Promise<boolean> =>
      settlesWithin(work, Math.ceil(timeoutMs / 2), scheduler);
    try {
      let beginning = begin(false);
      if (!(await isInTime(beginning))) {
        beginning = Promise.race([beginning, begin(true)]);
        if (!(await isInTime(beginning))) throw createOpenTimeoutError(file.name);
      }
      const begun = await beginning;
      reads.delete(begun.chunks);
      return begun;
    } finally {
      // A read keeps the copy on the disk until it is closed.
      for (const [chunks, stop] of reads) {
        stop.abort();
        chunks.return().catch(() => undefined);
      }
    }
  }

  /** A client retries on another member, so its calls make one attempt here. */
  #createAttempts({ timeoutMs }: FileRequest, signal: AbortSignal | undefined): RetryContext {
    const limits = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) };
    return this.#parts.calls.createRetryContext({ ...limits, retry: !this.#isRemote });
  }

  /**
   * A confirmation costs the members more CPU time than a small download does, and Raft shares one
   * only among the reads of one turn. As in etcd, the reads that arrive during a confirmation
   * therefore wait for its end, and then share the next. They cannot use the running one, which may
   * miss a write that ended before they began.
   */
  async #catchUp({ consistency }: FileRequest, limits: AttemptLimits): Promise<FileCatalog> {
    const { group, calls, scheduler } = this.#parts;
    if (!calls.isAccepting) throw closedNodeError();
    group.expectConsistentLog();
    if (consistency === "stale") return group.stateMachine.files;
    const lease = consistency === "lease";
    if (this.#confirming !== undefined && !lease) await this.#confirming;
    const confirmed = this.#isRemote
      ? readIndexForClient(group.raft, limits)
      : group.raft.readIndex({ lease, ...limits });
    const end = (): void => {
      this.#confirming = undefined;
    };
    if (!lease)
      this.#confirming ??= settlesWithin(confirmed, maxGatherMs, scheduler).then(end, end);
    await confirmed;
    return group.stateMachine.files;
  }
}

const createChangedError = (cause: CoreError): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", `The file may have changed. ${cause.message}`, { cause });
