import { expect, it } from "vitest";
import { type MachineState, reachesBootstrapLimit } from "../../src/cluster/bootstrap-limit.ts";

const list = (...ids: number[]) => ({
  members: ids.map((id) => ({ id, address: `n${id}:7000` })),
  join: false,
});
const joining = (...ids: number[]) => ({ ...list(...ids), join: true });
const empty = (options: MachineState["options"]) => ({ options, hasHistory: false });

it("covers a list whose nodes are all empty", () => {
  expect(reachesBootstrapLimit(empty(list(1, 2)), list(1, 2), [empty(list(2, 1))])).toBe(true);
});

it("covers a node that gets a list of one while it is empty", () => {
  expect(reachesBootstrapLimit(empty(list(1)), list(1, 2), [])).toBe(true);
});

it.each([
  ["has data", { options: list(1, 2), hasHistory: true }],
  ["joins", empty(joining(1, 2))],
  ["has another list", empty(list(1, 2, 3))],
])("does not cover a list with a node that %s", (_, other) => {
  expect(reachesBootstrapLimit(empty(list(1, 2)), list(1, 2), [other])).toBe(false);
});

it("does not cover a list of one that the node has accepted", () => {
  expect(reachesBootstrapLimit(empty(list(1)), list(1), [])).toBe(false);
  expect(reachesBootstrapLimit(empty(list(4)), joining(4), [])).toBe(false);
});
