import {
  createAuthority,
  type IssuedCertificate,
  identifyByName,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { Connection, Identify, TlsCredentials, Transport } from "@octopii/interfaces";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { afterEach, describe, expect, it, vi } from "vitest";
import {
  createClient,
  createNode,
  createTransport,
  keyValueClient,
  keyValueStore,
  type TransportName,
} from "../../src/index.ts";

const cluster = "reef";
const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const create = { quic: createQuicTransport, tcp: createTcpTransport };
type Kind = keyof typeof create;

const toCredentials = (own: IssuedCertificate, authority: IssuedCertificate): TlsCredentials => ({
  ...own,
  authorities: authority.certificate,
});
const nodeCertificate = (authority: IssuedCertificate, nodeId: number) =>
  issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });

async function startOn(transports: readonly TransportName[]) {
  const real = await createRealCluster({ cluster });
  const nodes = await real.start((options) =>
    createNode(
      { ...options, transport: transports[options.id - 1] ?? "auto", tickMs: 20 },
      { stateMachine: keyValueStore() },
    ),
  );
  return { ...real, nodes };
}

const bytes = (text: string) => new TextEncoder().encode(text);
const last = <T>(list: readonly T[]): T => {
  const value = list.at(-1);
  if (value === undefined) throw new Error("the list is empty");
  return value;
};

describe.each<[TransportName, TransportName, TransportName]>([
  ["quic", "quic", "quic"],
  ["tcp", "tcp", "tcp"],
  ["auto", "auto", "auto"],
  ["tcp", "auto", "auto"],
  ["quic", "auto", "auto"],
])("a cluster of three nodes on %s, %s and %s", (...transports) => {
  it("replicates, serves a client, rotates certificates and survives a leader loss", async () => {
    const { nodes, authority, addresses } = await startOn(transports);
    await keyValueClient(last(nodes)).put("colour", bytes("green"), { timeoutMs: 10_000 });
    const own = await issueClientCertificate(authority, { cluster, name: "laptop" });
    const clientTransport = await createTransport({
      // Only a node with `quic` accepts a client over QUIC.
      transport: transports[1] === "quic" ? "quic" : "auto",
      credentials: toCredentials(own, authority),
    });
    const client = createClient({ addresses }, { transport: clientTransport });
    if (transports.join() === "quic,auto,auto")
      await last(nodes).transferLeadership(3, { timeoutMs: 10_000 });
    cleanups.push(() => client.close());
    expect(await keyValueClient(client).get("colour")).toEqual(bytes("green"));
    for (const node of nodes)
      await node.replaceCredentials(
        toCredentials(await nodeCertificate(authority, node.id), authority),
      );
    // Stop the leader. Any connection opened from now on uses the new certificates.
    const leader = nodes.find((node) => node.status().role === "leader");
    await leader?.close();
    const survivors = nodes.filter((node) => node !== leader);
    await vi.waitUntil(() => survivors.some((node) => node.status().role === "leader"), {
      timeout: 10_000,
    });
    await keyValueClient(last(survivors)).put("colour", bytes("blue"), { timeoutMs: 10_000 });
    for (const node of survivors)
      expect(await keyValueClient(node).get("colour", { timeoutMs: 10_000 })).toEqual(
        bytes("blue"),
      );
  });

  it("rejects a certificate issued to another node", async () => {
    const { nodes, authority } = await startOn(transports);
    const others = toCredentials(await nodeCertificate(authority, 9), authority);
    await expect(last(nodes).replaceCredentials(others)).rejects.toMatchObject({
      code: "OCTOPII_CORE_CONFIGURATION_INVALID",
    });
  });
});

describe.each(["quic", "tcp"] satisfies Kind[])("identity on %s", (transport) => {
  it("identifies peers by certificate name, without a cluster", async () => {
    const authority = await createAuthority({ cluster });
    const client = (name: string) => issueClientCertificate(authority, { cluster, name });
    const open = (own: IssuedCertificate, identify: Identify): Transport => {
      const opened = create[transport]({ credentials: toCredentials(own, authority), identify });
      cleanups.push(() => opened.close());
      return opened;
    };
    const identifyServer = identifyByName({ names: ["node.octopii.internal"] });
    const server = open(
      await nodeCertificate(authority, 1),
      identifyByName({ names: ["octopii://reef/client/ada"] }),
    );
    const accepted: Connection[] = [];
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => accepted.push(connection),
    });
    const connection = await open(await client("ada"), identifyServer).connect(address);
    expect(connection.peer).toEqual({
      name: "node.octopii.internal",
      cluster: null,
      nodeId: null,
      serialNumber: expect.any(String),
    });
    await vi.waitUntil(() => accepted.length === 1, { timeout: 10_000 });
    expect(accepted[0]?.peer).toEqual({
      name: "octopii://reef/client/ada",
      cluster: null,
      nodeId: null,
      serialNumber: expect.any(String),
    });
    const rejected = open(await client("eve"), identifyServer).connect(address);
    await expect(rejected).rejects.toMatchObject({
      details: { rejection: { by: "remote", reason: expect.stringContaining("client/eve") } },
    });
    expect(accepted).toHaveLength(1);
  });
});
