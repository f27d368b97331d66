import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";

/** Adds bytes, and returns every result in the same buffer. A query adds without storing. */
function createAdder(): StateMachine {
  const result = Buffer.alloc(1);
  let sum = 0;
  return {
    apply(command) {
      sum += command[0] as number;
      return result.fill(sum);
    },
    query: (request) => result.fill(sum + (request[0] as number)),
  };
}

it.each(["leader", "follower"] as const)("copies arguments and results on a %s", async (role) => {
  const cluster = await startCluster(createAdder);
  const node = cluster[role]();
  const buffer = Buffer.alloc(1);
  const sums = [1, 2, 3].map((value) => node.propose(buffer.fill(value)));
  expect([...Buffer.concat(await cluster.run(Promise.all(sums)))]).toEqual([1, 3, 6]);
  const queries = [10, 20].map((value) => node.query(buffer.fill(value)));
  expect([...Buffer.concat(await cluster.run(Promise.all(queries)))]).toEqual([16, 26]);
});

it("commits the original command if its buffer is reused after a timeout", async () => {
  const { run, leader, world, isolateLeader } = await startCluster(createAdder);
  const node = leader();
  const buffer = Buffer.of(1);
  await run(node.propose(Buffer.of(0)));
  isolateLeader();
  await expect(run(node.propose(buffer, { timeoutMs: 20 }))).rejects.toMatchObject({
    outcome: "unknown",
  });
  world.network.heal();
  expect([...(await run(node.propose(buffer.fill(10))))]).toEqual([11]);
});

it("retries a session's original command on the next leader", async () => {
  const { run, leader, follower, crash } = await startCluster(createAdder);
  const session = await run(follower().openSession());
  const buffer = Buffer.of(1);
  crash(leader().id);
  const sum = session.propose(buffer);
  buffer.fill(10);
  expect([...(await run(sum))]).toEqual([1]);
});
