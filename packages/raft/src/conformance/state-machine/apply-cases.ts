import assert from "node:assert/strict";
import type { Entry } from "../../types.js";
import type { CaseTable } from "../case.js";
import { inLargerBuffer } from "../samples.js";
import type { MachineHarness } from "./harness.js";

async function deterministic(harness: MachineHarness<unknown>): Promise<void> {
  const first = await harness.create();
  const second = await harness.create();
  const { length } = harness.commands;
  assert.deepEqual(
    await second.applyTo(length),
    await first.applyTo(length),
    "two instances must return the same results",
  );
}

async function batches(harness: MachineHarness<unknown>): Promise<void> {
  for (const batch of [1, 2, 3, 7]) {
    const machine = await harness.create();
    const results = await machine.applyTo(harness.commands.length, batch);
    const whole = await (await harness.create()).applyTo(harness.commands.length);
    assert.deepEqual(results, whole, `results must not depend on batching (batch size ${batch})`);
  }
}

async function untouched(harness: MachineHarness<unknown>): Promise<void> {
  const { stateMachine } = await harness.create();
  const entries = harness.commands.map(
    (data, at): Entry => ({ index: at + 1, term: 1, kind: "command", data: new Uint8Array(data) }),
  );
  const results = await stateMachine.apply(entries);
  assert.equal(results.length, entries.length, "apply must return one result per command");
  for (const [at, { data }] of entries.entries()) {
    assert.deepEqual(
      Array.from(data),
      Array.from(harness.commands[at] ?? []),
      "apply must not modify an entry's data",
    );
  }
}

async function views(harness: MachineHarness<unknown>): Promise<void> {
  const { stateMachine } = await harness.create();
  const entries = harness.commands.map(
    (data, at): Entry => ({ index: at + 1, term: 1, kind: "command", data: inLargerBuffer(data) }),
  );
  const expected = await (await harness.create()).applyTo(harness.commands.length);
  const why =
    "on followers `data` is a view of a network frame: respect `byteOffset` and `byteLength` when using `data.buffer`";
  assert.deepEqual([...(await stateMachine.apply(entries))], expected, why);
}

/** Applying commands. */
export const applyCases: CaseTable<MachineHarness<unknown>> = {
  "returns the same results for the same commands": deterministic,
  "returns the same results for any batch size": batches,
  "does not modify commands": untouched,
  "accepts commands that are views of a larger buffer": views,
};
