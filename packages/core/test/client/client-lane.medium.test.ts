import { Readable } from "node:stream";
import { isLaneError } from "@octopii/shipping-lane";
import {
  asClient,
  asNode,
  createCluster,
  getSystem,
  members,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  keyValueClient,
  keyValueStore,
  type NodeDependencies,
  type NodeOptions,
} from "../../src/index.ts";
import { captureError } from "../support/promises.ts";

const small = Uint8Array.of(1, 2, 3);
const large = new Uint8Array(4 * 1024 * 1024).fill(7);
const named = { name: "a" };
/** With these options, `large` takes four seconds. */
const slowly = { name: "a", maxBytesPerSecond: 1024 * 1024 };

interface Settings {
  readonly role?: string;
  readonly addresses?: string[];
  /** Changes the address that a dial of the client reaches. */
  readonly route?: (address: string) => string;
  readonly options?: Partial<NodeOptions>;
  readonly dependencies?: Partial<NodeDependencies>;
}

async function start({ role, addresses, route, options, dependencies }: Settings = {}) {
  const handlers: Partial<NodeDependencies> = {
    allowLaneClients: true,
    async onOffer(offer) {
      await offer.saveTo(`/${offer.name}`, { recursive: offer.name === "tree" });
    },
    async onRequest(request) {
      await request.sendFile(`/${request.name}`);
    },
  };
  const cluster = createCluster(keyValueStore, {
    options,
    dependencies: { ...handlers, ...dependencies },
  });
  for (const { id } of members)
    cluster.world.process(`n${id}`, { identity: { ...asNode(id), serialNumber: `1${id}` } });
  await cluster.start();
  await cluster.agreeOnLeader();
  const app = cluster.world.process("app", { identity: { ...asClient(role), serialNumber: "AB" } });
  const connections = { dialed: 0, open: 0 };
  const connect = app.transport.connect.bind(app.transport);
  app.transport.connect = async (address, limits) => {
    const connection = await connect(route?.(address) ?? address, limits);
    connections.dialed += 1;
    connections.open += 1;
    void connection.closed.then(() => {
      connections.open -= 1;
    });
    return connection;
  };
  const client = createClient(
    { addresses: addresses ?? members.map(({ address }) => address) },
    { ...getSystem(app), fileSystem: app.fileSystem },
  );
  return {
    ...cluster,
    app,
    client,
    connections,
    lane: client.shippingLane,
    fail: (transfer: Promise<unknown>) => cluster.run(captureError(transfer)),
    listHolders: (path: string) => [1, 2, 3].filter((id) => cluster.image(id).has(path)),
  };
}

const matchError = (code: string, text = "") => ({ code, message: expect.stringContaining(text) });

describe("a client's shipping lane", () => {
  it("transfers with exactly one member, and reports which", async () => {
    const { run, lane, app, listHolders } = await start();
    expect(lane.stats().sent).toBe(0);
    const { member, checksum } = await run(lane.sendBytes("any", small, named));
    expect(listHolders("/a")).toEqual([member]);
    await run(app.fileSystem.makeDirectory("/tree"));
    await run(lane.fetchFile(member, "a", "/tree/b", { checksum }));
    expect(await run(lane.sendFile(1, "/tree/b"))).toMatchObject({ member: 1, checksum });
    expect(lane.stats().sent).toBe(3);
    expect(await run(lane.sendDirectory(2, "/tree"))).toMatchObject({ member: 2, files: 1 });
    async function* source() {
      yield small;
    }
    await run(lane.sendStream(3, source(), { name: "c" }));
    expect(["/b", "/tree/b", "/c"].map(listHolders)).toEqual([[1], [2], [3]]);
  });

  it("reaches a member that is not in addresses", async () => {
    const { run, lane, listHolders } = await start({ addresses: ["n1:7000"] });
    await run(lane.sendBytes(3, small, named));
    expect(listHolders("/a")).toEqual([3]);
  });

  it("identifies a member by its certificate, whatever its address", async () => {
    const { run, fail, lane, listHolders } = await start({
      addresses: ["tunnel:1", "tunnel:2"],
      route: (address) => (address === "tunnel:2" ? "n2:7000" : "n1:7000"),
    });
    await run(lane.sendBytes(2, small, named));
    expect(await fail(lane.sendBytes(3, small, { ...named, connectTimeoutMs: 500 }))).toMatchObject(
      matchError("OCTOPII_UNAVAILABLE", "n3:7000 belongs to n1"),
    );
    expect(listHolders("/a")).toEqual([2]);
  });

  it("lists the members if the ID is unknown, and closes the source", async () => {
    const { fail, lane } = await start();
    const source = Readable.from([small]);
    const error = await fail(lane.sendStream(9, source, { ...named, connectTimeoutMs: 500 }));
    expect(error).toMatchObject(matchError("OCTOPII_UNAVAILABLE", "Use one of 1, 2, 3."));
    expect(source.destroyed).toBe(true);
    await expect(lane.sendFile("2" as never, "/a")).rejects.toThrow('a node ID or "any"');
  });

  it("avoids a member that has just died, unless it was chosen", async () => {
    const { run, fail, lane, crash, world } = await start();
    const { member } = await run(lane.sendBytes("any", small, named));
    crash(member);
    expect((await run(lane.sendBytes("any", small, named))).member).not.toBe(member);
    const startedAt = world.now();
    const error = await fail(lane.sendBytes(member, small, { ...named, connectTimeoutMs: 300 }));
    expect(error).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
    expect(world.now() - startedAt).toBeCloseTo(300, -1);
  });

  it("names the member of an interrupted transfer, and resumes there", async () => {
    const { run, lane, world, listHolders } = await start({ addresses: ["n2:7000"] });
    const sending = captureError(lane.sendBytes("any", large, slowly));
    await world.runFor(3_000);
    const partition = world.network.isolate("app");
    const error = await run(sending);
    expect(isLaneError(error, "OCTOPII_LANE_INTERRUPTED")).toBe(true);
    expect(error).toMatchObject({ outcome: "failed", details: { member: 2 } });
    const resuming = lane.sendBytes(2, large, named);
    await world.runFor(2_000);
    expect(listHolders("/a")).toEqual([]);
    partition.heal();
    expect((await run(resuming)).resumedBytes).toBeGreaterThan(0);
  });

  it("shares one connection between transfers, and closes it afterwards", async () => {
    const { run, lane, world, connections } = await start({ addresses: ["n1:7000"] });
    const send = (at: number) => lane.sendBytes(1, small, { name: `file-${at}` });
    await run(Promise.all(Array.from({ length: 40 }, (_, at) => send(at))));
    await run(lane.sendBytes(1, large, slowly));
    await world.runFor(1_500);
    expect(connections).toEqual({ dialed: 2, open: 1 });
  });
});

