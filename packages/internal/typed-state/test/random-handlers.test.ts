// A short run of the generator. core's plain-collections test runs it longer, on whole replicas.
import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { applyDelta, hashState } from "../src/index.js";
import { describeExactly, RandomHandler, separate } from "./support/random-handler.js";
import { openQuery, record, restore, store } from "./support/states.js";

const createHandler = (seed: string) => new RandomHandler(createRandom(seed));

it.each(["a", "b", "c", "d"])("behaves as plain data does, with seed %s", (seed) => {
  let model = createHandler(seed).createState(100);
  let state = store(model);
  for (let step = 0; step < 25; step++) {
    const [plain, typed] = [createHandler(seed + step), createHandler(seed + step)];
    const changed = separate(model);
    plain.runCommand(changed);
    const run = () => record(state, (view: object) => typed.runCommand(view));
    try {
      model = separate(changed);
    } catch {
      expect(run).toThrow("is a cycle");
      continue;
    }
    state = applyDelta(state, run()) as object;
    expect(typed.runQuery(openQuery(state))).toEqual(plain.runQuery(model));
    expect(describeExactly(openQuery(state))).toBe(describeExactly(model));
  }
  expect(hashState(restore(state))).toBe(hashState(state));
});
