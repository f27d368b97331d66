import { isRejection, type StateMachine } from "@octopii/core";
import { textOf } from "../oracles/command-ledger.js";

/** Told what one state machine does. */
export interface MachineWitness {
  applied(index: number, command: string, result: string, isRefusal: boolean): void;
  threw(method: string, error: unknown): void;
  /** Whether a call is busy by itself from now on, rather than over or waiting for its node. */
  busy(call: { readonly method: string }, isBusy: boolean): void;
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** `machine` with another `apply`. It is left as it is: it may be frozen, or have private fields. */
export function withApply(machine: StateMachine, apply: StateMachine["apply"]): StateMachine {
  const methods = ["query", "backPressure", "snapshot", "restore", "compact", "reset"] as const;
  return {
    ...Object.fromEntries(methods.map((name) => [name, machine[name]?.bind(machine)])),
    apply,
  } as StateMachine;
}

/** Does what `machine` does, before a witness: nodes survive much of what a state machine throws, and pass on no stacks. */
export function guardedMachine(machine: StateMachine, witness: MachineWitness): StateMachine {
  const guard = new Guard(witness);
  const { snapshot, restore, backPressure, compact, reset } = machine;
  return {
    apply: (command, context) =>
      guard.apply(context.index, textOf(command), () => machine.apply(command, context)),
    query: (request) => guard.call("query", () => asBytes(machine.query(request))),
    ...(snapshot && { snapshot: () => guard.snapshot(() => snapshot.call(machine)) }),
    ...(restore && {
      restore: (chunks) => guard.restore(chunks, (watched) => restore.call(machine, watched)),
    }),
    ...(backPressure && {
      backPressure: () => guard.call("backPressure", () => backPressure.call(machine)),
    }),
    ...(compact && {
      compact: (index) => guard.call("compact", () => compact.call(machine, index)),
    }),
    ...(reset && { reset: () => guard.call("reset", () => reset.call(machine)) }),
  };
}

class Guard {
  readonly #witness: MachineWitness;

  constructor(witness: MachineWitness) {
    this.#witness = witness;
  }

  call<Result>(method: string, work: () => Result): Result {
    try {
      const result = work();
      if (result instanceof Promise) void this.#follow(method, result);
      return result;
    } catch (error) {
      const isAnswer = isRejection(error) && (method === "apply" || method === "query");
      if (!isAnswer) this.#witness.threw(method, error);
      throw error;
    }
  }

  apply(index: number, command: string, work: () => Uint8Array): Uint8Array {
    try {
      const result = this.call("apply", () => asBytes(work()));
      this.#witness.applied(index, command, textOf(result), false);
      return result;
    } catch (error) {
      if (isRejection(error))
        this.#witness.applied(index, command, `a refusal (${error.message})`, true);
      throw error;
    }
  }

  /** Chunks are asked for at the very moments at which the node asks: the first must be of the state as it is then. */
  snapshot(take: () => Chunks): AsyncIterable<Uint8Array> {
    const iterator = this.call("snapshot", () => {
      const chunks = take();
      return Symbol.asyncIterator in chunks
        ? chunks[Symbol.asyncIterator]()
        : chunks[Symbol.iterator]();
    });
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

  /** While it waits for a chunk it is not busy; and where they cannot be read, it is not to blame. */
  async restore(
    chunks: AsyncIterable<Uint8Array>,
    work: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    const iterator = cutUp(chunks);
    const call = { method: "restore", reads: 0, isOver: false, isExcused: false };
    const tell = (): void => this.#witness.busy(call, call.reads === 0 && !call.isOver);
    const read = async <Step>(step: Step): Promise<Awaited<Step>> => {
      call.reads++;
      tell();
      try {
        return await step;
      } catch (error) {
        call.isExcused = true;
        throw error;
      } finally {
        call.reads--;
        tell();
      }
    };
    const watched = iterable(
      () => read(iterator.next()),
      () => read(iterator.return()),
    );
    tell();
    try {
      await work(watched);
    } catch (error) {
      if (!call.isExcused) this.#witness.threw("restore", error);
      throw error;
    } finally {
      call.isOver = true;
      tell();
    }
  }

  async #follow(method: string, promise: Promise<unknown>): Promise<void> {
    const call = { method };
    this.#witness.busy(call, true);
    await promise.catch((error: unknown) => this.#witness.threw(method, error));
    this.#witness.busy(call, false);
  }
}

/** A node cuts a snapshot every 256 KiB, wherever that falls; a test's small state would always come whole. */
async function* cutUp(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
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
  throw new TypeError(`It must give a Uint8Array, not ${Object.prototype.toString.call(value)}.`);
}
