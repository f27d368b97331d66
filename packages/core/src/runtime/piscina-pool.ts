import { isDeepStrictEqual } from "node:util";
import type { Piscina as PiscinaPool } from "piscina";
import { RuntimeError } from "./errors.js";
import { type WorkerCall, WorkerLostError, type WorkerPool } from "./worker-pool.js";

/** Threads without work end after this long: starting one takes some 50 ms, keeping one some megabytes. */
const idleTimeoutMs = 30_000;

/** What a function threw. Of an error, `fields` and `cause` hold what a copy between threads leaves out. */
interface Thrown {
  readonly value: unknown;
  readonly fields?: object;
  readonly cause?: Thrown;
}

/** How a call ended, as piscina-worker.js tells it. */
type Answer = { readonly value: unknown } | { readonly thrown: Thrown };

/**
 * Piscina's threads. It is an optional peer, loaded here and on its threads only: who never calls `run` needs neither the package nor a thread.
 * @throws {RuntimeError} `WORKERS_MISSING` if the package is not installed.
 */
export async function createPiscinaPool(
  workers: number,
  onFailure: (error: unknown) => void,
): Promise<WorkerPool> {
  const { Piscina } = await import("piscina").catch((cause: unknown) => {
    const message =
      "Worker threads need the package piscina, which is not installed: pnpm add piscina.";
    throw new RuntimeError("OCTOPII_RUNTIME_WORKERS_MISSING", message, { cause });
  });
  // Nothing ever waits in here, for what waits behind a call that is aborted would wait until somebody makes another call.
  const pool = new Piscina({
    minThreads: 0,
    maxThreads: workers,
    maxQueue: workers,
    idleTimeout: idleTimeoutMs,
  });
  pool.on("error", onFailure);
  return { run: (call) => runOn(pool, call), close: () => pool.destroy() };
}

async function runOn(pool: PiscinaPool, call: WorkerCall): Promise<unknown> {
  const answer = await answerOf(pool, call);
  if ("thrown" in answer) throw putTogether(answer.thrown);
  return answer.value;
}

function putTogether({ value, fields, cause }: Thrown): unknown {
  return fields === undefined
    ? value
    : Object.assign(
        value as Error,
        fields,
        cause === undefined ? {} : { cause: putTogether(cause) },
      );
}

async function answerOf(
  pool: PiscinaPool,
  { module, name, input, transfer, signal }: WorkerCall,
): Promise<Answer> {
  const filename = new URL("./piscina-worker.js", import.meta.url).href;
  try {
    return await pool.run(
      { module, name, input },
      { filename, signal, transferList: [...transfer] as never },
    );
  } catch (error) {
    if (error instanceof Error && error.message.startsWith("worker exited with code")) {
      throw new WorkerLostError(error.message, { cause: error });
    }
    // All that Node 20 leaves of a DataCloneError between threads.
    if (isDeepStrictEqual(error, {})) {
      throw new DOMException(
        `The result of "${name}" could not be cloned: return data, without functions or symbols.`,
        "DataCloneError",
      );
    }
    throw error;
  }
}
