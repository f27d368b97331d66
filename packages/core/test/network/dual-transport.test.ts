import { identifyForCluster } from "@octopii/certificates";
import { TransportError } from "@octopii/common";
import type { Connection, Scheduler, Transport } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { createQuicTransport, type QuicTransportOptions } from "@octopii/transport-quic";
import { createTcpTransport, type TcpTransportOptions } from "@octopii/transport-tcp";
import { expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import { createTransport } from "../../src/index.ts";
import { createDual, issue, loadMissingEngine, occupyUdpPort } from "../support/dual.ts";
import { createRecordingLogger } from "../support/nodes.ts";

const [first, second, client] = await Promise.all([issue(1), issue(2), issue("ada")]);
const identify = identifyForCluster({ cluster: "reef" });
const timeout = 20_000;
const findRefusal = () => null;

function track<T extends Transport>(transport: T): T {
  onTestFinished(() => transport.close());
  return transport;
}

async function listen(transport: Transport, at = "127.0.0.1:0") {
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection) => void accepted.push(connection);
  const { address } = await track(transport).listen({ address: at, onConnection });
  return { address, accepted };
}

const dial = async (transport: "quic" | "tcp", address: string, timeoutMs = timeout) =>
  track(
    await createTransport({ transport, credentials: transport === "quic" ? second : client }),
  ).connect(address, { timeoutMs });

it("serves QUIC and TCP on one port, and rotates the certificate of both", async () => {
  const server = await createTransport({ credentials: first, findRefusal });
  const { address } = await listen(server);
  const getIds = async () => [
    (await dial("quic", address)).peer.nodeId,
    (await dial("tcp", address)).peer.nodeId,
  ];
  expect(await getIds()).toEqual([1, 1]);
  await expect(server.replaceCredentials({ ...second, privateKey: "" })).rejects.toThrow();
  expect(await getIds()).toEqual([1, 1]);
  await server.replaceCredentials(second);
  expect(await getIds()).toEqual([2, 2]);
});

it.each([
  ["node", second],
  ["client", client],
])("keeps a %s's TCP streams for an asynchronous onConnection", async (_kind, credentials) => {
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection): unknown => {
    accepted.push(connection);
    return connection.closed;
  };
  const server = track(await createTransport({ credentials: first, findRefusal }));
  const { address } = await server.listen({ address: "127.0.0.1:0", onConnection });
  const connection = await track(createTcpTransport({ credentials, identify })).connect(address);
  for (const protocol of ["a", "b"]) connection.openStream(protocol);
  await vi.waitFor(() => expect(accepted[0]?.stats().openStreams).toBe(2), timeout);
  const protocols: string[] = [];
  for (const one of accepted) one.onStream = (stream) => void protocols.push(stream.protocol);
  await vi.waitFor(() => expect(protocols).toEqual(["a", "b"]), timeout);
});

it("opens no QUIC port and dials only TCP without findRefusal", async () => {
  const { address } = await listen(
    await createTransport({ credentials: first }),
    await occupyUdpPort(),
  );
  const quic = createQuicTransport({ credentials: first, identify });
  const onConnection = vi.fn();
  const listenQuic = quic.listen.bind(quic);
  vi.spyOn(quic, "listen").mockImplementation((options) =>
    listenQuic({ ...options, onConnection }),
  );
  const both = await listen(createDual({ credentials: first }, { quic }));
  const dialer = track(await createTransport({ credentials: client }));
  for (const target of [address, both.address]) await dialer.connect(target);
  await vi.waitFor(() => expect(both.accepted).toHaveLength(1), timeout);
  expect(onConnection).not.toHaveBeenCalled();
});

it("passes each option to QUIC, TCP or both", async () => {
  expectTypeOf<
    Omit<Parameters<typeof createTransport>[0], "identify" | "transport">
  >().toEqualTypeOf<Omit<QuicTransportOptions & TcpTransportOptions, "identify">>();
  const own = { credentials: first, udpPayloadBytes: 1_400, maxFrameBytes: 2_048, findRefusal };
  const dialer = track(await createTransport({ ...own, serverName: "other.example" }));
  for (const transport of ["quic", "tcp"] as const) {
    const { address } = await listen(await createTransport({ transport, credentials: second }));
    await vi.waitFor(() => expect(dialer.connect(address)).rejects.toThrow(/identity/), timeout);
  }
  for (const name of ["udpPayloadBytes", "maxFrameBytes", "typo"])
    await expect(createTransport({ ...own, [name]: 1 })).rejects.toThrow(name);
});

it("tries another free port if the first is taken for TCP but not for QUIC", async () => {
  const tcp = createTcpTransport({ credentials: first, identify });
  const inUse = new TransportError("OCTOPII_TRANSPORT_ADDRESS_IN_USE", "in use");
  vi.spyOn(tcp, "listen").mockRejectedValueOnce(inUse);
  const { address } = await listen(createDual({ credentials: first }, { tcp }));
  await Promise.all([dial("quic", address), dial("tcp", address)]);
});

it("fails to listen if the port is taken for QUIC or for TCP", async () => {
  const tcp = await listen(await createTransport({ transport: "tcp", credentials: first }));
  for (const address of [tcp.address, await occupyUdpPort()])
    await expect(
      listen(await createTransport({ credentials: first, findRefusal }), address),
    ).rejects.toMatchObject({
      cause: { code: "EADDRINUSE" },
    });
});

it("uses TCP and warns once if the native binary is missing", async () => {
  const { warnings, logger } = createRecordingLogger();
  const own = createDual({ credentials: first }, { logger, loadEngine: loadMissingEngine });
  await dial("tcp", (await listen(own)).address);
  await own.connect((await listen(await createTransport({ credentials: second }))).address);
  await own.replaceCredentials(second);
  expect(warnings).toEqual(["QUIC is unavailable; using TCP"]);
});

it.each(["listen", "replaceCredentials"] as const)(
  "serves only TCP if QUIC rejects the certificate in %s()",
  async (method) => {
    const { warnings, logger } = createRecordingLogger();
    const quic = createQuicTransport({ credentials: first, identify });
    const invalid = new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", "unsupported");
    vi.spyOn(quic, method).mockRejectedValue(invalid);
    const server = createDual({ credentials: first }, { quic, logger });
    const { address } = await listen(server);
    await server.replaceCredentials(second);
    expect((await dial("tcp", address)).peer.nodeId).toBe(2);
    await expect(dial("quic", address, 200)).rejects.toThrow(/timed out/);
    expect(warnings).toEqual(["QUIC is unavailable; using TCP"]);
  },
);

it("holds a few idle TCP connections of a QUIC node, more only for a while, and no client's", async () => {
  const timers: (() => void)[] = [];
  const scheduler: Scheduler = {
    nextTurn: (callback) => systemScheduler.nextTurn(callback),
    setTimer: (_, callback) => {
      timers.push(callback);
      return { cancel: () => undefined };
    },
  };
  const { address, accepted } = await listen(createDual({ credentials: first }, { scheduler }));
  const { tcp } = track(createDual({ credentials: second }));
  const idle = await tcp.connect(address);
  for (let count = 0; count < 4; count += 1) await tcp.connect(address);
  await dial("tcp", address);
  await vi.waitUntil(() => timers.length === 1 && accepted.length > 0, timeout);
  expect(accepted.map(({ peer }) => peer.name)).toEqual(["ada"]);
  for (const fire of timers) fire();
  expect(accepted.map(({ peer }) => peer.name).sort()).toEqual(["ada", "n2"]);
  idle.openStream("test/1").end();
  await vi.waitUntil(() => accepted.length === 3, timeout);
});
