import { inspect } from "node:util";
import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine } from "../../src/index.ts";
import { encodeCall } from "../../src/machines/typed/call-codec.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { CoreError } from "../../src/types/errors.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

const list = defineStateMachine({
  name: "list",
  state: { items: [] as string[] },
  commands: {
    push({ items }, item: string) {
      items.push(item);
      return item;
    },
  },
  queries: { all: ({ items }) => items },
});
const settle = (call: Promise<unknown>) => call.catch((error: unknown) => error);

async function start() {
  const cluster = await startCluster(list.create);
  // Wait for the initial state, so that a short deadline does not expire before it.
  await cluster.run(list.client(cluster.leader()).all());
  const host = cluster.world.process("client", { identity: asClient() });
  const addresses = members.map(({ address }) => address);
  function slowDownDisks(ms: number): void {
    for (const { id } of members)
      cluster.getProcess(id).disk.configure({ syncLatency: { minMs: ms, meanMs: ms } });
  }
  return { ...cluster, client: createClient({ addresses }, getSystem(host)), slowDownDisks };
}

it("does not mistake the reason of an abort for a refusal of the command", async () => {
  const { run, world, follower, leader, crash, slowDownDisks } = await start();
  const node = follower();
  const calls = list.client(node);
  await run(calls.push("first"));
  // An unknown outcome keeps the later sequences in the session's range.
  slowDownDisks(20);
  await run(settle(calls.push("unknown", { timeoutMs: 10 })));
  await world.runFor(200);
  crash(leader().id);
  await world.runUntil(() => node.leader === null);
  const { lastIndex } = node.status();
  const controller = new AbortController();
  const aborted = settle(calls.push("aborted", { signal: controller.signal }));
  await world.runUntil(() => node.status().lastIndex === lastIndex + 2);
  controller.abort(new CoreError("OCTOPII_UNAVAILABLE", "Another call has failed."));
  expect(await run(aborted)).toMatchObject({ name: "AbortError", cause: controller.signal.reason });
  expect(await run(calls.push("next"))).toBe("next");
  expect(await run(calls.all())).toContain("next");
});

it("keeps the replicas equal after a sequence that a snapshot cannot hold", async () => {
  const { run, world, client, follower, restart, nodes } = await start();
  const { id: session } = await run(client.openSession());
  const command = encodeCall({ name: "push", input: "hostile", release: null });
  const encode = () =>
    encodeSessionCommand({ session, sequence: 1, lowestPendingSequence: 1, position: 1, command });
  await run(settle(client.call(proposeMethod, encode().fill(0xff, 22, 30))));
  await world.runFor(200);
  const { id } = follower();
  await run(follower().snapshot());
  await run((await restart(id)).transferLeadership(id));
  await world.runFor(200);
  await run(client.call(proposeMethod, encode()));
  await run(list.client(client).push("honest"));
  for (const node of nodes)
    expect(await run(list.client(node).all())).toEqual(["hostile", "honest"]);
});

it("keeps the session's ID out of an error, which applications log and pass on", async () => {
  const { run, client, slowDownDisks } = await start();
  const session = await run(client.openSession());
  slowDownDisks(50);
  const again = await run(settle(list.client(session).push("a", { timeoutMs: 30 })));
  expect(again).toMatchObject({ outcome: "unknown" });
  expect(inspect(again, { depth: null })).not.toContain(String(session.id));
  await run(list.client(session).push("a", { again }));
  expect(await run(list.client(session).all())).toEqual(["a"]);
});

it("refuses `again` after a wrapper has sent the command without its options", async () => {
  const { run, world, client, slowDownDisks } = await start();
  await run(list.client(client).push("first"));
  const calls = list.client({
    propose: (command) => client.propose(command, { timeoutMs: 30 }),
    query: (request) => client.query(request),
  });
  slowDownDisks(50);
  const again = await run(settle(calls.push("once")));
  expect(again).toMatchObject({ outcome: "unknown" });
  const refusal = await run(settle(calls.push("once", { again })));
  await world.runFor(500);
  expect(await run(calls.all())).toEqual(["first", "once"]);
  expect(refusal).toMatchObject({ code: "OCTOPII_CORE_SESSION_EXPIRED", outcome: "unknown" });
});
