import type { Access, StandardSchema } from "@octopii/interfaces";
import { createRpc } from "@octopii/rpc";
import {
  asClient,
  getAddress,
  getSystem,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine } from "../../src/index.ts";
import { callByName } from "../../src/machines/typed/call-by-name.ts";
import { decodeResult, encodeCall } from "../../src/machines/typed/call-codec.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

const issues = [{ path: ["amount"], message: "Expected a number" }];
const input: StandardSchema<number> = {
  "~standard": {
    version: 1,
    validate: (value) => (typeof value === "number" ? { value } : { issues }),
  },
};

const defineBank = (access: Access, release = 0) =>
  defineStateMachine({
    name: "bank",
    release,
    state: { balance: 0 },
    commands: {
      deposit: {
        input,
        access,
        run(state, amount) {
          state.balance += amount;
        },
      },
    },
    queries: { getSum: { input, run: ({ balance }, amount) => balance + amount } },
  });

/** The callers' copy restricts nothing. */
const bank = defineBank("read-write");
const deposit = encodeCall({ name: "deposit", input: 1, release: null });
const denied = { code: "OCTOPII_PERMISSION_DENIED", outcome: "failed" };

function connectAs({ world }: TestCluster, role: string) {
  const system = getSystem(world.process(role, { identity: asClient(role) }));
  return { system, client: createClient({ addresses: [1, 2, 3].map(getAddress) }, system) };
}

it("refuses the invalid input of a command, a query and a live query", async () => {
  const cluster = await startCluster(bank.create);
  const { run, leader, follower, logs } = cluster;
  const details = { issues: [{ path: "amount", message: "Expected a number" }] };
  const invalid = { code: "OCTOPII_INVALID_INPUT", outcome: "failed", details };
  const text = "5" as never;
  for (const target of [leader(), follower(), connectAs(cluster, "read-write").client]) {
    await expect(run(bank.client(target).deposit(text))).rejects.toMatchObject(invalid);
    await expect(run(bank.client(target).getSum(text))).rejects.toMatchObject(invalid);
    await expect(run(bank.live(target, "getSum", text).next())).rejects.toMatchObject(invalid);
    await run(bank.client(target).deposit(1));
  }
  expect(await run(bank.client(leader()).getSum(0))).toBe(3);
  expect(logs.join()).not.toContain("failed");
});

it.each([
  ["internal", "admin", false],
  ["internal", "read-write", false],
  ["admin", "read-write", false],
  ["admin", "admin", true],
] as const)(
  "applies the access %s to the role %s on every route",
  async (access, role, isAllowed) => {
    const cluster = await startCluster(defineBank(access).create);
    const { run, leader, follower, logs } = cluster;
    const { client, system } = connectAs(cluster, role);
    const session = await run(client.openSession());
    const routes: (() => Promise<unknown>)[] = [
      () => bank.client(client).deposit(1),
      () => bank.client(session).deposit(1),
      () => callByName(client, "deposit", 1),
    ];
    for (const node of [leader(), follower()]) {
      await run(bank.client(node).deposit(100));
      const { clock, scheduler, transport } = system;
      const connection = await run(transport.connect(getAddress(node.id)));
      const rpc = createRpc({ clock, scheduler }).client(connection);
      const header = { session: session.id, sequence: 10 + node.id, lowestPendingSequence: 1 };
      const resent = encodeSessionCommand(
        { ...header, position: 10 + routes.length, command: deposit },
        true,
      );
      await expect(run(rpc.call(proposeMethod, deposit))).rejects.toThrow("too old");
      routes.push(() => rpc.call(proposeMethod, resent).then(decodeResult));
      const asMembersOwn = { metadata: { "octopii.forwarded": "" } };
      await expect(run(rpc.call(proposeMethod, deposit, asMembersOwn))).rejects.toThrow("denied");
    }
    for (const call of routes) {
      if (isAllowed) await run(call());
      else await expect(run(call())).rejects.toMatchObject(denied);
    }
    expect(await run(bank.client(client).getSum(-200))).toBe(isAllowed ? routes.length : 0);
    expect(logs.join()).toContain(`Administrative operation ${isAllowed ? "allowed" : "denied"}`);
  },
);

it("applies a stricter access once the new code leads", async () => {
  const cluster = await startCluster(bank.create);
  const calls = bank.client(connectAs(cluster, "read-write").client);
  await cluster.run(calls.deposit(1));
  const upgraded = await cluster.restart(cluster.follower().id, defineBank("internal", 1).create);
  await cluster.world.runUntil(() => upgraded.isLeader);
  await expect(cluster.run(calls.deposit(1))).rejects.toMatchObject(denied);
});

const run = () => 0;
const empty = { name: "a", state: {}, commands: {}, queries: {} };

it("fails a command whose schema is asynchronous", async () => {
  const validate = async (value: unknown) => ({ value });
  const commands = { a: { input: { "~standard": { version: 1 as const, validate } }, run } };
  const client = defineStateMachine({ ...empty, commands }).testClient();
  await expect(client.a(1)).rejects.toThrow("must be synchronous");
});

it.each<[string, object]>([
  ["has no access", { queries: { a: { access: "admin", run } } }],
  ["access must be", { commands: { a: { input, access: undefined, run } } }],
  ["is not one of", { commands: { a: { input, role: "admin", run } } }],
  ["Standard Schema", { commands: { a: { run } } }],
  ["synchronous function", { commands: { a: { input, run: async () => 0 } } }],
])("refuses an invalid handler: %s", (message, change) => {
  expect(() => defineStateMachine({ ...empty, ...change })).toThrow(message);
});
