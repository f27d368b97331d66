import { copyBytes, getErrorCode, getErrorMessage, linkSignals, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import type { StreamMethod } from "@octopii/rpc";
import { resolveShippingLaneOptions } from "@octopii/shipping-lane";
import { toCallerError } from "../../protocol/error-mapping.ts";
import type { FileContent } from "../../protocol/file-entry.ts";
import { type CopyRequest, copyMethod, type WantedFile } from "../../protocol/file-methods.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import { blockBytes, pieceBytes } from "../disk/blocks.ts";
import type { FilesHost } from "../files-host.ts";
import { FileCache } from "./file-cache.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { LoggedFiles } from "./logged-files.ts";

interface ReadOptions {
  readonly start?: number;
  /** Exclusive. */
  readonly end?: number;
  readonly signal?: AbortSignal | undefined;
  /** Whether to ask the members in the opposite order, which ends with this node. */
  readonly isReversed?: boolean;
  /** As in {@link CopyRequest}. Default: true. */
  readonly isBulk?: boolean;
}

type Local = Pick<LocalCopies, "copies" | "packs" | "cleaner" | "closed" | "load" | "onDamage">;

/**
 * The pieces in a read's first chunks, and in those after its caller has consumed a block within
 * {@link fastBlockMs}. A slower caller gets one at a time. Larger chunks cost less CPU. But a
 * paused download keeps its chunk, and a put sees its progress over a slow link only in whole
 * messages.
 */
const downloadPieces = { first: 1, fast: 4 };
const bulkPieces = { first: 8, fast: 16 };
const fastBlockMs = 200;
const retryMs = 200;
const maxRetries = 50;

const firstPassMs = 60_000;
const betweenPassesMs = 24 * 3_600_000;
/** About 4 MB and at most 20 files a second, which neither the disk nor the event loop notices. */
const bytesPerMs = 4_000;
const minPauseMs = 50;

type Bytes = AsyncGenerator<Uint8Array, void, void>;

/** Reads verified bytes from this node's copies and from those of the other members. */
export class CopyReader {
  /** Only downloads use it. The scrub, the backup and other members must find a damaged copy. */
  readonly cache: FileCache;
  readonly #host: FilesHost;
  readonly #local: Local;
  readonly #logged: Pick<LoggedFiles, "read">;
  readonly #limits: ReturnType<typeof resolveShippingLaneOptions>;

  constructor(host: FilesHost, local: Local, logged: Pick<LoggedFiles, "read">) {
    this.#host = host;
    this.#local = local;
    this.#logged = logged;
    this.cache = new FileCache(host.group.stateMachine.files);
    this.#limits = resolveShippingLaneOptions(host.config.shippingLane);
  }

  /**
   * Reads from this node, and continues on another member wherever a copy fails. A file is thus
   * readable even if every copy has a damaged block, unless it is the same one.
   * @throws {CoreError} `FILE_LOST` if every member responded that it lacks a block, or else
   *   `UNAVAILABLE`.
   */
  async *read(file: WantedFile & { readonly name?: string }, options: ReadOptions = {}): Bytes {
    const { id, size, checksum, node } = file;
    const { config, group, scheduler } = this.#host;
    const { cleaner, closed } = this.#local;
    const { end = size, signal, isBulk = true } = options;
    const ownId = config.id;
    /** The members that have failed at the current offset. */
    const failures = new Map<NodeId, unknown>();
    // A read that has begun waits for an outage to end, so that a large copy need not start over.
    let retriesLeft = 0;
    const unpin = cleaner.pin(id);
    try {
      for (let start = options.start ?? 0; start < end;) {
        const members = listMembers(group.raft.status().configuration);
        const preferred = [
          ...new Set([ownId, ...members.filter((one) => one === node), ...members]),
        ];
        if (options.isReversed) preferred.reverse();
        const member = preferred.find((one) => !failures.has(one));
        if (member === undefined) {
          const error = createReadError(id, file.name, failures);
          if (error.code !== "OCTOPII_UNAVAILABLE" || retriesLeft === 0) throw error;
          retriesLeft--;
          failures.clear();
          await sleep(scheduler, retryMs, signal);
          continue;
        }
        const request = { id, size, checksum, start, end, isBulk };
        try {
          const chunks =
            member === ownId
              ? this.readOwn(request)
              : this.stream(member, copyMethod, request, signal);
          for await (const chunk of chunks) {
            signal?.throwIfAborted();
            failures.clear();
            retriesLeft = maxRetries;
            start += chunk.length;
            yield chunk;
          }
          failures.set(member, "Its copy ended early.");
        } catch (error) {
          for (const one of [signal, closed]) one?.throwIfAborted();
          failures.set(member, toCallerError(error));
        }
      }
    } finally {
      unpin();
    }
  }

  /**
   * Reads this node's copy. Once it is open, the read needs nothing else, and outlives the node.
   * @throws {CoreError} `FILE_LOST` where the copy is missing or damaged.
   */
  async *readOwn({ start, end, isBulk, ...file }: CopyRequest): Bytes {
    const { clock } = this.#host;
    const { copies, cleaner, closed } = this.#local;
    await this.#local.load();
    const small = copies.has(file.id) ? undefined : await this.#readSmall(file);
    if (small !== undefined) return yield* start < end ? [small.subarray(start, end)] : [];
    if (!copies.has(file.id)) throw new CoreError("OCTOPII_CORE_FILE_LOST", "It has no copy.");
    const unpin = cleaner.pin(file.id);
    try {
      closed.throwIfAborted();
      const { first, fast } = isBulk ? bulkPieces : downloadPieces;
      // One read of a whole copy needs no table of CRCs.
      let pieces = file.size <= fast * pieceBytes ? fast : first;
      let blockStartedAt = clock.now();
      let takenBytes = 0;
      for await (const chunk of copies.read(file, start, end, () => pieces)) {
        takenBytes += chunk.length;
        yield chunk;
        if (clock.now() - blockStartedAt >= fastBlockMs) pieces = 1;
        else if (takenBytes >= blockBytes) pieces = fast;
        else continue;
        blockStartedAt = clock.now();
        takenBytes = 0;
      }
    } catch (cause) {
      closed.throwIfAborted();
      // A process without free file descriptors says nothing about the copy.
      if (["EMFILE", "ENFILE"].includes(getErrorCode(cause) as string))
        throw new CoreError("OCTOPII_UNAVAILABLE", "It has too many open files.", { cause });
      this.#local.onDamage(file.id, cause);
      throw new CoreError("OCTOPII_CORE_FILE_LOST", "Its copy is damaged.");
    } finally {
      unpin();
    }
  }

  /**
   * Reads a small file that has no copy of its own from its pack, or else from its log entry. The
   * caller owns the result.
   * @returns Undefined if this node has neither.
   * @throws {CoreError} `FILE_LOST` if the pack is damaged, or `UNAVAILABLE`.
   */
  async #readSmall(file: FileContent): Promise<Uint8Array | undefined> {
    const { packs } = this.#local;
    const { id } = file;
    try {
      const logged = packs.has(id) ? undefined : await this.#logged.read(file);
      if (logged !== undefined) return copyBytes(logged);
      // The file may have been saved, and the log compacted, during that read.
      return packs.has(id) ? await packs.read(file) : undefined;
    } catch (cause) {
      // A process without free file descriptors says nothing about the pack.
      if (!packs.has(id) || ["EMFILE", "ENFILE"].includes(getErrorCode(cause) as string))
        throw new CoreError("OCTOPII_UNAVAILABLE", "It cannot read its disk now.", { cause });
      this.#local.onDamage(id, cause);
      throw new CoreError("OCTOPII_CORE_FILE_LOST", "Its copy is damaged.");
    }
  }

  /** Reads every copy slowly, so that damage is repaired while other members' copies are good. */
  async scrub(): Promise<void> {
    const { clock, scheduler, group } = this.#host;
    const { closed } = this.#local;
    const catalog = group.stateMachine.files;
    await sleep(scheduler, firstPassMs, closed);
    while (!closed.aborted) {
      const published = catalog.listPublished();
      // A node that restarts often would never reach the end, so each pass starts somewhere else.
      const first = Math.floor(clock.wallTime()) % published.length;
      for (const file of [...published.slice(first), ...published.slice(0, first)]) {
        if (closed.aborted) return;
        try {
          for await (const { length } of this.readOwn({ ...file, start: 0, end: file.size })) {
            await sleep(scheduler, Math.ceil(length / bytesPerMs), closed);
            // A reader keeps a deleted copy on the disk, and this one may take hours.
            if (closed.aborted || catalog.isGone(file.id)) break;
          }
        } catch {
          // `readOwn` has reported any damage.
        }
        await sleep(scheduler, minPauseMs, closed);
      }
      await sleep(scheduler, betweenPassesMs, closed);
    }
  }

  /** Streams the response of another member, and fails if that stops sending. */
  async *stream<Request, Response>(
    member: NodeId,
    method: StreamMethod<Request, Response>,
    request: Request,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Response, void, void> {
    const { scheduler, memberCalls } = this.#host;
    const stop = new AbortController();
    const unlink = linkSignals(stop, signal);
    // A member whose disk hangs keeps its connection. The caller's own pauses do not count.
    const watch = () =>
      scheduler.setTimer(this.#limits.noProgressTimeoutMs, () =>
        stop.abort(new Error("It stopped sending.")),
      );
    let timer = watch();
    try {
      signal?.throwIfAborted();
      // These streams may be many and long, so they stay out of the slots of forwarded commands.
      const calls = memberCalls.forServices;
      for await (const chunk of calls.streamNow(member, method, [request], stop.signal)) {
        timer.cancel();
        yield chunk;
        timer = watch();
      }
    } finally {
      timer.cancel();
      unlink();
    }
  }
}

function createReadError(
  id: string,
  name: string | undefined,
  failures: Map<NodeId, unknown>,
): CoreError {
  const reasons = [...failures].map(([member, one]) => `Node ${member}: ${getErrorMessage(one)}`);
  const file = name === undefined ? "the file" : `the file ${JSON.stringify(name)}`;
  const message = `No member delivered ${file} with ID ${id}. ${reasons.join(" ")}`;
  return failures.values().every((one) => isCoreError(one, "OCTOPII_CORE_FILE_LOST"))
    ? new CoreError("OCTOPII_CORE_FILE_LOST", `${message} Put the file again, or delete it.`)
    : new CoreError("OCTOPII_UNAVAILABLE", `${message} Retry when the members are connected.`);
}
