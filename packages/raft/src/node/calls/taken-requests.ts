import type { Clock, NodeId, Random } from "@octopii/interfaces";

/** Processes of one node whose requests are remembered; a message of an earlier one has long been lost. */
const maxProcesses = 8;
/**
 * The distance between the places of 2^52 at which two processes may begin to count. Numbers that are closer are of the same process, which
 * never leaves out so many.
 */
export const idsPerProcess: number = 2 ** 20;

/** So many numbers that were passed over are remembered for each process: the network may bring their requests yet. */
const maxMissing = 1_024;

/** Differs from process to process of one node, even where randomness comes from a seed and begins anew with each. */
export function newProcessId({
  clock,
  random,
}: {
  readonly clock: Clock;
  readonly random: Random;
}): number {
  return (random.fork("process-id").uint32() ^ Math.floor(clock.wallTime())) >>> 0;
}

interface SeenProcess {
  /** No number of its own is below this. */
  readonly first: number;
  highest: number;
  /** Below `highest`, and not seen, as far as they are remembered; ascending. */
  readonly missing: Set<number>;
}

/** Which requests of each peer were seen. Their numbers ascend within each process of the peer. */
export class TakenRequests {
  /** By peer; the newest process last. */
  readonly #seen = new Map<NodeId, SeenProcess[]>();

  /** @returns whether `requestId` was seen before; from now on it was. */
  isRepeated(peer: NodeId, requestId: number): boolean {
    const processes = this.#seen.get(peer) ?? [];
    const known = processes.find(
      ({ first, highest }) => requestId >= first && requestId < highest + idsPerProcess,
    );
    if (known !== undefined) return !isNew(known, requestId);
    const first = requestId - (requestId % idsPerProcess);
    const process: SeenProcess = { first, highest: first - 1, missing: new Set() };
    isNew(process, requestId);
    processes.push(process);
    if (processes.length > maxProcesses) processes.shift();
    this.#seen.set(peer, processes);
    return false;
  }
}

function isNew(process: SeenProcess, requestId: number): boolean {
  const { highest, missing } = process;
  if (requestId <= highest) return missing.delete(requestId);
  for (let skipped = Math.max(highest + 1, requestId - maxMissing); skipped < requestId; skipped++)
    missing.add(skipped);
  for (const oldest of missing) {
    if (missing.size <= maxMissing) break;
    missing.delete(oldest);
  }
  process.highest = requestId;
  return true;
}
