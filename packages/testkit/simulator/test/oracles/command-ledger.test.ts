import { expect, it } from "vitest";
import { CommandLedger } from "../../src/oracles/command-ledger.ts";

/** The same command was proposed twice, and applied at two entries by two nodes. */
function twice(): CommandLedger {
  const ledger = new CommandLedger();
  for (const index of [1, 2]) {
    ledger.proposed("add");
    for (const node of [1, 2]) ledger.applied(node, index, "add", "done");
  }
  return ledger;
}

it("allows a command to be applied only as often as it could have succeeded", () => {
  expect(() => twice().applied(1, 3, "add", "done")).toThrow(/^exactly once/);
  expect(() => twice().failed("add")).toThrow(/^failed write/);
});

it("matches each response to a distinct entry with that result", () => {
  const ledger = twice();
  expect(() => ledger.responded("add", "other")).toThrow(/^acknowledged write/);
  expect([ledger.responded("add", "done"), ledger.responded("add", "done")]).toEqual([2, 1]);
  expect(() => ledger.responded("add", "done")).toThrow(/^acknowledged write/);
});

it("detects different results for one entry", () => {
  expect(() => twice().applied(3, 2, "add", "other")).toThrow(/^equal results/);
});
