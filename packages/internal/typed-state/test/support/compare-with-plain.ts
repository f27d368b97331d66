import assert from "node:assert/strict";
import { createRandom } from "@octopii/testing";
import { applyDelta, forEachChild, hashState, isCollection } from "../../src/index.js";
import { describeExactly, overwriteBytes, type RandomHandler, separate } from "./random-handler.js";
import { openQuery, record, restore, store } from "./states.js";

/** A query gets a view for each place of a collection with bytes, so it would not notice this. */
function assertUnshared(stored: unknown, seen: Set<object>): void {
  if (!isCollection(stored)) return;
  assert.ok(!seen.has(stored), "A collection is in two places.");
  seen.add(stored);
  forEachChild(stored, (child) => assertUnshared(child, seen));
}

/** Runs random commands and queries on a stored state and on plain data. Throws if they differ. */
export function compareWithPlain(Handler: typeof RandomHandler, seed: string, steps: number): void {
  let model = new Handler(createRandom(seed)).createState(100);
  let state = store(model);
  for (let step = 0; step < steps; step++) {
    const plain = new Handler(createRandom(seed + step));
    const typed = new Handler(createRandom(seed + step));
    const changed = separate(model);
    plain.runCommand(changed);
    const run = () => record(state, (view: object) => typed.runCommand(view));
    try {
      model = separate(changed);
    } catch {
      assert.throws(run, /is a cycle/);
      continue;
    }
    state = applyDelta(state, run()) as object;
    assertUnshared(state, new Set());
    overwriteBytes(openQuery(state));
    assert.deepEqual(typed.runQuery(openQuery(state)), plain.runQuery(model));
    assert.equal(describeExactly(openQuery(state)), describeExactly(model));
  }
  assert.equal(hashState(restore(state)), hashState(state));
}
