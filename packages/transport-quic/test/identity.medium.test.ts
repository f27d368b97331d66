import { readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { Connection } from "@octopii/interfaces";
import { expectMode } from "@octopii/test-helpers/expect-mode";
import { transportCodes } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import { createQuicTransport } from "../src/index.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import {
  collectingLogger,
  createCluster,
  createNodes,
  getNodeOptions,
  turns,
  until,
} from "./support.ts";

const nodes = createNodes();
const foreign = createNodes("lagoon");

describe("authentication", () => {
  it("rejects a dialer from another cluster before delivering the connection", async () => {
    const { listener, accepted } = await nodes.listening({
      credentials: {
        ...(await getNodeOptions(nodes.cluster, 1)).credentials,
        authorities: nodes.cluster.authority.certificate + foreign.cluster.authority.certificate,
      },
    });
    const { credentials, identify } = await getNodeOptions(foreign.cluster, 7);
    const intruder = nodes.createTransport({
      credentials: { ...credentials, authorities: nodes.cluster.authority.certificate },
      identify: identifyForCluster({ cluster: "reef" }),
    });
    await expect(intruder.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringMatching(
        /rejected our identity: 'node-7' belongs to cluster 'lagoon', not 'reef'/,
      ),
      details: {
        rejection: { by: "remote", reason: "'node-7' belongs to cluster 'lagoon', not 'reef'" },
      },
    });
    expect(accepted).toEqual([]);
    expect(identify).toBeTypeOf("function");
  });

  it("rejects a listener from another cluster", async () => {
    const both = nodes.cluster.authority.certificate + foreign.cluster.authority.certificate;
    const foreignOptions = await getNodeOptions(foreign.cluster, 7);
    const wrongServer = nodes.createTransport({
      credentials: { ...foreignOptions.credentials, authorities: both },
      identify: identifyForCluster({ cluster: "reef" }),
    });
    const accepted: Connection[] = [];
    const listener = await wrongServer.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => accepted.push(connection),
    });
    const own = await getNodeOptions(nodes.cluster, 2);
    const caller = nodes.createTransport({
      ...own,
      credentials: { ...own.credentials, authorities: both },
    });
    await expect(caller.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringMatching(/Rejected the identity of .* belongs to cluster 'lagoon'/),
      details: {
        rejection: { by: "local", reason: "'node-7' belongs to cluster 'lagoon', not 'reef'" },
      },
    });
    await turns();
    expect(accepted).toEqual([]);
  });

  it.each([
    ["another name", () => foreign.cluster, /TLS alert 48, unknown authority/],
    ["the same name", () => createCluster("reef"), /TLS alert (42|48|51), /],
  ])("rejects an untrusted authority with %s in both directions", async (_what, other, alert) => {
    const { listener, accepted } = await nodes.listening();
    const otherCluster = await other();
    const own = await getNodeOptions(otherCluster, 7);
    const identify = identifyForCluster({ cluster: "reef" });
    const untrusted = nodes.createTransport({
      identify,
      credentials: { ...own.credentials, authorities: nodes.cluster.authority.certificate },
    });
    await expect(untrusted.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringMatching(new RegExp(`^${listener.address} rejected our identity: `)),
      details: {
        closeCode: transportCodes.identityRejected,
        rejection: { by: "remote", reason: expect.stringMatching(alert) },
      },
    });
    const { credentials } = await getNodeOptions(nodes.cluster, 2);
    const untrusting = nodes.createTransport({
      identify,
      credentials: { ...credentials, authorities: otherCluster.authority.certificate },
    });
    await expect(untrusting.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringMatching(new RegExp(`^Rejected the identity of ${listener.address}: `)),
      details: {
        closeCode: transportCodes.identityRejected,
        rejection: { by: "local", reason: expect.stringMatching(alert) },
      },
    });
    // Each side would reject the other, and the dialer verifies first.
    await expect(
      nodes.createTransport({ ...own, identify }).connect(listener.address),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      details: { rejection: { by: "local" } },
    });
    expect(accepted).toEqual([]);
  });

  it("reports no rejection when the peer shuts down or times out", async () => {
    const { transport, listener } = await nodes.listening();
    const dialer = await nodes.node(2, { connectTimeoutMs: 300 });
    await dialer.connect(listener.address);
    const dials = Array.from({ length: 10 }, () => dialer.connect(listener.address));
    const outcomes = Promise.allSettled(dials);
    await transport.close();
    for (const outcome of await outcomes) {
      if (outcome.status === "rejected")
        expect(outcome.reason.details).not.toHaveProperty("rejection");
    }
    await expect(dialer.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
      details: expect.not.objectContaining({ rejection: expect.anything() }),
    });
  });

  it("accepts a client certificate from a dialer but not from a listener", async () => {
    const { listener, accepted } = await nodes.listening();
    const issued = await issueClientCertificate(nodes.cluster.authority, {
      cluster: "reef",
      name: "dashboard",
    });
    const credentials = { ...issued, authorities: nodes.cluster.authority.certificate };
    const client = nodes.createTransport({
      credentials,
      identify: identifyForCluster({ cluster: "reef" }),
    });
    await client.connect(listener.address);
    await until(() => accepted.length === 1);
    expect(accepted[0]?.peer).toEqual({
      serialNumber: expect.stringMatching(/^[0-9A-F]+$/),
      name: "dashboard",
      cluster: "reef",
      nodeId: null,
      role: "read-write",
    });
    const posing = await client.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    await expect((await nodes.node(2)).connect(posing.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      details: { rejection: { by: "local" } },
    });
  });

  it("rejects an expired certificate", async () => {
    const past = { now: () => 0, wallTime: () => Date.now() - 10 * 86_400_000 };
    const authority = await createAuthority({ cluster: "reef" }, { clock: past });
    const issued = await issueNodeCertificate(
      authority,
      { cluster: "reef", nodeId: 9, name: "old", validityDays: 5 },
      { clock: past },
    );
    const trusting = await getNodeOptions(nodes.cluster, 1);
    const server = nodes.createTransport({
      ...trusting,
      credentials: {
        ...trusting.credentials,
        authorities: nodes.cluster.authority.certificate + authority.certificate,
      },
    });
    const listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    const expired = nodes.createTransport({
      credentials: { ...issued, authorities: nodes.cluster.authority.certificate },
      identify: identifyForCluster({ cluster: "reef" }),
    });
    await expect(expired.connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringMatching(/expired/),
      details: { rejection: { by: "remote" } },
    });
  });

  it("rejects the peer and logs an error if identify throws", async () => {
    const errors = collectingLogger();
    const options = await getNodeOptions(nodes.cluster, 1);
    const server = createQuicTransport(
      {
        ...options,
        identify: () => {
          throw new Error("bug");
        },
      },
      { logger: errors },
    );
    nodes.closeAfterwards(server);
    const listener = await server.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    await expect((await nodes.node(2)).connect(listener.address)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
    });
    expect(errors.errors).toHaveLength(1);
  });

  it("uses rotated credentials for new connections and keeps open ones", async () => {
    const { transport, listener, accepted } = await nodes.listening();
    const dialer = await nodes.node(2);
    const before = await dialer.connect(listener.address);
    const { credentials } = await getNodeOptions(nodes.cluster, 5);
    await transport.replaceCredentials(credentials);
    expect((await dialer.connect(listener.address)).peer.nodeId).toBe(5);
    await dialer.replaceCredentials((await getNodeOptions(nodes.cluster, 6)).credentials);
    await dialer.connect(listener.address);
    await until(() => accepted.length === 3);
    expect(accepted.map(({ peer }) => peer.nodeId)).toEqual([2, 2, 6]);
    expect(before.peer.nodeId).toBe(1);
    const mixed = { ...credentials, privateKey: (await nodes.cluster.node(2)).privateKey };
    await expect(transport.replaceCredentials(mixed)).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
    expect((await dialer.connect(listener.address)).peer.nodeId).toBe(5);
  });

  it("applies a rotation to a socket that is still being opened", async () => {
    let open = (): void => undefined;
    const mayOpen = new Promise<void>((resolve) => {
      open = resolve;
    });
    const slow: typeof nodeUdpSockets = {
      ...nodeUdpSockets,
      open: async (options) => {
        await mayOpen;
        return nodeUdpSockets.open(options);
      },
    };
    const transport = await nodes.node(1, {}, { sockets: slow });
    const listening = transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
    await turns();
    await transport.replaceCredentials((await getNodeOptions(nodes.cluster, 5)).credentials);
    open();
    const { address } = await listening;
    expect((await (await nodes.node(2)).connect(address)).peer.nodeId).toBe(5);
  });

  it("requires valid credentials", async () => {
    const { credentials, identify } = await getNodeOptions(nodes.cluster, 1);
    for (const missing of [{ certificate: "" }, { privateKey: "" }, { authorities: "" }]) {
      expect(() =>
        createQuicTransport({ credentials: { ...credentials, ...missing }, identify }),
      ).toThrow(RangeError);
    }
    const mixed = nodes.createTransport({
      credentials: { ...credentials, privateKey: (await nodes.cluster.node(2)).privateKey },
      identify,
    });
    await expect(
      mixed.listen({ address: "127.0.0.1:0", onConnection: () => undefined }),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
    const nonsense = nodes.createTransport({
      credentials: { ...credentials, certificate: "nonsense" },
      identify,
    });
    await expect(nonsense.connect("127.0.0.1:9")).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
  });
});

it("writes TLS secrets to insecureKeyLogFile with mode 0600", async () => {
  const file = join(tmpdir(), `octopii-keys-${process.pid}-${Math.random().toString(36).slice(2)}`);
  const { listener } = await nodes.listening({ insecureKeyLogFile: file });
  await (await nodes.node(2)).connect(listener.address);
  expect(await readFile(file, "utf8")).toMatch(/^(?:SERVER|CLIENT)_HANDSHAKE_TRAFFIC_SECRET/m);
  expectMode(file, 0o600);
  await rm(file);
  const nowhere = await nodes.node(3, { insecureKeyLogFile: join(file, "log") });
  await expect(
    nowhere.listen({ address: "127.0.0.1:0", onConnection: () => undefined }),
  ).rejects.toMatchObject({ code: "ENOENT" });
});
