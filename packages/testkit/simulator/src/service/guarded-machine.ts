import { andThen, isIterable, isThenable } from "@octopii/common";
import {
  type ApplyContext,
  isRejection,
  type SnapshotSource,
  type StateMachine,
} from "@octopii/core";
import { type EmbeddedStateMachine, executorKey, getExecutorHooks } from "@octopii/core/internal";
import { quoteBytes } from "../oracles/command-ledger.ts";

/** Observes the calls to one state machine. */
export interface MachineObserver {
  applied(context: ApplyContext, command: Uint8Array, result: string, wasRejected: boolean): void;
  threw(method: string, error: unknown): void;
  /**
   * Reports whether an async call is doing its own work, as opposed to finished or waiting for the
   * node.
   */
  busy(call: { readonly method: string }, isBusy: boolean): void;
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
type Response = Uint8Array | Promise<Uint8Array>;
type Capture = SnapshotSource | Promise<SnapshotSource>;

const methods = [
  "query",
  "digest",
  "getDataBytes",
  "mayGrow",
  "snapshot",
  "restore",
  "reset",
] as const;

/** Returns the methods of `machine` other than `apply`, each called through `wrap`. */
function wrapMethods(
  machine: StateMachine,
  wrap: (name: string, call: () => unknown) => unknown,
): Partial<StateMachine> {
  const entries = methods.map((name) => {
    const method: ((...args: never[]) => unknown) | undefined = machine[name];
    return [name, method && ((...args: never[]) => wrap(name, () => method.apply(machine, args)))];
  });
  return {
    name: machine.name,
    [executorKey]: getExecutorHooks(machine),
    ...Object.fromEntries(entries),
  };
}

/**
 * Returns a wrapper with a different `apply`. `machine` is not modified, because it may be frozen
 * or have private fields.
 */
export function withApply(
  machine: EmbeddedStateMachine,
  apply: StateMachine["apply"],
): EmbeddedStateMachine {
  return {
    ...wrapMethods(machine, (_name, call) => call()),
    persistence: machine.persistence,
    batch: machine.batch,
    integrity: machine.integrity,
    revisions: machine.revisions,
    apply,
  } as EmbeddedStateMachine;
}

/**
 * Wraps `machine` to report its results and errors. Nodes tolerate many state machine errors and
 * drop their stacks, so the simulator would otherwise miss them.
 */
export function guardStateMachine(machine: StateMachine, observer: MachineObserver): StateMachine {
  const guard = new Guard(observer);
  const { snapshot, restore, batch } = machine;
  return {
    ...wrapMethods(machine, (name, call) => guard.call(name, call)),
    apply: (command, context) =>
      guard.apply(context, new Uint8Array(command), () => machine.apply(command, context)),
    query: (request, context) =>
      guard.call("query", () => andThen(machine.query(request, context), asBytes)),
    ...(batch && {
      batch: {
        begin: () => guard.call("batch.begin", () => batch.begin()),
        commit: () => guard.call("batch.commit", () => batch.commit()),
        rollback: () => guard.call("batch.rollback", () => batch.rollback()),
        savepoint: () => guard.call("batch.savepoint", () => batch.savepoint()),
        rollbackToSavepoint: () =>
          guard.call("batch.rollbackToSavepoint", () => batch.rollbackToSavepoint()),
        releaseSavepoint: () =>
          guard.call("batch.releaseSavepoint", () => batch.releaseSavepoint()),
      },
    }),
    ...(snapshot && { snapshot: () => guard.snapshot(() => snapshot.call(machine)) }),
    ...(restore && {
      restore: (chunks) => guard.restore(chunks, (watched) => restore.call(machine, watched)),
    }),
  };
}

/** Calls `work`, and reports its result or error as soon as it has one. */
export function watchCall<Result>(
  work: () => Result | Promise<Result>,
  onResult: (result: Result) => void,
  onError: (error: unknown) => void,
): Result | Promise<Result> {
  const fail = (error: unknown): never => {
    onError(error);
    throw error;
  };
  let result: Result | Promise<Result>;
  try {
    result = work();
  } catch (error) {
    return fail(error);
  }
  return andThen(isThenable(result) ? Promise.resolve(result).catch(fail) : result, (value) => {
    onResult(value);
    return value;
  });
}

class Guard {
  readonly #observer: MachineObserver;

