import type { Duplex } from "node:stream";
import { noopLogger } from "@octopii/common";
import type { DuplexTransport } from "@octopii/interfaces";
import {
  rejectionReason,
  type TransportFactory,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { preparePeers } from "../../internal/transport-common/test/support/peer-factory.ts";
import {
  createDuplexPair,
  PlainDuplexTransport,
} from "../../internal/transport-common/test/support/plain-duplex.ts";
import { createNodes, steadyTime } from "./support.ts";

const nodes = createNodes();
const listening = { address: "pipe:0", onConnection: () => undefined };
const waitUntil = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 10_000 });
const createWith = (methods: Partial<DuplexTransport>) =>
  nodes.node(1, {}, { duplex: Object.assign(new PlainDuplexTransport(), methods) });

describe("the transport contract", () => {
  const identity = (nodeId: number) => ({ name: `node-${nodeId}`, cluster: "reef", nodeId });
  const factory: TransportFactory = async ({ idleTimeoutMs }) => {
    const duplex = new PlainDuplexTransport();
    const create = (id: number, own = {}) =>
      nodes.node(
        id,
        { ...own, ...(idleTimeoutMs && { idleTimeoutMs }) },
        { duplex, logger: noopLogger },
      );
    const identify = () => ({ accepted: false, reason: rejectionReason });
    let peers: ReturnType<typeof preparePeers> | undefined;
    return {
      server: await create(1),
      client: await create(2),
      listenAddress: "pipe:0",
      unreachableAddress: "silent:1",
      rejectingPeer: { transport: await create(3, { identify }), listenAddress: "pipe:0" },
      async createPeer(request) {
        peers ??= preparePeers(nodes.cluster);
        const createPeerFactory = await peers;
        return createPeerFactory((own) => nodes.createTransport(own, { duplex }))(request);
      },
      serverIdentity: identity(1),
      clientIdentity: identity(2),
      cut() {
        duplex.isCut = true;
      },
    };
  };
  // The renewal of credit does not depend on the socket, so those cases are kept small.
  const sizes = {
    streamCount: 100,
    streamTotal: 250,
    largeBytes: 2 ** 21,
    connectionBytes: 2 ** 21,
  };
  for (const { name, run } of testTransport("plain Duplex", factory, {
    scheduler: steadyTime.scheduler,
    ...sizes,
  }))
    it(name, run);
});

describe("a custom dial", () => {
  const failLater = (): Duplex => {
    const [stream] = createDuplexPair();
    setImmediate(() => stream.emit("error", new Error("no tunnel")));
    return stream;
  };

  it.each<[string, () => unknown, string]>([
    ["throws", () => expect.fail("no tunnel"), "no tunnel"],
    ["rejects with a string", () => Promise.reject("no tunnel"), "no tunnel"],
    ["returns no stream", () => undefined, "must be a Duplex"],
    ["returns a closed stream", () => createDuplexPair()[0].destroy(), "already closed"],
    [
      "returns a failed stream",
      () => createDuplexPair()[0].destroy(new Error("no tunnel")),
      "no tunnel",
    ],
    ["fails before the handshake", failLater, "no tunnel"],
  ])("reports the cause if it %s", async (_name, dial, cause) => {
    const transport = await createWith({ dial: dial as never });
    await expect(transport.connect("pipe:1")).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
      message: expect.stringContaining(cause),
    });
  });

  it.each(["ENOENT", "ENOTFOUND"])("reports %s as an outage", async (code) => {
    const dial = () => Promise.reject(Object.assign(new Error(code), { code }));
    await expect((await createWith({ dial })).connect("pipe:1")).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_CONNECT_REFUSED",
    });
  });

  it("is aborted at the timeout, and its late stream is destroyed", async () => {
    const [late] = createDuplexPair();
    const transport = await createWith({
      dial: ({ signal }) =>
        new Promise((resolve) => signal.addEventListener("abort", () => resolve(late))),
    });
    await expect(transport.connect("pipe:1", { timeoutMs: 20 })).rejects.toThrow("timed out");
    await waitUntil(() => late.destroyed);
  });
});

describe("a custom listener", () => {
  it("cannot block close()", async () => {
    const close = vi.fn(() => new Promise<void>(() => undefined));
    const transport = await createWith({ listen: async ({ host }) => ({ host, port: 1, close }) });
    await transport.listen(listening);
    await transport.close();
    expect(close).toHaveBeenCalledOnce();
  });

  it("times out, and is closed if it starts late", async () => {
    const late = { host: "pipe", port: 1, close: vi.fn() };
    const transport = await createWith({
      listen: () => new Promise((resolve) => setTimeout(resolve, 20_000, late)),
    });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const outcome = transport.listen(listening).catch(String);
    await vi.advanceTimersByTimeAsync(20_000);
    expect(await outcome).toContain("listen() timed out");
    expect(late.close).toHaveBeenCalledOnce();
  });

  it.each([
    [() => Promise.reject(new Error("no tunnel")), "no tunnel"],
    [async () => ({}), "host, port and close()"],
  ])("reports why it failed (%#)", async (listen, cause) => {
    await expect((await createWith({ listen: listen as never })).listen(listening)).rejects.toThrow(
      cause,
    );
  });

  it.each<[string, object, (near: Duplex, far: Duplex) => unknown]>([
    ["stays silent", { handshakeTimeoutMs: 1_000 }, () => undefined],
    ["exceeds maxPendingHandshakes", { maxPendingHandshakes: 1 }, () => undefined],
    ["sends garbage", {}, (near) => near.write(Buffer.alloc(60_000, 1))],
    ["ends", {}, (near) => near.end()],
    ["fails", {}, (_near, far) => far.emit("error", new Error("broken"))],
  ])("drops an unauthenticated stream that %s, and serves others", async (_name, limits, act) => {
    const duplex = new PlainDuplexTransport();
    const server = await nodes.node(1, { handshakeTimeoutMs: 60_000, ...limits }, { duplex });
    const { address } = await server.listen(listening);
    const [near, far] = createDuplexPair();
    duplex.listeners.get(1)?.(far);
    act(near, far);
    const client = await nodes.node(2, {}, { duplex });
    expect((await client.connect(address)).peer.nodeId).toBe(1);
    await waitUntil(() => far.destroyed);
  });
});
