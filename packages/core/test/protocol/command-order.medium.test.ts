import { sleep } from "@octopii/common";
import { getSystem, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  defineStateMachine,
  Rejection,
  type Replicated,
  type SessionCallOptions,
  type StateMachine,
} from "../../src/index.ts";
import { encodeCall } from "../../src/machines/typed/call-codec.ts";
import {
  decodeEnvelope,
  decodeWithdrawal,
  encodeClose,
  encodeExpire,
} from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { RetryTimers } from "../../src/protocol/retry-timers.ts";
import { ClientSession } from "../../src/protocol/session.ts";
import { bytes, text } from "../support/nodes.ts";
import { captureError } from "../support/promises.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

type Target = Replicated<SessionCallOptions>;

const list = defineStateMachine({
  name: "list",
  state: { items: [] as number[] },
  commands: {
    push(state, item: number) {
      if (item < 0) throw new Rejection("Negative.");
      state.items.push(item);
      return `pushed ${item}`;
    },
  },
  queries: { all: ({ items }) => items },
});

function createList(): StateMachine {
  const items: number[] = [];
  return {
    apply(command) {
      items.push(Number(text(command)));
      return bytes(`pushed ${text(command)}`);
    },
    query: () => bytes(JSON.stringify(items)),
  };
}

const machines = {
  typed: {
    create: list.create,
    push: (target: Target, item: number, options?: SessionCallOptions) =>
      list.client(target).push(item, options),
    read: (target: Target) => list.client(target).all(),
  },
  "hand-written": {
    create: createList,
    push: (target: Target, item: number, options?: SessionCallOptions) =>
      target.propose(bytes(String(item)), options).then(text),
    read: async (target: Target) => JSON.parse(text(await target.query(bytes(""))) ?? ""),
  },
};
type Kind = keyof typeof machines;

const range = (length: number, first = 0): number[] =>
  Array.from({ length }, (_, at) => first + at);

async function start(kind: Kind, maxClusterVersion = 4, size = 3) {
  const { create, push, read } = machines[kind];
  const cluster = await startCluster(create, { size, dependencies: { maxClusterVersion } });
  const system = getSystem(cluster.world.process("client"));
  const client = createClient(
    { addresses: members.slice(0, size).map((one) => one.address) },
    system,
  );
  /** Delays a session's requests on their way to the cluster, and counts its commands. */
  const link = { sent: 0, losesWithdrawals: false, getDelayMs: (_position: number): number => 0 };
  const session = new ClientSession({
    ...system,
    retryTimers: new RetryTimers(system.scheduler),
    requestTimeoutMs: 10_000,
    findCommandError: () => null,
    query: (request, options) => client.query(request, options),
    send(data, limits) {
      if (link.losesWithdrawals && decodeWithdrawal(data) !== null)
        return new Promise(() => undefined);
      const envelope = decodeEnvelope(data);
      if (envelope.kind === "command") link.sent++;
      const delayMs = envelope.kind === "command" ? link.getDelayMs(envelope.position) : 0;
      // A request that is under way still arrives after its call has been aborted.
      const response = sleep(system.scheduler, delayMs).then(() =>
        client.call(proposeMethod, data, { timeoutMs: limits.timeoutMs, retry: false }),
      );
      return new Promise((resolve, reject) => {
        limits.signal?.addEventListener("abort", () => reject(limits.signal?.reason));
        response.then(resolve, reject);
      });
    },
  });
  return { ...cluster, client, session, link, push, read: () => cluster.run(read(client)) };
}

