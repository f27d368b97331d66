/**
 * A node or a client that makes calls. Arguments: the options of `createNode` or `connect`, the
 * port of its probes, the kind of machine, and the checkout whose build it runs.
 */
import { importCore } from "../cluster/checkouts.ts";
import { type Round, runRound } from "../cluster/load.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import {
  createHandWrittenMachine,
  createTypedMachine,
  fillRows,
  rowCount,
  type Work,
  type WorkName,
} from "./machines.ts";

const [json = "", port, kind, checkout = ""] = process.argv.slice(2);
const core = await importCore(checkout);
const options = JSON.parse(json);
const { stateMachine, bind } =
  kind === "typed" ? createTypedMachine(core) : createHandWrittenMachine();
const node = "addresses" in options ? null : core.createNode(options, { stateMachine });
await node?.start();
const works = bind(node ?? (await core.connect(options)));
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
  isLeader: () => node?.isLeader ?? false,
  async fill() {
    for (let from = 0; from < rowCount; from += fillRows)
      await works.fill?.(from, { timeoutMs: 120_000 });
  },
  run: ({ work, ...round }: Pick<Round, "inFlight" | "durationMs"> & { work: WorkName }) =>
    runRound(round, (index) => callAlone(works[work] as Work, firstNumber + index)),
};
export type CallsProbes = typeof probes;

serveProbes(Number(port), probes);
