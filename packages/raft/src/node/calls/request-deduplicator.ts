import type { Clock, NodeId, Random } from "@octopii/interfaces";

/** How many of a peer's processes are remembered. Messages from older ones are long gone. */
const maxProcesses = 8;
/**
 * The spacing of the starting ids of processes within 2^52. Closer ids belong to the same process,
 * which never skips this many.
 */
export const idsPerProcess: number = 2 ** 20;

/** How many skipped ids are remembered per process, since their requests may still arrive. */
const maxMissing = 1_024;

/** Returns an id that differs between restarts, even with a seeded random source. */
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
  /** The lowest possible id of this process. */
  readonly first: number;
  highest: number;
  /** The remembered ids below `highest` that were not seen, ascending. */
  readonly missing: Set<number>;
}

/** Detects duplicate requests. Request ids ascend within each process of a peer. */
export class RequestDeduplicator {
  /** By peer; the newest process last. */
  readonly #seen = new Map<NodeId, SeenProcess[]>();

  /**
   * Records `requestId`.
   * @returns whether it was seen before.
   */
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
