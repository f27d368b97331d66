import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";
import { copySnapshot } from "../support/typed-replica.ts";

const define = (key: number) =>
  defineStateMachine({
    name: "app",
    state: { key, total: 0 },
    commands: { add: (state) => ++state.total },
    queries: { getKey: (state) => state.key },
  });
const app = define(0);

function startWithDifferentKeys() {
  let key = 0;
  return startCluster(() => define(++key).create());
}

it.each(["linearizable", "stale"] as const)(
  "gives %s and live queries the same initial value on every node",
  async (consistency) => {
    const { run, node, nodes } = await startWithDifferentKeys();
    const readKeys = () =>
      nodes.flatMap((one) => [
        app.client(one).getKey(undefined, { consistency }),
        app
          .live(one, "getKey", undefined, { consistency })
          .next()
          .then(({ value }) => value),
      ]);
    const before = await run(Promise.all(readKeys()));
    await run(app.client(node(1)).add());
    const after = await run(Promise.all(readKeys()));
    expect([...new Set([...before, ...after])]).toEqual([expect.any(Number)]);
  },
);

it("keeps the initial value across a restart before the first command", async () => {
  const { run, node, powerCycle } = await startWithDifferentKeys();
  const key = await run(app.client(node(1)).getKey());
  await powerCycle([1, 2, 3], 0, app.create);
  expect(await run(app.client(node(1)).getKey())).toBe(key);
});

it("answers no query from a snapshot that precedes the initial state", async () => {
  const replica = app.create();
  await copySnapshot(app.create(), replica);
  const query = async (request: Uint8Array) => replica.query(request);
  await expect(app.client({ propose: query, query }).getKey()).rejects.toMatchObject({
    code: "OCTOPII_UNAVAILABLE",
    message: expect.stringContaining("has not applied the initial state yet"),
  });
});
