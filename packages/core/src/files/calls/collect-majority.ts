import { getErrorMessage, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { toCallerError } from "../../protocol/error-mapping.ts";
import { type HoldRequest, type HoldState, holdMethod } from "../../protocol/file-methods.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { PutProgress } from "../../types/files.ts";
import type { FileCallsHost, FilesHost } from "../files-host.ts";
import { type FileKeeper, holdPollMs } from "../keeper/file-keeper.ts";

export interface FileParts extends FilesHost {
  readonly files: FileKeeper;
  readonly calls: FileCallsHost;
}

export interface PutLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Aborts `signal`. */
  readonly fail: (error: unknown) => void;
  readonly onProgress: (progress: PutProgress) => void;
}

interface Copy extends HoldState {
  error?: unknown;
}

/**
 * Resolves once a majority of the voters holds a staged file. A slow voter delays nothing.
 *
 * The voters change only once a majority of the new ones holds every staged file. A put must thus
 * count a configuration that is no older than its `stage`, so this node must have applied that
 * entry. In a joint configuration, the incoming voters suffice.
 * @param advances - How often each member has advanced any put of this node. Puts share the link,
 *   so while a member advances others, this one is waiting its turn.
 * @throws {CoreError} `NO_SPACE`, or `UNAVAILABLE` if no voter makes progress for `timeoutMs`.
 */
export async function collectMajority(
  { config, clock, scheduler, group, memberCalls, files }: FileParts,
  request: HoldRequest,
  { timeoutMs, signal, onProgress }: PutLimits,
  advances: Map<NodeId, number>,
): Promise<void> {
  const copies = new Map<NodeId, Copy>();
  let isRunning = true;
  let idleMs = 0;
  let wake = (): void => undefined;
  async function poll(member: NodeId): Promise<void> {
    for (let copy: Copy = { bytes: 0, isDurable: false }; isRunning && !copy.isDurable; wake()) {
      copies.set(member, copy);
      const advancesBefore = advances.get(member);
      try {
        // Without the put's signal, the remaining voters still store the file after the majority.
        const state = await (member === config.id
          ? files.hold(request)
          : memberCalls.requireRoute(member).call(holdMethod, request, { timeoutMs: holdMs }));
        const hasAdvanced = state.bytes > copy.bytes || state.isDurable;
        const isCatchingUp = (state.backlogBytes ?? Infinity) < (copy.backlogBytes ?? 0);
        copy = { ...state, bytes: Math.max(state.bytes, copy.bytes) };
        copies.set(member, copy);
        if (hasAdvanced && request.bytes === undefined)
          advances.set(member, (advances.get(member) ?? 0) + 1);
        const isQueued = member !== config.id && advances.get(member) !== advancesBefore;
        if (hasAdvanced || isCatchingUp || isQueued) idleMs = 0;
        const { bytes, isDurable } = copy;
        if (hasAdvanced && isRunning) onProgress({ member, bytes, size: request.size, isDurable });
      } catch (error) {
        copy.error = toCallerError(error);
        wake();
        await sleep(scheduler, holdPollMs / 4, files.closed);
      }
    }
  }
  try {
    for (;;) {
      signal.throwIfAborted();
      const { voters } = group.raft.status().configuration;
      for (const member of voters) if (!copies.has(member)) void poll(member);
      const count = (test: (copy: Copy) => boolean): number =>
        voters.filter((member) => test(copies.get(member) as Copy)).length;
      if (count(({ isDurable }) => isDurable) > voters.length / 2) return;
      const fullCount = count(({ error }) => isCoreError(error, "OCTOPII_NO_SPACE"));
      const isFull = fullCount > 0 && fullCount >= voters.length / 2;
      if (isFull || idleMs > timeoutMs) throw createMinorityError(voters, copies, isFull);
      const startedAt = clock.now();
      await new Promise<void>((resolve) => {
        const timer = scheduler.setTimer(holdPollMs, resolve);
        wake = () => {
          timer.cancel();
          resolve();
        };
      });
      // A longer wait means that this process was paused, which is not the voters' fault.
      idleMs += Math.min(clock.now() - startedAt, 2 * holdPollMs);
    }
  } finally {
    isRunning = false;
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
