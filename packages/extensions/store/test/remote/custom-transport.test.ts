import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import { createTransport } from "@octopii/core";
import type { ClientRole } from "@octopii/interfaces";
import { connect as connectService, defineService, serve, unary } from "@octopii/rpc";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { PlainDuplexTransport } from "../../../../internal/transport-common/test/support/plain-duplex.ts";
import { connect, defineStore, startNode } from "../../src/index.ts";

const directory = mkdtempSync(join(tmpdir(), "octopii-duplex-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const cluster = "reef";
const authority = await createAuthority({ cluster });
const issue = async (role?: ClientRole) => ({
  ...(await (role
    ? issueClientCertificate(authority, { cluster, name: "ada", role })
    : issueNodeCertificate(authority, { cluster, name: "one", nodeId: 1 }))),
  authorities: authority.certificate,
});

it("applies roles, revocation and rotation on a custom transport", async () => {
  const transport = new PlainDuplexTransport();
  const address = "pipe:7";
  const store = defineStore({ name: "pings", tables: {}, commands: { ping: () => "pong" } });
  await using node = await startNode(store, {
    cluster,
    id: 1,
    members: [{ id: 1, address }],
    directory: join(directory, "node"),
    credentials: await issue(),
    transport,
  });
  const [writing, reading, renewed] = [
    await issue("read-write"),
    await issue("read-only"),
    await issue(),
  ];
  const shared = { addresses: [address], transport };
  await using writer = connect<typeof store>({ ...shared, credentials: writing });
  await using reader = connect<typeof store>({ ...shared, credentials: reading });
  expect(await writer.commands.ping()).toBe("pong");
  await expect(reader.commands.ping()).rejects.toThrow("Permission denied");

  await node.cluster.revokeCertificate(readCertificate(writing.certificate).serialNumber);
  await expect(writer.commands.ping()).rejects.toThrow("revoked");

  await node.cluster.replaceCredentials(renewed);
  const dialer = await createTransport({ credentials: reading, transport });
  onTestFinished(() => dialer.close());
  const { peer } = await dialer.connect(address);
  expect(peer.serialNumber).toBe(readCertificate(renewed.certificate).serialNumber);
});

it("serves RPC with certificates on a custom transport", async () => {
  const service = defineService("numbers", { double: unary<number, number>() });
  const transport = new PlainDuplexTransport();
  const shared = { transport, dev: true, certificates: join(directory, "tls") };
  await using server = await serve(
    service,
    { double: (value) => value * 2 },
    { ...shared, address: "pipe:0" },
  );
  const addresses = [server.address];
  await using client = await connectService(service, { ...shared, addresses });
  expect(await client.double(2)).toBe(4);
  await expect(connectService(service, { transport, addresses })).rejects.toThrow("certificates");
});
