import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";
import { Group } from "./group.ts";

it.each([
  ["apply", 1],
  ["apply", 100_000],
  ["applySome", 1],
] as const)("lets %s() overwrite a command of %i bytes", async (method, length) => {
  const sums = [0, 0, 0];
  const create = (id: number): StateMachine<null> => {
    const apply: StateMachine<null>["apply"] = (commands) =>
      commands.map(({ data }) => {
        sums[id - 1] = (sums[id - 1] ?? 0) + (data.at(-1) as number);
        data.fill(0);
        return null;
      });
    return method === "apply" ? { apply } : { apply, applySome: (commands) => apply(commands) };
  };
  const group = await Group.open({ dependencies: (id) => ({ stateMachine: create(id) }) });
  const { node } = await group.elect(1);
  await group.member(3).crash();
  for (const value of [1, 2]) await group.waitFor(node.propose(new Uint8Array(length).fill(value)));
  await group.start(3);
  await group.advance(200);
  expect(sums).toEqual([3, 3, 3]);
});
