import {
  clientStream,
  defineOneWay,
  defineService,
  RpcError,
  serverStream,
  textCodec,
  unary,
} from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueStore, type Node, type NodeDependencies } from "../../src/index.ts";
import { getOutcome } from "../support/promises.ts";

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
    ["remove", "caller", "members"],
    ["remove", "caller", "read-only"],
    ["demote", "caller", "admin"],
    ["remove", "server", "members"],
  ] as const)("ends open streams after %s() of the %s, for %s", async (change, end, callers) => {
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
    const [caller, server] = end === "caller" ? [three, one] : [one, three];
    server.serve(feeds, { download: produce, upload: consume }, { callers });
    const client = caller.service(feeds, server.id);
    const calls = [getOutcome(consume(client.download())), getOutcome(client.upload(produce()))];
    await world.runUntil(() => received.length === 2);
    await world.runUntilSettled(one[change](3));
    resume();
    const errors = await run(Promise.all(calls));
    expect(received).toEqual(["before", "before"]);
    const code = end === "caller" ? "OCTOPII_PERMISSION_DENIED" : "OCTOPII_UNAVAILABLE";
    const denied = { code, outcome: "unknown" };
    expect(errors).toMatchObject([denied, denied]);
    await world.runFor(100);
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

describe("the shipping lane", () => {
  it("starts no transfer to or from a removed node", async () => {
    const seen: string[] = [];
    const record = (incoming: { name: string; reject(reason: string): void }) => {
      seen.push(incoming.name);
      incoming.reject("Recorded.");
    };
    const { world, one, three, run } = await start({ onOffer: record, onRequest: record });
    const options = { connectTimeoutMs: 100 };
    async function transfer({ shippingLane }: Node, to: number, name: string) {
      await run(shippingLane.sendBytes(to, Uint8Array.of(1), { name, ...options }));
      await run(shippingLane.fetchFile(to, name, "/data/copy", options));
    }
    await transfer(one, 3, "before");
    await world.runUntilSettled(one.remove(3));
    await transfer(one, 3, "to");
    await transfer(three, 1, "from");
    expect(seen).toEqual(["before", "before"]);
  });
});

describe("retries of a member's call", () => {
  const lost = new RpcError("UNAVAILABLE", "Lost.");
  const denial = new RpcError("PERMISSION_DENIED", "Not a member.", {
    outcome: "failed",
    details: { code: "OCTOPII_PERMISSION_DENIED", role: "non-member" },
  });
  const missing = new RpcError("NOT_FOUND", "Missing.", { outcome: "failed" });

  it.each(["check", "call", "cause"])("runs a handler once after a denied %s", async (kind) => {
    const { one, two, three, run } = await start();
    three.serve(app, { ping: () => Promise.reject(denial) });
    let runCount = 0;
    async function work() {
      runCount += 1;
      if (kind === "check")
        two.checkPermission({ name: "n9", cluster: null, nodeId: 9 }, "internal");
      let error = await getOutcome(two.service(app, 3).ping(undefined, { timeoutMs: 100 }));
      while (kind === "cause" && error instanceof Error && error.cause) error = error.cause;
      throw error;
    }
    two.serve(app, { ping: work });
    two.serve(feeds, {
      upload: work,
      async *download() {
        yield String(await work());
      },
    });
    const client = one.service(feeds, 2);
    const errors = [
      await run(one.service(app, 2).ping()),
      await run(client.upload(["a"])),
      await run(client.download()[Symbol.asyncIterator]().next()),
    ];
    expect(runCount).toBe(3);
    for (const error of errors) expect(error).toMatchObject({ outcome: "unknown" });
  });

  it.each([
    ["repeats an idempotent call", true, [lost], { value: 1 }],
    ["does not repeat another call", false, [lost], { code: "OCTOPII_UNAVAILABLE" }],
    ["waits until the member knows a new caller", false, [denial], { value: 1 }],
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
