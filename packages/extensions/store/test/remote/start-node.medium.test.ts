import { createSocket } from "node:dgram";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { connect, startNode } from "../../src/index.ts";
import { completeOptions } from "../../src/node/io/environment.ts";
import { type Counter, defineCounter } from "./support.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "octopii-store-"));
  vi.stubEnv("OCTOPII_DIRECTORY", join(root, "data"));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(root, { recursive: true, force: true });
});

const reserveAddress = async (): Promise<string> => `127.0.0.1:${await reservePort()}`;

it("starts a local node that keeps its data and serves a dev client", async () => {
  const address = await reserveAddress();
  vi.stubEnv("OCTOPII_LISTEN_ADDRESS", address);
  const dev = { dev: true, certificates: join(root, "certificates") };
  for (const count of [1, 2]) {
    const node = await startNode(defineCounter(), dev);
    const client = connect<Counter>({ addresses: [address], ...dev });
    try {
      expect(await client.commands.add({ by: 1 })).toBe(count);
    } finally {
      await Promise.all([client.close(), node.close()]);
    }
  }
});

it("does not let a variable replace its certificates with development ones", () => {
  vi.stubEnv("OCTOPII_DEV", "true");
  const warn = vi.fn();
  const logger = { trace: warn, debug: warn, info: warn, warn, error: warn, child: () => logger };
  const given = { members: [{ id: 1, address: "a:7001" }], certificates: "/tls" };
  expect(completeOptions("shop", given, logger).dev).toBeUndefined();
  expect(warn).toHaveBeenCalledWith({ variable: "OCTOPII_DEV" }, expect.any(String));
});

it("takes its identity, members and certificates from the variables", async () => {
  const address = await reserveAddress();
  const authority = await createAuthority({ cluster: "shop" });
  const issued = {
    node: await issueNodeCertificate(authority, { cluster: "shop", nodeId: 7, name: "n7" }),
    client: await issueClientCertificate(authority, { cluster: "shop", name: "web" }),
  };
  for (const [name, { certificate, privateKey }] of Object.entries(issued)) {
    await mkdir(join(root, name));
    const files = {
      "ca.crt": authority.certificate,
      "tls.crt": certificate,
      "tls.key": privateKey,
    };
    for (const [file, text] of Object.entries(files)) await writeFile(join(root, name, file), text);
  }
  const variables = {
    ID: "7",
    CLUSTER: "shop",
    MEMBERS: `7=${address}`,
    CERTIFICATES: join(root, "node"),
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`OCTOPII_${name}`, value);
  const node = await startNode(defineCounter());
  const client = connect<Counter>({ addresses: [address], certificates: join(root, "client") });
  try {
    expect(node.cluster.status()).toMatchObject({ id: 7, cluster: "shop", address });
    expect(await client.commands.add({ by: 2 })).toBe(2);
    await using sibling = connect<Counter>({ directory: join(root, "data") });
    expect(await sibling.commands.add({ by: 1 })).toBe(3);
  } finally {
    await Promise.all([client.close(), node.close()]);
  }
});

it("forms a cluster from the discovery variables", async () => {
  const [, port] = (await reserveAddress()).split(":");
  const authority = await createAuthority({ cluster: "shop" });
  const issued = await issueNodeCertificate(authority, { cluster: "shop", nodeId: 1, name: "n1" });
  const { certificate, privateKey } = issued;
  const variables = {
    CLUSTER: "shop",
    LISTEN_ADDRESS: `127.0.0.1:${port}`,
    DISCOVERY_NAME: `shop.svc:${port}`,
    DISCOVERY_SIZE: "1",
    DISCOVERY_HOSTNAME: "shop-0",
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`OCTOPII_${name}`, value);
  await using node = await startNode(
    defineCounter(),
    { credentials: { certificate, privateKey, authorities: authority.certificate }, tickMs: 20 },
    { resolveHost: async () => [{ host: "127.0.0.1", family: 4 }] },
  );
  expect(node.cluster.status()).toMatchObject({ id: 1, address: `shop-0.shop.svc:${port}` });
  expect(await node.commands.add({ by: 2 }, { timeoutMs: 25_000 })).toBe(2);
});

it.each([
  ["OCTOPII_DISCOVERY_SIZE", "3", "set OCTOPII_CLUSTER"],
  ["OCTOPII_ID", "2", "set OCTOPII_MEMBERS"],
  ["OCTOPII_ID", "two", "OCTOPII_ID must be"],
  ["OCTOPII_MEMBERS", "a:7001", "OCTOPII_MEMBERS must look like"],
  ["OCTOPII_CERTIFICATES", "/certificates", "set OCTOPII_ID"],
])("does not start alone if only %s is set, to %s", async (name, value, message) => {
  vi.stubEnv(name, value);
  await expect(startNode(defineCounter())).rejects.toThrow(message);
});

it("starts local nodes on free ports if the default UDP port is in use", async () => {
  const warn = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => warn.mockRestore());
  const socket = createSocket("udp4");
  onTestFinished(() => void socket.close());
  // If another process has the port and frees it, the first node takes it from the second.
  await new Promise<void>((resolve) =>
    socket.once("error", () => resolve()).bind(7001, "127.0.0.1", resolve),
  );
  const dev = { dev: true, certificates: join(root, "certificates") };
  await using first = await startNode(defineCounter(), dev);
  await using second = await startNode(defineCounter(), { ...dev, directory: join(root, "b") });
  for (const node of [first, second]) expect(await node.commands.add({ by: 1 })).toBe(1);
  expect(warn.mock.calls.join()).toContain("set OCTOPII_LISTEN_ADDRESS");
});

it("does not move a local node away from an address that the caller chose", async () => {
  const listenAddress = await reserveAddress();
  const options = { dev: true, certificates: join(root, "certificates"), listenAddress };
  const node = await startNode(defineCounter(), options);
  try {
    const second = startNode(defineCounter(), { ...options, directory: join(root, "second") });
    await expect(second).rejects.toMatchObject({ code: "OCTOPII_CORE_ADDRESS_IN_USE" });
  } finally {
    await node.close();
  }
});
