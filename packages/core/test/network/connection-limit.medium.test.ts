import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { ClientRole, Connection, PeerIdentity, Transport } from "@octopii/interfaces";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  createClient,
  createNode,
  createTransport,
  keyValueClient,
  keyValueStore,
  type TransportName,
} from "../../src/index.ts";
import { ConnectionLimit } from "../../src/network/transport/connection-limit.ts";
import { bytes, createRecordingLogger } from "../support/nodes.ts";

const cluster = "test";
const refused = { code: "OCTOPII_TOO_MANY_CLIENTS", outcome: "failed" };

describe("maxClients", () => {
  it.each([
    ["auto", "auto"],
    ["auto", "tcp"],
    ["quic", "quic"],
    ["tcp", "tcp"],
  ] as const)(
    "refuses a further client but admits an administrator on %s from %s",
    async (listening, dialing) => {
      const authority = await createAuthority({ cluster });
      const open = (
        own: { certificate: string; privateKey: string },
        transport: TransportName,
      ): Promise<Transport> =>
        createTransport({
          transport,
          credentials: { ...own, authorities: authority.certificate },
          identify: identifyForCluster({ cluster }),
        });
      const inner = await open(
        await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "n1" }),
        listening,
      );
      let address = "";
      const transport: Transport = {
        listen: async (options) => {
          const listener = await inner.listen({ ...options, address: "127.0.0.1:0" });
          address = listener.address;
          return listener;
        },
        connect: (to, options) => inner.connect(to, options),
        close: () => inner.close(),
      };
      const directory = await mkdtemp(join(tmpdir(), "octopii-clients-"));
      const node = createNode(
        {
          id: 1,
          cluster,
          directory,
          members: members.slice(0, 1),
          tickMs: 10,
          maxClients: 1,
          tuning: { reconnectMaxMs: 10 },
        },
        { stateMachine: keyValueStore(), transport },
      );
      onTestFinished(() => node.close().then(() => rm(directory, { recursive: true })));
      await node.start();
      const connect = async (role: ClientRole) => {
        const own = await issueClientCertificate(authority, { cluster, name: "app", role });
        const client = createClient(
          { addresses: [address] },
          { transport: await open(own, dialing) },
        );
        onTestFinished(() => client.close());
        return client;
      };
      const first = await connect("read-write");
      await keyValueClient(first).put("k", bytes("1"));
      const second = await connect("read-write");
      for (const size of [1, 2_000_000])
        await expect(keyValueClient(second).put("k", new Uint8Array(size))).rejects.toMatchObject(
          refused,
        );
      await expect(second.status(address)).rejects.toMatchObject(refused);
      const admin = await connect("admin");
      expect(await admin.status(address)).toMatchObject({ role: "leader" });
      await Promise.all([first.close(), admin.close()]);
      const value = await vi.waitFor(() => keyValueClient(second).get("k"), { timeout: 20_000 });
      expect(value).toEqual(bytes("1"));
    },
  );

  it("sends a refused client to another member, and fails once all are full", async () => {
    const { world } = await startCluster(keyValueStore, { seed: 410, options: { maxClients: 1 } });
    const write = (name: string, count: number): Promise<unknown> => {
      const { transport, clock, scheduler, random } = world.process(name);
      const addresses = members.slice(0, count).map(({ address }) => address);
      const client = createClient({ addresses }, { transport, clock, scheduler, random });
      return world.runUntilSettled(
        keyValueClient(client)
          .put(name, bytes("v"))
          .catch((error: unknown) => error),
      );
    };
    for (const count of [1, 2, 3]) expect(await write(`client${count}`, count)).toBe(false);
    const startedAt = world.now();
    expect(await write("client4", 3)).toMatchObject(refused);
    expect(world.now() - startedAt).toBeLessThan(1_000);
  });

  it("keeps room for members when clients, administrators and one node take all they can", () => {
    const { logger, warnings } = createRecordingLogger();
    const limit = new ConnectionLimit({ cluster, maxClients: 3 }, logger);
    const countAdmitted = (identity: Partial<PeerIdentity>): number => {
      const peer = { name: "peer", cluster, nodeId: null, ...identity };
      const connection = { peer, closed: new Promise(() => undefined), close: () => undefined };
      return Array.from({ length: 100 }).filter(() =>
        limit.admit(connection as unknown as Connection),
      ).length;
    };
    expect(countAdmitted({})).toBe(3);
    expect(countAdmitted({ cluster: "other", role: "admin" })).toBe(0);
    expect(countAdmitted({ cluster: "other", nodeId: 2 })).toBe(0);
    expect(countAdmitted({ role: "admin" })).toBe(64);
    expect(countAdmitted({ nodeId: 2 })).toBe(8);
    expect(countAdmitted({ nodeId: 3 })).toBe(8);
    expect(warnings).toEqual(["Client rejected: maxClients reached"]);
  });
});
