import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";

const empty = new Uint8Array(0);

function createAccount(fee: number): StateMachine {
  let balance = 100;
  return {
    apply() {
      balance -= fee;
      return Uint8Array.of(balance);
    },
    query: () => Uint8Array.of(balance),
  };
}

it("refuses the queries of an outvoted node until its state is correct", async () => {
  const { run, node, restart, world } = await startCluster(() => createAccount(1));
  await restart(3, () => createAccount(5));
  await run(node(1).propose(empty));
  await world.runFor(5_000);
  const refusal = { code: "OCTOPII_UNAVAILABLE", message: expect.stringContaining("a majority") };
  for (const consistency of ["linearizable", "lease", "stale"] as const) {
    await expect(run(node(3).query(empty, { consistency, retry: false }))).rejects.toMatchObject(
      refusal,
    );
    expect([...(await run(node(2).query(empty, { consistency })))]).toEqual([99]);
  }
  await restart(3, () => createAccount(1));
  expect([...(await run(node(3).query(empty)))]).toEqual([99]);
});
