import {
  clientStream,
  defineOneWay,
  defineService,
  RpcError,
  serverStream,
  textCodec,
  unary,
} from "@octopii/rpc";
import { describe, expect, it } from "vitest";
import { startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { keyValueStore, type Node, type NodeDependencies } from "../../src/index.js";
import { getOutcome } from "../support/promises.js";

const app = defineService("app", { ping: unary() });
const feeds = defineService("feeds", {
  download: serverStream<void, string>(),
  upload: clientStream<string>(),
});

async function start(dependencies: Partial<NodeDependencies> = {}) {
  const { world, nodes } = await startCluster(keyValueStore, { dependencies });
  const [one, two, three] = nodes as [Node, Node, Node];
  const run = (call: Promise<unknown>) => world.runUntilSettled(getOutcome(call));
  await world.runUntilSettled(one.transferLeadership(1));
  return { world, one, two, three, run };
}

describe("access to a service", () => {
  it.each([
    ["remove", "members"],
    ["remove", "read-only"],
    ["demote", "admin"],
  ] as const)("ends open streams after %s() if callers is %s", async (change, callers) => {
    const { world, one, three, run } = await start();
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    let endedCount = 0;
    async function* produce() {
      try {
        yield "before";
        await resumed;
        yield "after";
      } finally {
        endedCount += 1;
      }
    }
    const received: string[] = [];
    const consume = async (messages: AsyncIterable<string>) => {
      for await (const message of messages) received.push(message);
    };
    one.serve(feeds, { download: produce, upload: consume }, { callers });
    const client = three.service(feeds, 1);
    const calls = [getOutcome(consume(client.download())), getOutcome(client.upload(produce()))];
    await world.runUntil(() => received.length === 2);
    await world.runUntilSettled(one[change](3));
    resume();
    const errors = await run(Promise.all(calls));
    expect(received).toEqual(["before", "before"]);
    const denied = { code: "OCTOPII_PERMISSION_DENIED", outcome: "unknown" };
    expect(errors).toMatchObject([denied, denied]);
    expect(endedCount).toBe(2);
  });

  it("calls authorize() with the sender of a call that claims to be forwarded", async () => {
    const { one, three, run } = await start({
      authorize: (peer, operation) => peer.nodeId !== 3 || operation !== "propose",
    });
    one.serve(app, { ping: () => undefined }, { callers: "read-write" });
    for (const claim of ["", JSON.stringify({ name: "n2", cluster: null, nodeId: 2 })]) {
      const metadata = { "octopii.forwarded": claim };
      expect(await run(three.service(app, 1).ping(undefined, { metadata }))).toMatchObject({
        code: "OCTOPII_PERMISSION_DENIED",
      });
    }
  });

  it("sends nothing to a removed node, which can still call itself", async () => {
    const { world, one, three, run } = await start();
    three.serve(app, { ping: () => undefined });
    await world.runUntilSettled(one.remove(3));
    await world.runFor(100);
    expect(await run(one.service(app, 3).ping(undefined, { timeoutMs: 200 }))).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
    expect(one.notify(3, defineOneWay("app.note", textCodec), "secret")).toBe(false);
    expect(await run(three.service(app, 3).ping())).toBeUndefined();
  });
});

describe("retries of a member's call", () => {
  const lost = new RpcError("UNAVAILABLE", "Lost.");
  const stranger = new RpcError("PERMISSION_DENIED", "Not a member.", {
    outcome: "failed",
    details: { code: "OCTOPII_PERMISSION_DENIED", role: "non-member" },
  });
  const missing = new RpcError("NOT_FOUND", "Missing.", { outcome: "failed" });

  it.each([
    ["repeats an idempotent call", true, [lost], { value: 1 }],
    ["does not repeat another call", false, [lost], { code: "OCTOPII_UNAVAILABLE" }],
    ["waits until the member knows a new caller", false, [stranger], { value: 1 }],
    [
      "keeps an unknown outcome",
      true,
      [lost, missing],
      { status: "NOT_FOUND", outcome: "unknown" },
    ],
  ])("%s", async (_title, idempotent, errors, expected) => {
    const { one, two, run } = await start();
    const flaky = defineService("flaky", {
      get: unary<void, { value: number }>({ idempotent }),
      watch: serverStream<void, number>({ idempotent }),
    });
    const remaining = { get: [...errors], watch: [...errors] };
    two.serve(flaky, {
      get() {
        if (remaining.get.length > 0) throw remaining.get.shift();
        return { value: 1 };
      },
      async *watch() {
        if (remaining.watch.length > 0) throw remaining.watch.shift();
        yield 1;
      },
    });
    const client = one.service(flaky, 2);
    expect(await run(client.get())).toMatchObject(expected);
    expect(await run(client.watch()[Symbol.asyncIterator]().next())).toMatchObject(expected);
  });
});