  constructor(observer: MachineObserver) {
    this.#observer = observer;
  }

  call<Result>(method: string, work: () => Result): Result {
    try {
      const result = work();
      if (result instanceof Promise) void this.#follow(method, result);
      return result;
    } catch (error) {
      this.#report(method, error);
      throw error;
    }
  }

  #report(method: string, error: unknown): void {
    const isResponse = isRejection(error) && (method === "apply" || method === "query");
    if (!isResponse) this.#observer.threw(method, error);
  }

  apply(context: ApplyContext, command: Uint8Array, work: () => Response): Response {
    return watchCall(
      () => this.call("apply", () => andThen(work(), asBytes)),
      (result) => this.#observer.applied(context, command, quoteBytes(result), false),
      (error) => {
        if (isRejection(error))
          this.#observer.applied(context, command, `a rejection (${error.message})`, true);
      },
    );
  }

  /** Keeps the shape of the result, which decides for how long the node delays commands. */
  snapshot(take: () => Capture): Capture {
    const guard = (source: SnapshotSource): SnapshotSource => {
      if (Array.isArray(source)) return source.map(asBytes);
      if (isIterable(source)) return this.#guardChunks(source);
      const release = () => this.call("release", () => source.release?.());
      return { chunks: this.#guardChunks(source.chunks), release };
    };
    return this.call("snapshot", () => andThen(take(), guard));
  }

  #guardChunks(chunks: Chunks): AsyncIterable<Uint8Array> {
    const iterator =
      Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      const step = await iterator.next();
      if (step.done !== true) asBytes(step.value);
      return step;
    };
    return iterable(
      () => this.call("snapshot", next),
      () => this.call("snapshot", () => iterator.return?.()),
    );
  }

  /**
   * A restore is not busy while it waits for a chunk, and not at fault if reading a chunk fails.
   */
  async restore(
    chunks: AsyncIterable<Uint8Array>,
    work: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    const iterator = splitChunks(chunks);
    const call = { method: "restore", reads: 0, isOver: false, isExpectedError: false };
    const reportBusy = (): void => this.#observer.busy(call, call.reads === 0 && !call.isOver);
    const read = async <Step>(step: Step): Promise<Awaited<Step>> => {
      call.reads++;
      reportBusy();
      try {
        return await step;
      } catch (error) {
        call.isExpectedError = true;
        throw error;
      } finally {
        call.reads--;
        reportBusy();
      }
    };
    const watched = iterable(
      () => read(iterator.next()),
      () => read(iterator.return()),
    );
    reportBusy();
    try {
      await work(watched);
    } catch (error) {
      if (!call.isExpectedError) this.#observer.threw("restore", error);
      throw error;
    } finally {
      call.isOver = true;
      reportBusy();
    }
  }

  async #follow(method: string, promise: Promise<unknown>): Promise<void> {
    const call = { method };
    this.#observer.busy(call, true);
    await promise.catch((error: unknown) => this.#report(method, error));
    this.#observer.busy(call, false);
  }
}

/**
 * Splits each chunk into up to three. A node splits snapshots at arbitrary 256 KiB boundaries,
 * which a small test state would never reach.
 */
export async function* splitChunks(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) {
    const middle = 1 + (chunk.length >> 1);
    yield* [chunk.subarray(0, 1), chunk.subarray(1, middle), chunk.subarray(middle)].filter(
      ({ length }) => length > 0,
    );
  }
}

function iterable(
  next: () => Promise<IteratorResult<Uint8Array>>,
  end: () => unknown,
): AsyncIterable<Uint8Array> {
  const leave = async (): Promise<IteratorResult<Uint8Array>> => {
    await end();
    return { done: true, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: leave }) };
}

function asBytes(value: Uint8Array): Uint8Array {
  if (ArrayBuffer.isView(value)) return value;
  throw new TypeError(`Expected a Uint8Array, got ${Object.prototype.toString.call(value)}.`);
}
