import {
  type ApplyContext,
  type CallOptions,
  Rejection,
  type Replicated,
} from "../../src/index.ts";
import type { Restorable } from "../../src/types/state-machine.ts";
import { bytes, text } from "./nodes.ts";

/** A replicated integer. */
export interface Counter extends Restorable {
  readonly value: number;
  apply(command: Uint8Array, context: ApplyContext): Uint8Array;
  query(request: Uint8Array): Uint8Array;
}

const name = "counter";

/** Creates a counter that starts at 0. A command is the amount to add, in decimal. */
export function counter(): Counter {
  let value = 0;
  return {
    name,
    get value() {
      return value;
    },
    apply(command) {
      const amount = text(command) ?? "";
      if (!/^-?\d+$/.test(amount)) throw new Rejection("A command must be a decimal integer.");
      value += Number(amount);
      return bytes(String(value));
    },
    query: () => bytes(String(value)),
    digest: () => String(value),
    snapshot: () => [bytes(String(value))],
    async restore(chunks) {
      let digits = "";
      for await (const chunk of chunks) digits += text(chunk);
      value = Number(digits);
    },
  };
}

/** Creates a typed client for {@link counter}. */
export function counterClient<Options extends CallOptions>(target: Replicated<Options>) {
  return {
    async add(amount: number, options?: Options): Promise<number> {
      const named = { ...options, stateMachine: name } as Options;
      return Number(text(await target.propose(bytes(String(amount)), named)));
    },
    async value(): Promise<number> {
      return Number(text(await target.query(bytes(""), { stateMachine: name })));
    },
  };
}
