import { aNumber, checkArgument } from "@octopii/common";
import type { CallOptions, QueryOptions } from "../types/call-options.js";
import type { Replicated } from "../types/replicated.js";
import type { Restorable } from "../types/state-machine.js";
import { Rejection } from "../types/state-machine.js";
import { addressTo } from "./address-to.js";
import { aTarget } from "./target-rule.js";

/** A replicated integer. */
export interface Counter extends Restorable {
  /** The value on this replica. */
  readonly value: number;
}

const name = "octopii.counter";
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Creates a counter state machine, named `octopii.counter`, that starts at 0. A command is the
 * amount to add, in decimal. A query is empty and returns the value.
 */
export function counter(): Counter {
  let value = 0;
  return {
    name,
    get value() {
      return value;
    },
    apply(command) {
      const next = value + parseAmount(command);
      if (!Number.isSafeInteger(next))
        throw new Rejection(`The counter cannot hold ${next}: the limit is ±(2^53 - 1).`);
      value = next;
      return encoder.encode(String(value));
    },
    query: () => encoder.encode(String(value)),
    getDataBytes: () => 0,
    mayGrow: () => false,
    digest: () => String(value),
    snapshot: () => [encoder.encode(String(value))],
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += decoder.decode(chunk);
      value = Number(text);
    },
  };
}

/** A typed client for {@link counter}. */
export interface CounterClient<Options extends CallOptions = CallOptions> {
  /**
   * Adds an integer, which may be negative.
   * @returns The new value.
   * @throws as `Node.propose`; a `Rejection` if the result is not a safe integer.
   */
  add(amount: number, options?: Options): Promise<number>;
  value(options?: QueryOptions): Promise<number>;
}

/**
 * Creates a client for a cluster whose state machine is `counter()`. In a session, a retried `add`
 * counts once.
 */
export function counterClient<Options extends CallOptions = CallOptions>(
  target: Replicated<Options>,
): CounterClient<Options> {
  checkArgument("counterClient()", "target", target, aTarget);
  const named = addressTo(target, name);
  return {
    async add(amount, options) {
      checkArgument("add()", "amount", amount, aNumber);
      return Number(decoder.decode(await named.propose(encoder.encode(String(amount)), options)));
    },
    async value(options) {
      return Number(
        decoder.decode(await named.query(new Uint8Array(0), { hedge: true, ...options })),
      );
    },
  };
}

function parseAmount(command: Uint8Array): number {
  const text = decoder.decode(command);
  const amount = /^-?\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(amount))
    throw new Rejection("A counter command must be a decimal integer.");
  return amount;
}
