import {
  defineStateMachine,
  Rejection,
  type Replicated,
  type StateMachine,
  type TypedCommandOptions,
} from "../../../../packages/core/src/index.ts";
import { readState } from "../typed/read-state.ts";

export interface Append {
  /** Contains no space. */
  readonly word: string;
  readonly isRejected?: boolean;
  /** Makes the command large. */
  readonly padding?: string;
}

/** A state machine that lists the words of its commands. Each returns the journal's length. */
export interface Journal {
  create(version: number): StateMachine;
  append(target: Replicated, input: Append, options: TypedCommandOptions): Promise<number>;
  read(machine: StateMachine): string[];
}

function append(state: { text: string }, { word, isRejected }: Append): number {
  if (isRejected) throw new Rejection("The word is rejected.");
  state.text += ` ${word}`;
  return state.text.length;
}

const define = (version: number) =>
  defineStateMachine({
    name: "journal",
    version,
    minCallerVersion: 1,
    migrations: version === 1 ? {} : { 2: { from: { text: "" }, run: () => undefined } },
    // No jump of the clocks may let a key expire.
    idempotency: { retentionMs: 2 ** 42 },
    state: { text: "" },
    commands: { append },
    queries: {},
  });

const first = define(1);
const toWords = (text = ""): string[] => text.split(" ").slice(1);

export const typedJournal: Journal = {
  create: (version) => define(version).create(),
  append: (target, input, options) => first.client(target).append(input, options),
  read: (machine) => toWords((readState(machine) as { text: string } | null)?.text),
};

const decode = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

export const handWrittenJournal: Journal = {
  create() {
    const state = { text: "" };
    return {
      apply: (command) => Buffer.from(String(append(state, JSON.parse(decode(command))))),
      query: () => Buffer.from(state.text),
      snapshot: () => [Buffer.from(state.text)],
      async restore(chunks) {
        state.text = "";
        for await (const chunk of chunks) state.text += decode(chunk);
      },
    };
  },
  append: async (target, input, options) =>
    Number(decode(await target.propose(Buffer.from(JSON.stringify(input)), options))),
  read: (machine) => toWords(decode(machine.query(new Uint8Array(0)) as Uint8Array)),
};
