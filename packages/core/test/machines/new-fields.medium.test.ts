import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";

/** Each process has another initial `key`, as it would with `randomUUID()`. */
const define = (fields: { key?: string }, release = 0) =>
  defineStateMachine({
    name: "app",
    release,
    state: { total: 0, ...fields },
    commands: { add: (state) => ++state.total },
    queries: { getKey: (state) => state.key },
  });
const old = define({});

it.each([0, 1])(
  "answers only from a logged field during a deploy of release %i",
  async (release) => {
    const { run, node, restart, world } = await startCluster(old.create);
    await run(old.client(node(1)).add());
    await run(node(1).transferLeadership(1));
    const app = define({ key: "" }, release);
    const keys: unknown[] = [];
    for (const id of [3, 2, 1]) {
      await restart(id, define({ key: `key ${id}` }, release).create);
      await world.runFor(2_000);
      for (const consistency of ["stale", "linearizable"] as const)
        keys.push(await run(app.client(node(id)).getKey(undefined, { consistency })));
    }
    await run(app.client(node(1)).add());
    for (const id of [1, 2, 3]) keys.push(await run(app.client(node(id)).getKey()));
    // With the same release, the old leader answers until it is replaced, and has no key.
    const answers = release === 0 ? keys.slice(4) : keys;
    expect(answers[0]).toMatch(/^key/);
    expect(new Set(answers).size).toBe(1);
    for (const key of keys) expect([undefined, answers[0]]).toContain(key);
  },
);

it("keeps a field that was only read across a restart", async () => {
  const { run, node, restart } = await startCluster(old.create, { size: 1 });
  await run(old.client(node(1)).add());
  for (const key of ["first", "second"]) {
    await restart(1, define({ key }).create);
    expect(await run(old.client(node(1)).getKey(undefined, { timeoutMs: 900 }))).toBe("first");
  }
});
