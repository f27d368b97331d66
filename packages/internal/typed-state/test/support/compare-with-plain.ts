import assert from "node:assert/strict";
import { createRandom } from "@octopii/testing";
import { applyDelta, hashState } from "../../src/index.js";
import { describeExactly, type RandomHandler, separate } from "./random-handler.js";
import { openQuery, record, restore, store } from "./states.js";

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
    assert.deepEqual(typed.runQuery(openQuery(state)), plain.runQuery(model));
    assert.equal(describeExactly(openQuery(state)), describeExactly(model));
  }
  assert.equal(hashState(restore(state)), hashState(state));
}
