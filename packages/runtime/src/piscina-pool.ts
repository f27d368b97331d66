import { describeCause, getErrorCode } from "@octopii/common";
import type { Piscina as PiscinaPool } from "piscina";
import { RuntimeError } from "./errors.ts";

/** One call for a worker thread. */
interface WorkerCall {
  readonly module: string;
  readonly name: string;
  readonly input: unknown;
  readonly transfer: readonly object[];
  /** Terminates the call's thread. */
  readonly signal: AbortSignal;
}

/** A thrown value. For an Error, the other properties carry what structured cloning drops. */
interface Thrown {
  readonly value: unknown;
  readonly fields?: object;
  readonly cause?: Thrown;
  readonly errors?: readonly Thrown[];
}

/** The outcome of a call, as returned by piscina-worker.js. */
type CallOutcome = { readonly value: unknown } | { readonly thrown: Thrown };

/**
 * Creates a worker pool backed by piscina. It is an optional peer dependency, loaded only when
 * `run` is first called.
 * @param onFailure - Called when an idle thread crashes.
 * @throws {RuntimeError} `INVALID_CONFIGURATION` if piscina is not installed.
 */
export async function createPiscinaPool(
  workers: number,
  onFailure: (error: unknown) => void,
): Promise<PiscinaPool> {
  // Next.js fails on a missing package unless its import is marked for webpack to ignore.
  const { Piscina } = await import(/* webpackIgnore: true */ "piscina").catch((cause: unknown) => {
    const message = `Worker threads require the piscina package, which failed to load (${describeCause(cause)}). Add piscina to the dependencies of your project.`;
    throw new RuntimeError("OCTOPII_RUNTIME_INVALID_CONFIGURATION", message, { cause });
  });
  const { workerUrl } = await import("./worker-url.ts");
  // `WorkerRuns` does the queueing. In piscina's queue, a call behind an aborted one would stall
  // until the next call.
  const pool = new Piscina({
    filename: workerUrl,
    minThreads: 0,
    maxThreads: workers,
    maxQueue: workers,
    // A module's timers and streams must keep running between calls. By default, piscina blocks
    // the event loop of an idle thread, and then terminates the thread.
    atomics: "disabled",
    idleTimeout: Number.POSITIVE_INFINITY,
  });
  pool.on("error", onFailure);
  return pool;
}

/** Returns the function's result, or throws a copy of its error. */
export async function runOnPool(
  pool: PiscinaPool,
  { module, name, input, transfer, signal }: WorkerCall,
): Promise<unknown> {
  // Piscina rejects both when a thread exits and when its result cannot be cloned, and its errors
  // have no code. The thread sets this flag just before it sends the outcome, so a rejection with
  // the flag set is a failure to clone.
  const hasReturned = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  let outcome: CallOutcome;
  try {
    outcome = await pool.run(
      { module, name, input, hasReturned },
      { signal, transferList: [...transfer] as never },
    );
  } catch (error) {
    if (signal.aborted) throw error;
    if (Atomics.load(hasReturned, 0) === 1)
      throw new DOMException(
        `The result of "${name}" could not be cloned. Return plain data without functions, symbols or Temporal values, and wrap only the whole result in transferred().`,
        "DataCloneError",
      );
    // The input could not be sent, so the function has not run.
    if (error instanceof DOMException || getErrorCode(error) === "ERR_INVALID_TRANSFER_OBJECT")
      throw error;
    const message = `The worker thread running "${name}" exited before returning a result (${describeCause(error)}). Check that the function does not call process.exit(), throw from a callback or run out of memory.`;
    throw new RuntimeError("OCTOPII_RUNTIME_WORKER_LOST", message, {
      outcome: "unknown",
      cause: error,
    });
  }
  if ("thrown" in outcome) throw deserializeError(outcome.thrown);
  return outcome.value;
}

function deserializeError({ value, fields, cause, errors }: Thrown): unknown {
  if (fields === undefined) return value;
  const { message, stack } = value as Required<Error>;
  // Cloning would turn an `AggregateError` into a plain `Error`, so it is rebuilt here.
  const error =
    errors === undefined
      ? (value as Error)
      : Object.assign(new AggregateError(errors.map(deserializeError), message), { stack });
  Object.assign(error, fields);
  if (cause !== undefined) error.cause = deserializeError(cause);
  return error;
}
