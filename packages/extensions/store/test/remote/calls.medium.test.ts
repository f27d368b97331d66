import { createClient } from "@octopii/core";
import { defineService, unary } from "@octopii/rpc";
import { asClient, asNode, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { connect, StoreError, StoreRejection } from "../../src/index.ts";
import { commandMethod, queryMethod } from "../../src/remote/rpc/protocol.ts";
import { toErrorCode } from "../support/error-code.ts";
import { startCounter } from "./support.ts";

beforeAll(() => prepareWalrus());

const denied = { code: "OCTOPII_PERMISSION_DENIED", outcome: "failed" };
const failure = (code: string) => ({ code: toErrorCode(code), outcome: "failed" });
const settle = (calls: Promise<unknown>[]) =>
  Promise.all(calls.map((call) => call.catch((error: unknown) => error)));
const range = (length: number) => Array.from({ length }, (_, index) => index + 1);

describe("calls", () => {
  it("runs commands and queries from every node, and from a client of any node", async () => {
    const { nodes, connect, run } = await startCounter();
    const stores = [...nodes, connect([1]), connect([2]), connect([3])];
    for (const [index, store] of stores.entries()) {
      expect(await run(store.queries.count())).toBe(index);
      expect(await run(store.commands.add({ by: 1 }))).toBe(index + 1);
    }
  });

  it("serves a client's stale query on a node that has no leader", async () => {
    const { world, follower, leader, connect, run, processes } = await startCounter({ seed: 2 });
    await run(leader.node.commands.add({ by: 3 }));
    await run(follower.node.queries.count());
    for (const process of processes) if (process !== follower.process) process.kill();
    await world.runFor(3_000);
    const { queries, commands } = connect([follower.id]);
    expect(await run(queries.count(undefined, { consistency: "stale" }))).toBe(3);
    expect(await run(queries.count(undefined, { timeoutMs: 500 }))).toMatchObject(
      failure("TIMEOUT"),
    );
    expect(await run(follower.node.commands.add({ by: 1 }, { timeoutMs: 500 }))).toMatchObject({
      ...failure("TIMEOUT"),
      message: expect.stringContaining("cannot reach node"),
    });
    expect(await run(commands.add({ by: 1 }, { timeoutMs: 500 }))).toMatchObject({
      code: "OCTOPII_TIMEOUT",
    });
  });

  it("sends the calls of one turn in bounded batches, each command with its own revision", async () => {
    let requests = 0;
    const authorize = () => ++requests > 0;
    const { leader, connect, run } = await startCounter({ seed: 3, dependencies: { authorize } });
    const { commands } = connect([leader.id]);
    const first = (await run(commands.mark())) as number;
    requests = 0;
    const revisions = (await run(settle(range(300).map(() => commands.mark())))) as number[];
    expect(revisions.sort((a, b) => a - b)).toEqual(range(300).map((offset) => first + offset));
    expect(requests).toBe(2);
  });

  it("fails only the bad commands of a batch, with their errors intact", async () => {
    const { follower, connect, run } = await startCounter({
      seed: 4,
      options: { maxEntryBytes: 65_536 },
    });
    const { commands, queries } = connect([follower.id]);
    const calls = [
      commands.add({ by: 1 }),
      commands.take(5),
      commands.crash(),
      commands.unencodable(),
      commands.add({ by: 1, note: Symbol("input") as never }),
      (commands as unknown as { missing(): Promise<void> }).missing(),
      commands.fill({ key: 1, bytes: 70_000, resultBytes: 0 }),
      commands.fill({ key: 1, bytes: 0, resultBytes: 70_000 }),
      commands.add({ by: 1 }),
    ];
    const results = (await run(settle(calls))) as unknown[];
    expect(results).toMatchObject([
      1,
      { code: "TOO_FEW", outcome: "failed", data: { available: 1, at: new Date(5) } },
      {
        ...failure("HANDLER_FAILED"),
        cause: { name: "RangeError", message: "boom", cause: { code: "EIO" } },
      },
      failure("INVALID_VALUE"),
      failure("INVALID_VALUE"),
      failure("UNKNOWN_NAME"),
      failure("TOO_LARGE"),
      failure("TOO_LARGE"),
      2,
    ]);
    expect(results[1]).toBeInstanceOf(StoreRejection);
    expect(results[2]).toBeInstanceOf(StoreError);
    expect(await run(settle([queries.zeros(70_000), queries.count()]))).toMatchObject([
      failure("TOO_LARGE"),
      2,
    ]);
  });

  it("spares the other commands of a turn if one cannot be sent", async () => {
    const { connect, run } = await startCounter({ options: { maxEntryBytes: 65_536 } });
    const { commands } = connect([1, 2, 3], asClient(), { maxEntryBytes: 65_536 });
    const byName = commands as unknown as Record<string, () => Promise<unknown>>;
    for (const name of ["\ud800", "x".repeat(200_000), "constructor"]) {
      const calls = [commands.add({ by: 0 }), byName[name]?.() as Promise<unknown>];
      expect(await run(settle(calls))).toMatchObject([0, failure("UNKNOWN_NAME")]);
    }
    const calls = [0, 200_000, 0].map((size) => commands.add({ by: 0, note: "x".repeat(size) }));
    expect(await run(settle(calls))).toMatchObject([0, failure("TOO_LARGE"), 0]);
  });

  it("fails only the oversized calls if the client's limit exceeds the nodes'", async () => {
    const { connect, run } = await startCounter({ options: { maxEntryBytes: 65_536 } });
    const { commands, queries } = connect();
    const sizes = [0, 200_000, 60_000, 200_000, 0];
    const calls = sizes.map((size) => commands.add({ by: 1, note: "x".repeat(size) }));
    const reads = [queries.zeros(1), queries.zeros("x".repeat(200_000) as never)];
    const [applied, tooLarge] = [expect.any(Number), failure("TOO_LARGE")];
    expect(await run(settle([...calls, ...reads]))).toMatchObject([
      ...[applied, tooLarge, applied, tooLarge, applied],
      ...[{ length: 1 }, tooLarge],
    ]);
    expect(await run(queries.count())).toBe(3);
  });

  it("splits a batch whose writes or results do not fit together", async () => {
    const { connect, run } = await startCounter({ seed: 5, options: { maxEntryBytes: 65_536 } });
    const { commands, queries } = connect(undefined, undefined, { maxEntryBytes: 65_536 });
    const calls = range(8).flatMap((key) => [
      commands.fill({ key, bytes: 25_000, resultBytes: 20_000 }),
      queries.zeros(20_000),
    ]);
    const results = (await run(settle(calls))) as Uint8Array[];
    expect(results.map((result) => result.length)).toEqual(Array(16).fill(20_000));
  });

  it("drops an aborted call before it is sent, and rejects pending calls on close", async () => {
    const { connect, run } = await startCounter({ seed: 6 });
    const { commands, close } = connect();
    const controller = new AbortController();
    const calls = settle([
      commands.add({ by: 10 }, { signal: controller.signal }),
      commands.add({ by: 1 }),
    ]);
    controller.abort("stop");
    expect(await run(calls)).toEqual(["stop", 1]);
    expect(await run(settle([commands.mark(), close(), commands.mark()]))).toMatchObject([
      failure("CLOSED"),
      undefined,
      failure("CLOSED"),
    ]);
  });

  it("refuses a client that names another store", async () => {
    const { connect, run } = await startCounter({ seed: 7 });
    const { commands, queries } = connect(undefined, undefined, { name: "shop" });
    expect(await run(commands.add({ by: 1 }))).toMatchObject(failure("STATE_MACHINE_MISMATCH"));
    expect(await run(queries.count())).toMatchObject(failure("STATE_MACHINE_MISMATCH"));
    expect(await run(connect(undefined, undefined, { name: "counter" }).queries.count())).toBe(0);
  });

  it("keeps serving the application's own methods", async () => {
    const app = defineService("app", { echo: unary<string, string>() });
    const { leader, follower, run } = await startCounter({ seed: 8 });
    leader.node.cluster.serve(app, { echo: (text) => text });
    expect(await run(follower.node.cluster.service(app, leader.id).echo("hi"))).toBe("hi");
  });

  it("rejects invalid options", async () => {
    expect(() => connect({ addresses: [], dev: true })).toThrow("options.addresses");
    expect(() => connect({ addresses: ["a:1"] })).toThrow("options.certificates");
    const client = connect({ addresses: ["a:1"], certificates: "/missing" });
    const { any } = client.commands as { any(input: null, options?: object): Promise<void> };
    await expect(any(null, { idempotencyKey: "" })).rejects.toThrow("idempotencyKey");
    await expect(any(null)).rejects.toMatchObject({
      name: "StoreError",
      code: "OCTOPII_IDENTITY_REJECTED",
      cause: { code: expect.stringContaining("CERTIFICATE") },
      outcome: "failed",
    });
    await client.close();
  });
});

describe("permissions", () => {
  it("lets a read-only client query but not run commands, on every node", async () => {
    const { connect, run } = await startCounter({ seed: 9 });
    for (const id of [1, 2, 3]) {
      const { commands, queries } = connect([id], asClient("read-only"));
      expect(await run(commands.add({ by: 1 }))).toMatchObject(denied);
      expect(await run(queries.count())).toBe(0);
    }
  });

  it("gives removed nodes and non-members no rights", async () => {
    const { leader, connect, run } = await startCounter({ seed: 10 });
    await run(leader.node.cluster.addLearner(4, "n4:7000"));
    await run(leader.node.cluster.remove(4));
    for (const id of [4, 5]) {
      const { commands, queries } = connect([leader.id], asNode(id));
      expect(await run(settle([commands.add({ by: 1 }), queries.count()]))).toMatchObject([
        denied,
        denied,
      ]);
    }
  });

  it("calls the leader's authorize with the client that a follower forwards for", async () => {
    let strictId = 0;
    const { leader, follower, connect, run } = await startCounter({
      seed: 11,
      dependencies: (id) => ({
        authorize: ({ name }, operation) =>
          id !== strictId || name === "ada" || operation === "query",
      }),
    });
    strictId = leader.id;
    expect(
      await run(connect([follower.id], asClient("admin", "eve")).commands.add({ by: 1 })),
    ).toMatchObject(denied);
    expect(await run(connect([follower.id]).commands.add({ by: 1 }))).toBe(1);
    expect(await run(follower.node.commands.add({ by: 1 }))).toBe(2);
  });

  it("lets a removed node run no commands of its own or of its clients", async () => {
    const { leader, follower, connect, run } = await startCounter({ seed: 15 });
    await run(leader.node.cluster.remove(follower.id));
    for (const { commands } of [follower.node, connect([follower.id])])
      expect(await run(commands.add({ by: 1 }, { timeoutMs: 500 }))).toBeInstanceOf(Error);
    expect(await run(connect().commands.add({ by: 1 }))).toBe(1);
  });

  it("lets no client propose an entry, forward a batch or name another caller", async () => {
    const { leader, createHost, run } = await startCounter({ seed: 12 });
    const dial = (role: string) =>
      createClient({ addresses: [`n${leader.id}:7000`] }, getSystem(createHost(asClient(role))));
    const { lastIndex } = leader.node.cluster.status();
    const time = Math.round(leader.process.clock.wallTime());
    const batch = { id: "a", time, calls: [["mark", null]] as const };
    expect(await run(dial("admin").propose(new Uint8Array(8)))).toMatchObject(denied);
    const reader = dial("read-only");
    expect(await run(reader.call(commandMethod, batch))).toMatchObject(denied);
    for (const caller of ["", JSON.stringify(asNode(1))]) {
      const metadata = { "octopii.forwarded": caller };
      expect(await run(reader.call(commandMethod, batch, { metadata }))).toMatchObject(denied);
    }
    expect(await run(reader.call(queryMethod, batch))).toMatchObject({
      status: "INVALID_ARGUMENT",
    });
    expect(
      await run(dial("admin").call(commandMethod, { ...batch, calls: [7 as never] })),
    ).toMatchObject({ status: "INVALID_ARGUMENT" });
    expect(leader.node.cluster.status().lastIndex).toBe(lastIndex);
  });
});
