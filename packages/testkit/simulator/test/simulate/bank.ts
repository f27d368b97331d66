import type { Replicated, StateMachine } from "@octopii/core";
import type { Model } from "../../src/index.ts";
import type { Workload } from "../../src/service/service.ts";

/**
 * A user's state machine: one account. `deposit` gives the new balance; a query gives the balance.
 */
export class Account implements StateMachine {
  #balance = 0;
  readonly #restoreTo: (balance: number) => number;

  /** @param restoreTo - maps the balance on restore, to plant a bug. Default: identity. */
  constructor(restoreTo: (balance: number) => number = (balance) => balance) {
    this.#restoreTo = restoreTo;
  }

  get balance(): number {
    return this.#balance;
  }

  apply(command: Uint8Array): Uint8Array {
    this.#balance += decode(command);
    return encode(this.#balance);
  }

  query(): Uint8Array {
    return encode(this.#balance);
  }

  *snapshot(): Generator<Uint8Array> {
    yield encode(this.#balance);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes: number[] = [];
    for await (const chunk of chunks) bytes.push(...chunk);
    this.#balance = this.#restoreTo(decode(new Uint8Array(bytes)));
  }
}

/** An operation of a bank client. */
export type BankInput = { readonly deposit: number } | "balance";

const model: Model<number, BankInput, number> = {
  name: "account",
  init: () => 0,
  step: (balance, input, output) => {
    const next = input === "balance" ? balance : balance + input.deposit;
    return output === undefined || output === next ? next : null;
  },
  isReadOnly: (input) => input === "balance",
};

/** Deposits distinct amounts and reads the balance. */
export const bankWorkload: Workload<BankInput, number> = {
  next: ({ random, number }) => (random.chance(1, 2) ? "balance" : { deposit: number }),
  call: async (cluster: Replicated, input, consistency) =>
    decode(
      input === "balance"
        ? await cluster.query(new Uint8Array(), { consistency })
        : await cluster.propose(encode(input.deposit)),
    ),
  model,
  finalReads: () => ["balance"],
};

function encode(amount: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, amount);
  return bytes;
}

const decode = (bytes: Uint8Array): number =>
  new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0);

/** A workload whose model expects exactly these deposits to be rejected. */
export function createRejectingWorkload(
  shouldReject: (amount: number) => boolean,
): Workload<BankInput, number> {
  const rejected = -1;
  const step: typeof model.step = (balance, input, output) => {
    if (input === "balance" || !shouldReject(input.deposit))
      return model.step(balance, input, output);
    return output === undefined || output === rejected ? balance : null;
  };
  return { ...bankWorkload, model: { ...model, step }, rejectionToOutput: () => rejected };
}
