/**
 * A node or a client that makes calls. Arguments: the options of `createNode` or `connect`, the
 * port of its probes, the kind of machine, and the checkout whose build it runs.
 */
import { type Round, runRound } from "../cluster/load.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import {
  fillRows,
  type MachineKind,
  openTarget,
  rowCount,
  type Work,
  type WorkName,
} from "./machines.ts";

const [json = "", port, kind, checkout = ""] = process.argv.slice(2);
const { works, isLeader } = await openTarget(kind as MachineKind, checkout, json);
/** Differs between the processes, so that none writes a row that is already there. */
const firstNumber = (Number(port) % 1_000) * 1_000_000 + rowCount;

/** Starts a call as an HTTP server does: in a callback of its own, with a signal and a timeout. */
function callAlone(work: Work, number: number): Promise<true> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      const { signal } = new AbortController();
      work(number, { signal, timeoutMs: 10_000 }).then(() => resolve(true), reject);
    });
  });
}

const probes = {
  isLeader,
  async fill() {
    for (let from = 0; from < rowCount; from += fillRows)
      await works.fill?.(from, { timeoutMs: 120_000 });
  },
  run: ({ work, ...round }: Pick<Round, "inFlight" | "durationMs"> & { work: WorkName }) =>
    runRound(round, (index) => callAlone(works[work] as Work, firstNumber + index)),
};
export type CallsProbes = typeof probes;

serveProbes(Number(port), probes);