describe.each(["typed", "hand-written"] as const)("commands of a %s machine", (kind) => {
  it.each(["leader", "follower", "client"] as const)(
    "keep the order of a %s through a handover and a crash",
    async (role) => {
      const cluster = await start(kind);
      const { world, run, push, read } = cluster;
      const caller = role === "client" ? cluster.client : cluster[role]();
      const successor = cluster.nodes.find((node) => node !== caller && !node.isLeader)?.id ?? 0;
      const calls: Promise<unknown>[] = [];
      for (const item of range(300)) {
        if (item === 50) calls.push(cluster.leader().transferLeadership(successor));
        if (item === 200) world.process(`n${successor}`).kill();
        calls.push(push(caller, item));
        if (item % 2 === 0) await world.runFor(item < 200 ? 1 : 20);
      }
      await run(Promise.all(calls));
      expect(await read()).toEqual(range(300));
    },
  );

  it("are sent once each over a link that shuffles them", async () => {
    const { run, session, link, push, read } = await start(kind);
    link.getDelayMs = (position) => (position * 7_919) % 101;
    await run(Promise.all(range(1_200).map((item) => push(session, item))));
    expect(await read()).toEqual(range(1_200));
    expect(link.sent).toBe(1_200);
  });

  it("are sent twice at most, however long the one before them takes", async () => {
    const { run, session, link, push, read } = await start(kind);
    link.getDelayMs = (position) => (position === 1 ? 8_000 : 0);
    await run(Promise.all(range(100).map((item) => push(session, item))));
    expect(await read()).toEqual(range(100));
    expect(link.sent).toBe(1 + 2 * 99);
  });

  it.each([
    ["at once", false, 15],
    ["soon, if its withdrawal is lost", true, 400],
  ])("pass an aborted one %s, which never lands after them", async (_when, isLost, maxMs) => {
    const { world, run, session, link, push, read } = await start(kind);
    await run(push(session, 0));
    link.losesWithdrawals = isLost;
    link.getDelayMs = (position) => (position === 2 ? 2_000 : 0);
    const controller = new AbortController();
    const aborted = captureError(push(session, 1, { signal: controller.signal }));
    const later = Promise.all([push(session, 2), push(session, 3)]);
    await world.runFor(50);
    controller.abort("stop");
    const abortedAt = world.now();
    await run(later);
    expect(world.now() - abortedAt).toBeLessThan(maxMs);
    await world.runFor(3_000);
    expect([await aborted, await read()]).toEqual(["stop", [0, 2, 3]]);
  });

  it("are retried with `again` in the order of those calls, once each", async () => {
    const { world, run, client, push, read } = await start(kind);
    await run(push(client, 0));
    await world.runFor(100);
    const fault = world.network.isolate("client");
    const errors = await run(
      Promise.all([1, 2].map((item) => captureError(push(client, item, { timeoutMs: 2_000 })))),
    );
    expect(errors).toMatchObject([{ outcome: "unknown" }, { outcome: "unknown" }]);
    fault.heal();
    await run(push(client, 3));
    const retries = [2, 1].map((item) => push(client, item, { again: errors[item - 1] }));
    await run(Promise.all([...retries, push(client, 4)]));
    expect(await read()).toEqual([0, 3, 2, 1, 4]);
  });

  it("keep their order while more than a window of them moves to a new session", async () => {
    const { run, client, session, link, push, read } = await start(kind);
    await run(push(session, 0));
    await run(client.call(proposeMethod, encodeClose(session.id)));
    link.getDelayMs = (position) => (position * 7_919) % 31;
    await run(Promise.all(range(1_100, 1).map((item) => push(session, item))));
    expect(await read()).toEqual(range(1_101));
  });

  it("keep their order after the cluster's version has risen", async () => {
    const cluster = await start(kind, 3);
    const { world, run, client, push, read } = cluster;
    await run(push(client, 0));
    for (const { id } of members)
      await cluster.startNode(id, { dependencies: { maxClusterVersion: 4 } });
    await world.runUntil(() => cluster.nodes.every((node) => node.status().clusterVersion === 4));
    const calls: Promise<unknown>[] = [];
    for (const item of range(200, 1)) {
      if (item % 50 === 1) calls.push(client.transferLeadership(cluster.follower().id));
      calls.push(push(client, item));
      if (item % 4 === 0) await world.runFor(1);
    }
    await run(Promise.allSettled(calls));
    expect(await read()).toEqual(range(201));
  });
});

it("lets the valid commands of a burst pass the refused ones in two rounds", async () => {
  const { world, run, session, link, push, read } = await start("typed");
  await run(push(session, 0));
  link.getDelayMs = () => 40;
  const refused = [
    encodeCall({ name: "missing", input: null, release: null }),
    bytes("not a call"),
  ];
  const startedAt = world.now();
  const calls = range(200, 1).flatMap((item) => [
    captureError(session.propose(refused[item % 2] as Uint8Array)),
    captureError(push(session, -1)),
    push(session, item),
  ]);
  await run(Promise.all(calls));
  expect(world.now() - startedAt).toBeLessThan(200);
  expect(link.sent).toBeLessThanOrEqual(1 + 2 * calls.length);
  expect(await read()).toEqual(range(201));
});

it("drops a result within ten minutes, and then logs nothing more", async () => {
  const { world, run, client, leader, push } = await start("typed", 2, 1);
  await run(push(client, 0));
  const { lastIndex } = leader().status();
  const timedOut = captureError(push(client, 1, { timeoutMs: 500 }));
  await world.runUntil(() => leader().status().lastIndex > lastIndex);
  const fault = world.network.isolate("client");
  const again = await run(timedOut);
  await world.runFor(16 * 60_000);
  expect(leader().status().lastIndex).toBe(lastIndex + 3);
  fault.heal();
  await expect(run(push(client, 1, { again }))).rejects.toMatchObject({
    details: { limit: "result" },
  });
});

it("takes a new kind of entry for a malformed one before the version's record", () => {
  const fields = { session: 1, sequence: 1, lowestPendingSequence: 1, command: bytes("a") };
  for (const entry of [encodeSessionCommand({ ...fields, position: 1 }), encodeExpire()]) {
    expect(decodeEnvelope(entry, 1)).toEqual({
      kind: "malformed",
      problem: `its kind ${entry[5]} is unknown`,
    });
    expect(decodeEnvelope(entry, 2).kind).not.toBe("malformed");
  }
});
