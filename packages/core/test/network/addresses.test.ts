import { Socket } from "node:dgram";
import { Server } from "node:net";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import type { ResolvedHost, ResolveHost } from "@octopii/interfaces";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { isAddress } from "../../src/types/node-options.ts";

const hasLoopbackRange = process.platform === "linux";
if (!hasLoopbackRange) console.warn("Skipping the address tests: they need 127.0.0.0/8.");

const cluster = "reef";
const authority = await createAuthority({ cluster });
const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
const options = {
  credentials: { ...own, authorities: authority.certificate },
  identify: identifyForCluster({ cluster }),
  connectTimeoutMs: 25_000,
  handshakeTimeoutMs: 25_000,
};

const toResolved = (host: string): ResolvedHost => ({ host, family: host.includes(":") ? 6 : 4 });
const resolveTo =
  (first: string, ...others: string[]): ResolveHost =>
  async () => [toResolved(first), ...others.map(toResolved)];
const onConnection = (): void => undefined;

describe.each([
  ["QUIC", createQuicTransport],
  ["TCP", createTcpTransport],
] as const)("addresses on %s", (name, createTransport) => {
  beforeEach(({ skip }) => skip(!hasLoopbackRange, "Only Linux routes 127.0.0.2 by default."));

  function create(resolveHost?: ResolveHost) {
    const transport = createTransport(options, resolveHost && { resolveHost });
    onTestFinished(() => transport.close());
    return transport;
  }
  const listen = async (host: string) =>
    (await create().listen({ address: `${host}:0`, onConnection })).address.split(":").at(-1);

  it.each([
    ["0.0.0.0", "127.0.0.2"],
    ["[::]", "127.0.0.2"],
    ["[::]", "[::1]"],
  ])("reaches a listener on %s at %s", async (wildcard, host) => {
    const address = `${host}:${await listen(wildcard)}`;
    expect((await create().connect(address)).remoteAddress).toBe(address);
  });

  it.each([
    ["127.0.0.3", ["127.0.0.2", "127.0.0.3"]],
    ["127.0.0.3", ["127.0.0.3", "127.0.0.2"]],
    ["127.0.0.3", ["::1", "0.0.0.0", "127.0.0.3"]],
    ["[::1]", ["127.0.0.2", "127.0.0.3", "::1"]],
  ] as const)("finds the listener on %s among %j", async (host, [first, ...others]) => {
    const port = await listen(host);
    const connection = await create(resolveTo(first, ...others)).connect(`db:${port}`);
    expect(connection.remoteAddress).toBe(`${host}:${port}`);
  });

  it("listens on the first address of a name that belongs to this machine", async () => {
    const transport = create(resolveTo("203.0.113.1", "127.0.0.3"));
    const { address } = await transport.listen({ address: "db:0", onConnection });
    expect(address).toMatch(/^127\.0\.0\.3:/);
  });

  it("prefers listening on an address that is not loopback", async () => {
    const transport = create(resolveTo("127.0.1.1", "0.0.0.0"));
    const { address } = await transport.listen({ address: "db:0", onConnection });
    expect(address).toMatch(/^0\.0\.0\.0:/);
  });

  it("listens on 0.0.0.0 in place of [::] on a machine without IPv6", async () => {
    const fail = (): never => {
      throw Object.assign(new Error("EAFNOSUPPORT"), { code: "EAFNOSUPPORT" });
    };
    const spy =
      name === "TCP" ? vi.spyOn(Server.prototype, "listen") : vi.spyOn(Socket.prototype, "bind");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(fail);
    const { address } = await create().listen({ address: "[::]:0", onConnection });
    expect(address).toMatch(/^0\.0\.0\.0:/);
  });

  it("returns the records of a name, and aborts a pending lookup on close", async () => {
    const records = await create(resolveTo("10.0.0.1", "fd00::1")).resolve?.("db:1");
    expect(records).toEqual(["10.0.0.1:1", "[fd00::1]:1"]);
    const resolveHost = vi.fn<ResolveHost>(() => new Promise(() => undefined));
    const transport = create(resolveHost);
    void transport.resolve?.("db:1");
    await transport.close();
    expect(resolveHost.mock.calls[0]?.[1]?.aborted).toBe(true);
  });

  it("names the IP address that did not respond", async () => {
    const dial = create(resolveTo("127.0.1.1")).connect(`db:${await listen("127.0.0.3")}`, {
      timeoutMs: name === "TCP" ? 25_000 : 500,
    });
    await expect(dial).rejects.toThrow(/db:\d+.*127\.0\.1\.1/);
  });

  it("reports a failed lookup with its cause, and repeats it for the next call", async () => {
    const resolveHost = vi.fn(() => Promise.reject(new Error("getaddrinfo ENOTFOUND typo")));
    const transport = create(resolveHost);
    const error = {
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
      message: expect.stringContaining("ENOTFOUND"),
    };
    await expect(transport.connect("typo:1")).rejects.toMatchObject(error);
    await expect(transport.listen({ address: "typo:1", onConnection })).rejects.toMatchObject(
      error,
    );
    expect(resolveHost).toHaveBeenCalledTimes(2);
  });

  it("reports a lookup that hangs as a DNS failure, and does not start another", async () => {
    const resolveHost = vi.fn<ResolveHost>(() => new Promise(() => undefined));
    const transport = create(resolveHost);
    transport.connect("db:1").catch(() => undefined);
    await vi.waitFor(() => expect(resolveHost).toHaveBeenCalled(), 25_000);
    await expect(transport.connect("db:1", { timeoutMs: 20 })).rejects.toThrow(/lookup timed out/);
    expect(resolveHost).toHaveBeenCalledTimes(1);
  });

  it.each([
    ["[fe80::1%br-0a.100_x]:1", true],
    ["[fe80::1%Ethernet]:1", true],
    ["[fe80::1%]:1", false],
    ["[host]:1", false],
    ["user@db:1", false],
  ])("agrees with the node on whether %s is an address", async (address, isValid) => {
    const dial = create(() => Promise.reject(new Error("no network"))).connect(address);
    await expect(dial).rejects.toMatchObject({
      code: `OCTOPII_TRANSPORT_${isValid ? "UNREACHABLE" : "INVALID_CONFIGURATION"}`,
    });
    expect(isAddress(address, 1)).toBe(isValid);
  });
});
