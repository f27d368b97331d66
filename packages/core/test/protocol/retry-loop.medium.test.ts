import { getSystem, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { CoreError, createClient, defineStateMachine, Rejection } from "../../src/index.ts";
import { counter } from "../support/counter.ts";
import { bytes } from "../support/nodes.ts";

it.each(["leader", "follower", "client"] as const)(
  "ends a loop with `again` once its %s has closed",
  async (via) => {
    const { world, run, leader, follower } = await startCluster(counter);
    const addresses = members.map(({ address }) => address);
    const client = () => createClient({ addresses }, getSystem(world.process("client")));
    const host = { leader, follower, client }[via]();
    const session = await run(host.openSession());
    const propose = (again?: unknown) =>
      run(session.propose(bytes("1"), { again, timeoutMs: 100 }).catch((error: unknown) => error));
    world.network.isolate(`n${leader().id}`);
    let error = await propose();
    expect(error).toMatchObject({ outcome: "unknown" });
    await run(host.close());
    for (const code of ["OCTOPII_CLOSED", "OCTOPII_CORE_SESSION_EXPIRED"]) {
      error = await propose(error);
      expect(error).toMatchObject({ code, outcome: "unknown" });
    }
    expect(await propose(error)).toBeInstanceOf(TypeError);
  },
);

it.each([
  { again: new Rejection("No.") },
  { again: new Error("Other.") },
  { again: new CoreError("OCTOPII_TIMEOUT", "", { outcome: "unknown", details: { sequence: 1 } }) },
  { again: new CoreError("OCTOPII_BUSY", "Busy."), signal: AbortSignal.abort() },
])("rejects a call with `again` in a later turn (%#)", async (options) => {
  const app = defineStateMachine({
    name: "app",
    state: {},
    commands: { run: () => 1 },
    queries: {},
  });
  let hasYielded = false;
  setImmediate(() => {
    hasYielded = true;
  });
  expect(
    await app
      .testClient()
      .run(undefined, options)
      .catch(() => hasYielded),
  ).toBe(true);
});

it("delays a typed client's refusal with the scheduler of its node, client or session", async () => {
  const { world, run, leader } = await startCluster(counter);
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, getSystem(world.process("client")));
  const app = defineStateMachine({
    name: "app",
    state: {},
    commands: { run: () => 1 },
    queries: {},
  });
  const again = new Error("Other.");
  for (const target of [leader(), client, await run(client.openSession())]) {
    let isSettled = false;
    const refused = app
      .client(target)
      .run(undefined, { again, idempotencyKey: 1 as never })
      .catch(() => (isSettled = true));
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    expect(isSettled).toBe(false);
    expect(await run(refused)).toBe(true);
  }
});
