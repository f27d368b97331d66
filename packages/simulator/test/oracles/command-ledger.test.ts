import { expect, it } from "vitest";
import { CommandLedger } from "../../src/oracles/command-ledger.js";

/** The same command was proposed twice, and applied at two entries by two nodes. */
function twice(): CommandLedger {
  const ledger = new CommandLedger();
  for (const index of [1, 2]) {
    ledger.proposed("add");
    for (const node of [1, 2]) ledger.applied(node, index, "add", "done");
  }
  return ledger;
}

it("lets equal commands be applied as often as they were proposed and did not fail", () => {
  expect(() => twice().applied(1, 3, "add", "done")).toThrow(/^exactly once/);
  expect(() => twice().failed("add")).toThrow(/^failed write/);
});

it("wants an entry of its own for each answer, with that result", () => {
  const ledger = twice();
  expect(() => ledger.answered("add", "other")).toThrow(/^acknowledged write/);
  expect([ledger.answered("add", "done"), ledger.answered("add", "done")]).toEqual([2, 1]);
  expect(() => ledger.answered("add", "done")).toThrow(/^acknowledged write/);
});

it("wants one result of an entry", () => {
  expect(() => twice().applied(3, 2, "add", "other")).toThrow(/^equal results/);
});
