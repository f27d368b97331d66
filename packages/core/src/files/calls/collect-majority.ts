import { getErrorMessage, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { toCallerError } from "../../protocol/error-mapping.ts";
import { type HoldRequest, type HoldState, holdMethod } from "../../protocol/file-methods.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import { holdPollMs } from "../keeper/file-fetcher.ts";
import type { FileParts, PutLimits } from "./file-parts.ts";
import type { PutQueue } from "./put-queue.ts";
import { maxWindowBytes, type Turn } from "./put-window.ts";

interface Copy extends HoldState {
  error?: unknown;
}

/** The state of one call of {@link collectMajority}. */
interface Collection {
  readonly request: HoldRequest;
  readonly queue: PutQueue;
  readonly onProgress: PutLimits["onProgress"];
  readonly copies: Map<NodeId, Copy>;
  isRunning: boolean;
  idleMs: number;
  /** The members that have yet to answer the first request, if that carries the content. */
  unansweredCount: number;
  wake: () => void;
}

/**
 * Resolves once a majority of the voters holds a staged file. A slow voter delays nothing.
 *
 * The voters change only once a majority of the new ones holds every staged file. A put must thus
 * count a configuration that is no older than its `stage`, so this node must have applied that
 * entry. In a joint configuration, the incoming voters suffice.
 * @throws {CoreError} `NO_SPACE`, or `UNAVAILABLE` if no voter makes progress for `timeoutMs`.
 */
export async function collectMajority(
  parts: FileParts,
  request: HoldRequest,
  { timeoutMs, signal, onProgress }: PutLimits,
  queue: PutQueue,
  turn: Turn,
): Promise<void> {
  const { clock, scheduler, group } = parts;
  const copies = new Map<NodeId, Copy>();
  const state = { isRunning: true, idleMs: 0, unansweredCount: 0, wake: (): void => undefined };
  const put: Collection = { request, queue, onProgress, copies, ...state };
  let majorityBytes = 0;
  try {
    for (;;) {
      signal.throwIfAborted();
      const { voters } = group.raft.status().configuration;
      for (const member of voters) if (!copies.has(member)) void poll(parts, put, member);
      const votersCopies = voters.map((member) => copies.get(member) as Copy);
      const bytes = findMajorityBytes(votersCopies);
      // A minority's progress would keep a long queue alive, to fail one put after another.
      if (bytes > majorityBytes) queue.recordProgress();
      majorityBytes = bytes;
      if (bytes >= turn.bytes) turn.confirm();
      if (bytes === Infinity) return;
      const fullCount = votersCopies.filter(({ error }) =>
        isCoreError(error, "OCTOPII_NO_SPACE"),
      ).length;
      const isFull = fullCount > 0 && fullCount >= voters.length / 2;
      if (isFull || put.idleMs > timeoutMs) throw createMinorityError(voters, copies, isFull);
      const startedAt = clock.now();
      const { progress } = queue;
      await new Promise<void>((resolve) => {
        const timer = scheduler.setTimer(holdPollMs, resolve);
        put.wake = () => {
          timer.cancel();
          resolve();
        };
      });
      // A longer wait means that this process was paused, which is not the voters' fault.
      put.idleMs += Math.min(clock.now() - startedAt, 2 * holdPollMs);
      // A request with the content may be waiting on the link, behind the puts that advance.
      if (put.unansweredCount > 0 && queue.progress !== progress) put.idleMs = 0;
    }
  } finally {
    put.isRunning = false;
  }
}

/** Returns the bytes that a majority of the copies has, or Infinity if a majority is durable. */
function findMajorityBytes(copies: readonly Copy[]): number {
  const sizes = copies.map(({ bytes, isDurable }) => (isDurable ? Infinity : bytes));
  return sizes.sort((a, b) => (a < b ? -1 : 1))[(sizes.length - 1) >> 1] ?? 0;
}

/** Requests a copy from one member until that is durable, or the put has ended. */
async function poll(parts: FileParts, put: Collection, member: NodeId): Promise<void> {
  const { config, scheduler, files } = parts;
  const { request, queue, copies } = put;
  const { advances } = queue;
  const { bytes: content, ...withoutContent } = request;
  const isOwn = member === config.id;
  let copy: Copy = { bytes: 0, isDurable: false };
  copies.set(member, copy);
  let hasContent = content !== undefined;
  for (let isFirst = true; put.isRunning && !copy.isDurable; isFirst = false) {
    const advancesBefore = advances.get(member);
    const awaitsContent = Number(isFirst && hasContent);
    put.unansweredCount += awaitsContent;
    try {
      const state = await hold(parts, put, member, hasContent ? request : withoutContent);
      // The member is writing the content, unless it has declined it because of a backlog.
      hasContent &&= isOwn || state.backlogBytes !== undefined;
      const hasAdvanced = state.bytes > copy.bytes || state.isDurable;
      const isCatchingUp = (state.backlogBytes ?? Infinity) < (copy.backlogBytes ?? 0);
      copy = { ...state, bytes: Math.max(state.bytes, copy.bytes) };
      copies.set(member, copy);
      if (hasAdvanced && content === undefined)
        advances.set(member, (advances.get(member) ?? 0) + 1);
      // Puts share the link, so while a member advances others, this one is waiting its turn.
      const isQueued = !isOwn && advances.get(member) !== advancesBefore;
      if (hasAdvanced || isCatchingUp || isQueued) put.idleMs = 0;
      if (isCatchingUp) queue.recordProgress();
      const { bytes, isDurable } = copy;
      if (hasAdvanced && put.isRunning)
        put.onProgress({ member, bytes, size: request.size, isDurable });
    } catch (error) {
      copy.error = toCallerError(error);
      // A member with a lower `maxEntryBytes` may refuse the content, but can fetch the file.
      hasContent = content !== undefined && !isCoreError(copy.error, "OCTOPII_TOO_LARGE");
      put.wake();
      await sleep(scheduler, holdPollMs / 4, files.local.closed);
    }
    put.unansweredCount -= awaitsContent;
    put.wake();
  }
}

/** Without the put's signal, the remaining voters still store the file after the majority. */
async function hold(
  { config, memberCalls, files }: FileParts,
  { queue: { unansweredBytes } }: Collection,
  member: NodeId,
  request: HoldRequest,
): Promise<HoldState> {
  if (member === config.id) return files.fetcher.hold(request);
  const bytes = request.bytes?.length ?? 0;
  const before = unansweredBytes.get(member) ?? 0;
  // The majority sets the pace, so the requests to a slower member would pile up in memory.
  if (bytes > 0 && before > 2 * maxWindowBytes)
    throw new CoreError("OCTOPII_BUSY", "It has yet to receive earlier files.");
  unansweredBytes.set(member, before + bytes);
  try {
    // Content stays out of the send queue of forwarded commands.
    const calls = bytes > 0 ? memberCalls.forServices : memberCalls;
    return await calls.requireRoute(member).call(holdMethod, request, { timeoutMs: holdMs });
  } finally {
    unansweredBytes.set(member, (unansweredBytes.get(member) as number) - bytes);
  }
}

/** The deadline of one poll. It is long, because the request may carry bytes over a slow link. */
const holdMs = 30_000;

function createMinorityError(
  voters: readonly NodeId[],
  copies: Map<NodeId, Copy>,
  isFull: boolean,
): CoreError {
  const reasons = voters.flatMap((member) => {
    const { isDurable, error = "It made no progress." } = copies.get(member) as Copy;
    return isDurable ? [] : [`Node ${member}: ${getErrorMessage(error)}`];
  });
  const message = `No majority of the voters stored the file. ${reasons.join(" ")}`;
  return new CoreError(isFull ? "OCTOPII_NO_SPACE" : "OCTOPII_UNAVAILABLE", message);
}
