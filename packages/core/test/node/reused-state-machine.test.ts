import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { bytes } from "../support/nodes.ts";

function createCounter() {
  const state = { count: 0 };
  const apply = () => Uint8Array.of(++state.count);
  return { state, machine: { apply, query: () => Uint8Array.of(state.count) } };
}

it("refuses to replay the log into the state machine of an earlier node", async () => {
  const { state, machine } = createCounter();
  const { run, node, restart } = await startCluster(() => machine, { size: 1 });
  await run(node(1).propose(bytes("add")));
  await expect(restart(1)).rejects.toThrow("already used this stateMachine");
  expect(state.count).toBe(1);
});

it("restarts with the same state machine if it has reset()", async () => {
  const { state, machine } = createCounter();
  const resettable = { ...machine, reset: () => void Object.assign(state, { count: 0 }) };
  const { run, node, restart } = await startCluster(() => resettable, { size: 1 });
  await run(node(1).propose(bytes("add")));
  await restart(1);
  expect(await run(node(1).propose(bytes("add")))).toEqual(Uint8Array.of(2));
});

it("refuses to share a state machine between members, even if it has reset()", async () => {
  const shared = { ...createCounter().machine, reset: () => undefined };
  await expect(startCluster(() => shared)).rejects.toThrow("already used this stateMachine");
});
