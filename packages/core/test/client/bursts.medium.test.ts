import { defineService, unary } from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient } from "../../src/index.ts";

const request = Uint8Array.of(1);
const createMachine = () => ({
  apply: () => request,
  query: () => request,
  snapshot: () => [request],
  restore: async () => undefined,
});

it("completes more proposals and queries at once than a connection carries", async () => {
  const { world, nodes } = await startCluster(createMachine, { seed: 1 });
  const { transport, clock, scheduler, random } = world.process("client");
  const addresses = nodes.map(({ id }) => `n${id}:7000`);
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  for (const call of [() => client.propose(request), () => client.query(request)]) {
    const results = await world.runUntilSettled(Promise.all(Array.from({ length: 5_000 }, call)));
    expect(results).toEqual(Array(5_000).fill(request));
  }
});

it("names maxEntryBytes when a message of node.service() is too large", async () => {
  const options = { maxEntryBytes: 65_536 };
  const { world, leader, follower } = await startCluster(createMachine, { seed: 1, options });
  const service = defineService("app", { grow: unary<Uint8Array, Uint8Array>() });
  const large = new Uint8Array(1024 * 1024);
  leader().serve(service, { grow: () => large });
  const client = follower().service(service, leader().id);
  for (const sent of [large, request]) {
    const error = await world.runUntilSettled(client.grow(sent).catch((thrown) => thrown));
    expect(error.message).toMatch(/too large.*maxEntryBytes/);
  }
});

it("names no option of RPC when it rejects a call of node.service()", async () => {
  const { world, leader, follower } = await startCluster(createMachine, { seed: 1 });
  const service = defineService("app", { hang: unary<void>() });
  leader().serve(service, { hang: () => new Promise(() => undefined) });
  const client = follower().service(service, leader().id);
  const calls = Array.from({ length: 4_200 }, () => client.hang(undefined, { retry: false }));
  const error = await world.runUntilSettled(Promise.all(calls).catch((thrown) => thrown));
  expect(error).toMatchObject({ code: "OCTOPII_RPC_RESOURCE_EXHAUSTED", outcome: "failed" });
  expect(error.message).toContain("(the limit is 4096 calls). Make fewer calls at once");
});
