import assert from "node:assert/strict";
import { createRandom } from "@octopii/testing";
import { applyDelta, forEachChild, hashState, isCollection, readState } from "../../src/index.ts";
import { predictRefusal } from "./predict-refusal.ts";
import { describeExactly, type RandomHandler, separate } from "./random-handler.ts";
import { openQuery, record, restore, store } from "./states.ts";

/** A query gets a view for each place of a collection, so it would not notice this. */
export function assertUnshared(stored: unknown, seen: Set<object>): void {
  if (!isCollection(stored)) return;
  assert.ok(!seen.has(stored), "A collection is in two places.");
  seen.add(stored);
  forEachChild(stored, (child) => assertUnshared(child, seen));
}

/**
 * Runs random commands and queries on a stored state, and on plain data whose shared objects are
 * copied after each command. Throws if they differ, or if a refusal is not the predicted one.
 * @returns The number of commands that were accepted.
 */
export function compareWithPlain(
  Handler: typeof RandomHandler,
  seed: string,
  steps: number,
): number {
  let model = new Handler(createRandom(seed)).createState(100);
  const declared = model;
  const initial = store(model);
  let state = initial;
  let accepted = 0;
  for (let step = 0; step < steps; step++) {
    const plain = new Handler(createRandom(seed + step));
    const typed = new Handler(createRandom(seed + step));
    const changed = separate(model);
    plain.runCommand(changed);
    const run = () => record(state, (view: object) => typed.runCommand(view), initial);
    const refusal = predictRefusal(changed, declared);
    if (refusal !== null) assert.throws(run, refusal);
    else {
      state = applyDelta(state, run()) as object;
      model = separate(changed);
      accepted++;
      assert.deepEqual(typed.runQuery(openQuery(state)), plain.runQuery(model));
    }
    assertUnshared(state, new Set());
    const writer = new Handler(createRandom(`${seed}${step}/write`));
    assert.throws(() => readState(state, (view) => writer.runWritingQuery(view)), /is read-only/);
    assert.equal(describeExactly(openQuery(state)), describeExactly(model));
  }
  assert.equal(hashState(restore(state)), hashState(state));
  return accepted;
}