describe("the permissions of a client's transfers", () => {
  it("needs allowLaneClients", async () => {
    const { fail, lane } = await start({ dependencies: { allowLaneClients: false } });
    const rejected = matchError("OCTOPII_LANE_REJECTED", "allowLaneClients");
    expect(await fail(lane.sendBytes("any", small, named))).toMatchObject(rejected);
    expect(await fail(lane.fetchFile("any", "a", "/a"))).toMatchObject(rejected);
  });

  it("lets a read-only client fetch but not send", async () => {
    const { run, fail, lane, node } = await start({ role: "read-only" });
    await run(node(1).shippingLane.sendBytes(2, small, named));
    expect(await run(lane.fetchFile(2, "a", "/a"))).toMatchObject({ bytes: 3, member: 2 });
    expect(await fail(lane.sendFile(3, "/a"))).toMatchObject(
      matchError("OCTOPII_LANE_REJECTED", "read-only"),
    );
  });

  it("needs no other permission from authorize", async () => {
    const { run, lane } = await start({
      dependencies: { authorize: (peer, action) => peer.nodeId !== null || action === "offer" },
    });
    expect(await run(lane.sendBytes(2, small, named))).toMatchObject({ member: 2 });
  });

  it("ends a transfer when the certificate is revoked", async () => {
    const { run, fail, lane, world, leader, listHolders } = await start();
    const sending = captureError(lane.sendBytes(2, large, slowly));
    await world.runFor(500);
    await run(leader().revokeCertificate("AB", { skipChecksum: true }));
    expect(await run(sending)).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    expect(await fail(lane.sendBytes(2, small, named))).toMatchObject({
      code: "OCTOPII_IDENTITY_REJECTED",
    });
    expect(listHolders("/a")).toEqual([]);
  });

  it("says so if maxClients leaves no room for its connection", async () => {
    const { fail, lane } = await start({ addresses: ["n1:7000"], options: { maxClients: 1 } });
    expect(await fail(lane.sendBytes(1, small, named))).toMatchObject({
      code: "OCTOPII_TOO_MANY_CLIENTS",
      message: expect.stringContaining("maxClients"),
    });
  });
});

describe("ending a client's transfers", () => {
  it("rejects running, connecting and later transfers on close()", async () => {
    const { run, fail, lane, client, world, connections } = await start();
    const running = captureError(lane.sendBytes(2, large, slowly));
    const connecting = captureError(lane.sendBytes(9, small, named));
    await world.runFor(500);
    await run(keyValueClient(client).put("key", small));
    await run(client.close());
    expect(lane.stats().sending).toBe(0);
    expect(await run(running)).toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
    expect(await run(connecting)).toMatchObject({ code: "OCTOPII_CLOSED" });
    expect(await fail(lane.sendBytes(2, small, named))).toMatchObject({ code: "OCTOPII_CLOSED" });
    expect(connections.open).toBe(0);
  });

  it.each([2, 9])("rejects a transfer with node %i with its signal's reason", async (member) => {
    const { run, lane, world } = await start();
    const controller = new AbortController();
    const { signal } = controller;
    const sending = captureError(lane.sendBytes(member, large, { ...slowly, signal }));
    await world.runFor(500);
    controller.abort();
    expect(await run(sending)).toBe(signal.reason);
  });

  it.each([2, 9])(
    "reports no other call's outcome after an abort, with node %i",
    async (member) => {
      const { run, lane, world } = await start();
      const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
      const controller = new AbortController();
      const options = { ...slowly, signal: controller.signal };
      const send = () => captureError(lane.sendBytes(member, large, options));
      const sending = send();
      await world.runFor(500);
      controller.abort(cause);
      for (const call of [sending, send()])
        expect(await run(call)).toMatchObject({ name: "AbortError", cause });
    },
  );
});
