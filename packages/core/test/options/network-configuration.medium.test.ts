import { Socket } from "node:dgram";
import { mkdtempSync, rmSync } from "node:fs";
import { isIP } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import type { ResolveHost } from "@octopii/interfaces";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { createNode, keyValueStore, type NodeOptions } from "../../src/index.ts";
import { createIdentity, createRecordingLogger, createTestNode } from "../support/nodes.ts";

beforeAll(() => prepareWalrus());
const authority = await createAuthority({ cluster: "reef" });

const createResolver =
  (hosts: Record<string, string>): ResolveHost =>
  async (name) => {
    const host = isIP(name) === 0 ? hosts[name] : name;
    if (host === undefined) throw new Error(`getaddrinfo ENOTFOUND ${name}`);
    return [{ host, family: host.includes(":") ? 6 : 4 }];
  };

describe("a node whose own name resolves to loopback", () => {
  const alone = (address: string) => ({ members: [{ id: 1, address }] });
  const remote = { n2: "10.0.0.2", n3: "10.0.0.3" };
  const local = { n2: "127.0.0.2", n3: "127.0.0.3" };

  it.each<[string, string, Record<string, string>, Partial<NodeOptions>]>([
    ["[::]:7000", "the others are remote", remote, {}],
    ["[::]:7000", "one other is remote", { ...local, n3: remote.n3 }, {}],
    ["[::]:7000", "the others do not resolve yet", {}, {}],
    ["[::]:7000", "it is alone", {}, alone("n1:7000")],
    ["[::]:7000", "another has only IPv6", { ...remote, n3: "fd00::3" }, {}],
    ["n1:7000", "the others are local", local, {}],
    [
      "n1:7000",
      "only its seed resolves, and is local",
      { seed: "127.0.0.2" },
      { join: "seed:7000" },
    ],
    ["localhost:7000", "that is its address", {}, alone("localhost:7000")],
    ["127.0.0.1:7000", "that is its address", {}, alone("127.0.0.1:7000")],
    ["proxy:7000", "that is its listenAddress", remote, { listenAddress: "proxy:7000" }],
  ])("listens on %s if %s", async (expected, _condition, hosts, overrides) => {
    const world = createSimulation({ seed: 1 });
    const process = world.process("n1", createIdentity(1));
    const { warnings, logger } = createRecordingLogger();
    const open = new Set<string>();
    const node = createTestNode(process, 1, keyValueStore(), [], overrides, {
      logger,
      resolveHost: createResolver(hosts),
      transport: {
        connect: () => new Promise(() => undefined),
        close: () => Promise.resolve(),
        listen: async ({ address }) => {
          open.add(address);
          return { address: "127.0.1.1:7000", close: async () => void open.delete(address) };
        },
      },
    });
    await world.runUntilSettled(node.start());
    expect([...open]).toEqual([expected]);
    expect(warnings.some((one) => one.includes("loopback"))).toBe(/^[0[]/.test(expected));
  });
});

describe.each(["quic", "tcp"] as const)("a node on %s", (transport) => {
  async function create(id: number, hosts: Record<string, string>, more: Partial<NodeOptions>) {
    const cluster = "reef";
    const own = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `db${id}` });
    const credentials = { ...own, authorities: authority.certificate };
    const directory = mkdtempSync(join(tmpdir(), "octopii-names-"));
    const node = createNode(
      { id, cluster, directory, members: [], credentials, transport, tickMs: 20, ...more },
      { stateMachine: keyValueStore(), resolveHost: createResolver(hosts) },
    );
    onTestFinished(() => node.close().finally(() => rmSync(directory, { recursive: true })));
    return node;
  }
  const createMembers = async () => [
    { id: 1, address: `db1:${await reservePort()}` },
    { id: 2, address: `db2:${await reservePort()}` },
  ];

  it("forms a cluster although its own name resolves to 127.0.1.1", async () => {
    const members = await createMembers();
    // Node 1 cannot dial, so node 2 must reach it at another address than 127.0.1.1.
    const first = await create(1, { db1: "127.0.1.1" }, { members });
    const second = await create(2, { db1: "127.0.0.1", db2: "127.0.0.1" }, { members });
    await Promise.all([first.start(), second.start()]);
    await vi.waitFor(() => expect(first.leader).not.toBeNull(), 25_000);
  });

  it("names a mistyped host in its status and in the caller's error", async () => {
    const node = await create(1, { db1: "127.0.0.1" }, { members: await createMembers() });
    await node.start();
    const cause = /Cannot resolve the host name 'db2': getaddrinfo ENOTFOUND/;
    await vi.waitFor(() => expect(node.membership()[1]?.connectionError).toMatch(cause), 25_000);
    await expect(node.propose(Uint8Array.of(1), { timeoutMs: 100 })).rejects.toThrow(cause);
  });

  it("names a mistyped seed in the caller's error", async () => {
    const members = [
      { id: 1, address: `127.0.0.1:${await reservePort()}` },
      { id: 2, address: "db2:7000" },
    ];
    const node = await create(1, {}, { members, join: "typo:7000" });
    await node.start();
    const propose = () => node.propose(Uint8Array.of(1), { timeoutMs: 100 });
    await vi.waitFor(() => expect(propose()).rejects.toThrow(/join .*ENOTFOUND typo/), 25_000);
  });

  it.each([
    [{ transport: "quic" }, false],
    [{ transport: "quic", transportOptions: { socketThread: false } }, true],
    [{ transport: "auto" }, true],
    [{ transport: "auto", transportOptions: { socketThread: true } }, false],
  ] as const)("with %j, binds QUIC on the main thread: %s", async (options, isOnMainThread) => {
    const members = await createMembers();
    const node = await create(1, { db1: "127.0.0.1" }, { members, ...options });
    const bind = vi.spyOn(Socket.prototype, "bind");
    onTestFinished(() => bind.mockRestore());
    await node.start();
    expect(bind.mock.calls.length > 0).toBe(isOnMainThread);
  });

  it("passes transportOptions to its transport", async () => {
    const members = await createMembers();
    const hosts = { db1: "127.0.0.1", db2: "127.0.0.1" };
    const transportOptions = { serverName: "other.example" };
    const first = await create(1, hosts, { members, transportOptions });
    const second = await create(2, { db2: "127.0.0.1" }, { members });
    await Promise.all([second.start(), first.start()]);
    await vi.waitFor(
      () => expect(first.membership()[1]?.connectionError).toMatch(/rejected the identity/),
      25_000,
    );
  });

  it("lists unknown and invalid transportOptions when it starts", async () => {
    const foreign = transport === "quic" ? "maxFrameBytes" : "udpPayloadBytes";
    const transportOptions = { [foreign]: 1_200, idleTimeoutMs: 1 };
    const node = await create(1, {}, { members: await createMembers(), transportOptions });
    await expect(node.start()).rejects.toMatchObject({
      code: "OCTOPII_CORE_CONFIGURATION_INVALID",
      message: expect.stringMatching(
        `transportOptions.${foreign} is not an option.*transportOptions.idleTimeoutMs must be`,
      ),
    });
  });

  it.each([
    [{ identify: () => undefined }, "transportOptions.identify is not an option"],
    [{ maxConnections: 5 }, "transportOptions.maxConnections is derived from maxClients"],
    [5, "transportOptions must be an object"],
  ])("rejects the transportOptions %j", async (given, problem) => {
    const options = { members: await createMembers(), transportOptions: given as never };
    await expect(create(1, {}, options)).rejects.toThrow(problem);
  });
});

it("rejects transportOptions together with a transport", () => {
  const process = createSimulation({ seed: 1 }).process("n1");
  expect(() => createTestNode(process, 1, keyValueStore(), [], { transportOptions: {} })).toThrow(
    /transportOptions cannot apply to a transport that is passed in/,
  );
});
