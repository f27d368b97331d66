import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import {
  defineStateMachine,
  type Migration,
  Rejection,
  type StateMachineDefinition,
} from "../../../../packages/core/src/index.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { type Collections, changeCollections, createCollections } from "./collections.ts";

/** One release of the ledger. */
export interface Build {
  readonly release: number;
  readonly version: number;
  readonly minCallerVersion: number;
  /** Whether its last migration throws, after it has changed its draft. */
  readonly isFaulty: boolean;
}

export const firstBuild: Build = { release: 0, version: 1, minCallerVersion: 1, isFaulty: false };

export interface Ledger {
  /** The version in whose unit `total` counts. */
  version: number;
  /** The number of receipts, times ten to the power of `version`. */
  total: number;
  receipts: Map<number, string>;
  /** The last keys of `receipts`. */
  recent: number[];
  /** Changed once for each receipt. */
  collections: Collections;
}

interface Write {
  readonly caller: Build;
  readonly number: number;
  /** How far each collection grows at its peak. The same in all writes of a run. */
  readonly extraItems: number;
}

export type LedgerDefinition = StateMachineDefinition<
  { write(state: Ledger, input: Write): string },
  { count(state: Ledger, caller: Build): number }
>;

const noInput = {
  "~standard": { version: 1, validate: () => ({ issues: [{ message: "Invalid" }] }) },
} as const;

const maxRecent = 4;

/** Fails if changes were applied to the wrong state, or a migration did not run once. */
export function checkLedger({ version, total, receipts, recent }: Ledger): void {
  assert.equal(total, receipts.size * 10 ** version, "the total does not match the receipts");
  assert.deepEqual(recent, [...receipts.keys()].slice(-maxRecent));
}

const createLedger = (version: number): Ledger => ({
  version,
  total: 0,
  receipts: new Map(),
  recent: [],
  collections: createCollections(),
});

/** No deployed release has the factor, so each migration depends on its `from`. */
const declareMigration = (version: number, isFaulty: boolean): Migration<Ledger> => ({
  from: { ...createLedger(version - 1), [`factor${version}`]: 10 },
  run(state) {
    state.total *= Reflect.get(state, `factor${version}`);
    state.version = version;
    if (!isFaulty) return;
    sometimes("typed: migration failed");
    throw new Error("This migration is faulty.");
  },
});

/** Defines a release. The simulator reports a failed assertion in a handler as a violation. */
export function defineLedger(
  { release, version, minCallerVersion, isFaulty }: Build,
  onWrite?: (number: number) => void,
): LedgerDefinition {
  const checkCall = (state: { readonly version: number }, caller: Build): void => {
    assert(caller.version >= minCallerVersion, "a call ran on a version that excludes its caller");
    assert(version >= caller.minCallerVersion, "a call ran on a version that its caller excludes");
    if (caller.version < version) sometimes("typed: older caller served");
    if (caller.version > version) sometimes("typed: newer caller served");
    assert.equal(state.version, version, "a call ran on the state of another version");
    assert(caller.release <= release, "a call ran on older code than its caller's");
  };
  const migrations: Record<number, Migration> = {};
  for (let next = 2; next <= version; next++)
    migrations[next] = declareMigration(next, isFaulty && next === version);
  return defineStateMachine({
    name: "ledger",
    release,
    version,
    minCallerVersion,
    migrations,
    state: { ...createLedger(version), [`addedBy${release}`]: release } as Ledger,
    commands: {
      // `SessionFaults` calls these from a client.
      internal: { access: "internal", run: () => assert.fail("a client ran an internal command") },
      invalid: { input: noInput, run: () => assert.fail("a command ran with an invalid input") },
      write(state, { caller, number, extraItems }: Write) {
        onWrite?.(number);
        checkCall(state, caller);
        state.total += 10 ** version;
        changeCollections(state.collections, state.receipts.size, extraItems);
        // Each release refuses some writes that the others have accepted.
        if (number % 8 === release) throw new Rejection("This release refuses the number.");
        const receipt = `${Date.now()}/${Math.random() < 0.1 ? randomUUID() : release}`;
        state.receipts.set(number, receipt);
        state.recent.push(number);
        if (state.recent.length > maxRecent) state.recent.shift();
        return receipt;
      },
    },
    queries: {
      count(state, caller: Build) {
        checkCall(state, caller);
        return state.receipts.size;
      },
    },
  });
}
