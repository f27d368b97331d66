import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { type ClientOptions, createClient, type NodeOptions } from "../../src/index.ts";

const everyAddress = members.map(({ address }) => address);
const request = new Uint8Array(1);

/** Starts a cluster whose commands and queries return `responseBytes`. */
async function open(responseBytes: number, options: Partial<NodeOptions> = {}) {
  const seen = { queries: 0, commands: 0, onQuery: (_id: number): void => undefined };
  let machines = 0;
  const createMachine = () => {
    const id = ++machines;
    return {
      apply: () => {
        if (id === 1) seen.commands += 1;
        return new Uint8Array(responseBytes);
      },
      query: () => {
        seen.queries += 1;
        seen.onQuery(id);
        return new Uint8Array(responseBytes);
      },
    };
  };
  const cluster = await startCluster(createMachine, { seed: 400, options });
  const { world } = cluster;
  let clients = 0;
  const connect = (settings: Partial<ClientOptions> = {}) => {
    const { transport, clock, scheduler, random } = world.process(`client${++clients}`);
    return createClient(
      { addresses: everyAddress, ...settings },
      { transport, clock, scheduler, random },
    );
  };
  const settle = (calls: readonly Promise<unknown>[]): Promise<unknown[]> =>
    world.runUntilSettled(Promise.all(calls.map((call) => call.catch((error: unknown) => error))));
  return { ...cluster, seen, connect, settle };
}

const findErrors = (results: readonly unknown[]) => results.filter((one) => one instanceof Error);

describe("maxRpcMemoryBytes", () => {
  const options = { maxRpcMemoryBytes: 2 ** 21 };

  it("rejects queries from many clients with BUSY before running them", async () => {
    const { seen, connect, settle } = await open(400_000, options);
    const clients = Array.from({ length: 8 }, () => connect({ addresses: ["n1:7000"] }));
    await settle(clients.map((client) => client.status("n1:7000")));
    const reads = clients.flatMap((client) =>
      Array.from({ length: 10 }, () => client.query(request)),
    );
    const results = await settle([...reads, connect().status("n1:7000")]);
    expect(results.pop()).toMatchObject({ id: 1 });
    const errors = findErrors(results);
    expect(errors.length).toBeGreaterThanOrEqual(64);
    for (const error of errors)
      expect(error).toMatchObject({ code: "OCTOPII_BUSY", outcome: "failed" });
    expect(seen.queries).toBe(results.length - errors.length);
    expect(
      findErrors(await settle(clients.slice(0, 4).map((client) => client.query(request)))),
    ).toEqual([]);
  });

  it("reports an unknown outcome for an applied command whose response is discarded", async () => {
    const { seen, connect, settle } = await open(400_000, options);
    const client = connect({ addresses: ["n1:7000"] });
    const errors = findErrors(
      await settle(Array.from({ length: 10 }, () => client.propose(request, { retry: false }))),
    );
    expect(seen.commands).toBe(10);
    expect(errors.length).toBeGreaterThan(0);
    for (const error of errors)
      expect(error).toMatchObject({ code: "OCTOPII_BUSY", outcome: "unknown" });
    expect(String(errors[0])).toContain("(maxRpcMemoryBytes is 2097152");
  });

  it("drains a client's full send queue without rejecting a call", async () => {
    const { connect, settle } = await open(1);
    const client = connect({ addresses: ["n1:7000"], maxEntryBytes: 100_000 });
    await settle([client.propose(request)]);
    const command = new Uint8Array(100_000);
    const writes = Array.from({ length: 20 }, () => client.propose(command));
    let [refusals, isNextTurn] = [0, false];
    const loop = async (): Promise<void> => {
      while (!isNextTurn && refusals < 100) await client.propose(command).catch(() => refusals++);
    };
    const looping = loop();
    for (let tick = 0; tick < 5_000; tick++) await Promise.resolve();
    isNextTurn = true;
    expect(findErrors(await settle([...writes, looping]))).toEqual([]);
    expect(refusals).toBe(0);
  });

  it("applies no command that it reports as failed", async () => {
    const { seen, connect, settle } = await open(1, options);
    const client = connect({ addresses: ["n1:7000"] });
    const write = () => client.propose(new Uint8Array(300_000), { retry: false });
    const writes = Array.from({ length: 10 }, write);
    const errors = findErrors(await settle(writes));
    expect(errors.length).toBeGreaterThan(0);
    for (const error of errors)
      expect(error).toMatchObject({ code: "OCTOPII_BUSY", outcome: "failed" });
    expect(seen.commands).toBe(10 - errors.length);
  });
});

describe("a query that may be expensive", () => {
  it("runs once if its member goes silent", async () => {
    const { world, seen, connect, settle } = await open(1);
    seen.onQuery = (id) => {
      if (seen.queries === 1) world.network.partition([`n${id}`], ["client1"]);
    };
    const [response] = await settle([connect({ connectTimeoutMs: 500 }).query(request)]);
    expect(response).toMatchObject({ code: "OCTOPII_TIMEOUT" });
    expect(seen.queries).toBe(1);
  });

  it("fails over if its member went silent while the connection was idle", async () => {
    const { world, seen, connect, settle, leader } = await open(1);
    const client = connect({ connectTimeoutMs: 500 });
    for (let i = 0; i < 3; i++) {
      await settle([client.query(request)]);
      await world.runFor(1_100);
    }
    world.network.partition([`n${leader().id}`], ["client1"]);
    expect(await settle([client.query(request, { timeoutMs: 2_000 })])).toEqual([request]);
    expect(seen.queries).toBe(4);
  });

  it.each([
    ["the node's limit", { maxEntryBytes: 100_000 }, {}, "OCTOPII_TOO_LARGE"],
    ["the client's limit", {}, { maxEntryBytes: 100_000 }, "OCTOPII_TOO_LARGE"],
  ])("stays on one member if its response exceeds %s", async (_, node, own, code) => {
    const { seen, connect, settle } = await open(400_000, node);
    const servers: number[] = [];
    seen.onQuery = (id) => void servers.push(id);
    const client = connect(own);
    for (let i = 0; i < 3; i++)
      expect(await settle([client.query(request)])).toMatchObject([{ code }]);
    expect(servers).toEqual([servers[0], servers[0], servers[0]]);
  });

  it.each([{}, { maxEntryBytes: 100_000 }])(
    "fails with TOO_LARGE if it is oversized (client %o)",
    async (own) => {
      const { connect, settle } = await open(1, { maxEntryBytes: 100_000 });
      expect(await settle([connect(own).query(new Uint8Array(400_000))])).toMatchObject([
        { code: "OCTOPII_TOO_LARGE" },
      ]);
    },
  );
});

it("drains a node's full queue of proposals while a loop retries at once", async () => {
  const { leader, settle } = await open(1, { tuning: { maxQueuedProposals: 10 } });
  await settle([leader().propose(request)]);
  const writes = Array.from({ length: 10 }, () => leader().propose(request));
  let [attempts, isNextTurn] = [0, false];
  const loop = async (): Promise<unknown> => {
    let result: unknown;
    while (!isNextTurn && ++attempts < 100)
      result = await leader()
        .propose(request)
        .catch((error: unknown) => error);
    return result;
  };
  const looping = loop();
  for (let tick = 0; tick < 5_000; tick++) await Promise.resolve();
  isNextTurn = true;
  expect(findErrors(await settle([looping, ...writes]))).toEqual([]);
  expect(attempts).toBe(1);
});
