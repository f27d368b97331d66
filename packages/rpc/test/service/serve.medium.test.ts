import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect, defineService, serve, unary } from "../../src/index.ts";
import { loadTransport } from "../../src/service/io/load-transport.ts";

const service = defineService("app", { whoami: unary<void, string>() });
const address = "127.0.0.1:0";
const handlers = { whoami: () => "anonymous" };

function createDirectory(files: Record<string, string> = {}): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-rpc-"));
  // Windows refuses while a last reload still reads the certificates.
  onTestFinished(() => rm(directory, { recursive: true, maxRetries: 5 }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

function closeLater<T extends { close(): Promise<void> }>(resource: T): T {
  onTestFinished(() => resource.close());
  return resource;
}

it("balances calls over socket paths, and continues when a server closes", async () => {
  const dev = { dev: true, certificates: createDirectory() };
  const sockets =
    process.platform === "win32" ? `\\\\.\\pipe\\octopii-${process.pid}` : createDirectory();
  const start = async (name: string) =>
    closeLater(
      await serve(service, { whoami: () => name }, { ...dev, address: join(sockets, name) }),
    );
  const [a, b] = [await start("a"), await start("b")];
  const addresses = [a.address, b.address];
  const client = closeLater(
    await connect(service, { ...dev, addresses, loadBalancing: "round-robin" }),
  );
  const callFour = async () =>
    (await Promise.all([1, 2, 3, 4].map(() => client.whoami()))).sort().join("");
  await expect.poll(callFour, { timeout: 20_000 }).toBe("aabb");
  await b.close();
  expect(await callFour()).toBe("aaaa");
});

describe.each(["tcp", "quic"] as const)("serve and connect on %s", (transport) => {
  it("sends new calls to the successor at its only address while a call drains", async () => {
    const dev = { dev: true, certificates: createDirectory(), transport };
    const result = Promise.withResolvers<string>();
    const whoami = vi.fn(() => result.promise);
    const old = closeLater(await serve(service, { whoami }, { ...dev, address }));
    const successor = closeLater(await serve(service, handlers, { ...dev, address }));
    const dialer = await loadTransport(dev);
    const dial = dialer.connect.bind(dialer);
    const client = closeLater(
      await connect(service, { transport: dialer, addresses: [old.address] }),
    );
    const running = client.whoami(undefined, { timeoutMs: 60_000 });
    await expect.poll(() => whoami.mock.calls.length, { timeout: 20_000 }).toBe(1);
    dialer.connect = (_, options) => dial(successor.address, options);
    const closed = old.close({ timeoutMs: 60_000 });
    expect(await client.whoami()).toBe("anonymous");
    result.resolve("old");
    expect(await running).toBe("old");
    await closed;
  });

  it("uses certificate directories, and finishes a running call on close", async () => {
    const cluster = "shop";
    const ca = await createAuthority({ cluster });
    const node = await issueNodeCertificate(ca, { cluster, nodeId: 1, name: "server" });
    const ada = await issueClientCertificate(ca, { cluster, name: "ada" });
    const secret = {
      "ca.crt": ca.certificate,
      "tls.crt": node.certificate,
      "tls.key": node.privateKey,
    };
    const issued = {
      "authority.pem": ca.certificate,
      "ada.pem": ada.certificate,
      "ada.key": ada.privateKey,
    };
    const server = await serve(
      service,
      {
        whoami: async (_, { peer }): Promise<string> => {
          void server.close();
          await new Promise((resolve) => setImmediate(resolve));
          return peer.name.repeat(500_000);
        },
      },
      { address, transport, certificates: createDirectory(secret) },
    );
    closeLater(server);
    const options = {
      addresses: [server.address],
      transport,
      certificates: createDirectory(issued),
    };
    const response = await closeLater(await connect(service, options)).whoami();
    expect(response === "ada".repeat(500_000)).toBe(true);
  });

  it("reloads the files of the server and of the client", async () => {
    const cluster = "shop";
    const [serverFiles, clientFiles] = [createDirectory(), createDirectory()];
    const issueUnderNewAuthority = async (name: string): Promise<void> => {
      const ca = await createAuthority({ cluster });
      for (const certificates of [serverFiles, clientFiles]) {
        const own = await issueNodeCertificate(ca, { cluster, nodeId: 1, name });
        writeFileSync(join(certificates, "ca.crt"), ca.certificate);
        writeFileSync(join(certificates, "tls.crt"), own.certificate);
        writeFileSync(join(certificates, "tls.key"), own.privateKey);
      }
    };
    await issueUnderNewAuthority("old");
    const server = await serve(
      service,
      { whoami: (_, { peer }) => peer.name },
      { address, transport, certificates: serverFiles },
    );
    closeLater(server);
    const options = { addresses: [server.address], transport, certificates: clientFiles };
    const client = closeLater(await connect(service, options));
    expect(await client.whoami()).toBe("old");
    await issueUnderNewAuthority("new");
    await vi.waitFor(async () => expect(await client.whoami()).toBe("new"), { timeout: 25_000 });
  });

  it("trusts only the development certificates of the same directory", async () => {
    const options = { transport, dev: true, certificates: createDirectory() };
    const server = closeLater(await serve(service, handlers, { ...options, address }));
    const call = async (certificates: string) => {
      const addresses = [server.address];
      return closeLater(await connect(service, { ...options, addresses, certificates })).whoami();
    };
    expect(await call(options.certificates)).toBe("anonymous");
    await expect(call(createDirectory())).rejects.toMatchObject({ outcome: "failed" });
  });
});

it("identifies peers of another authority by their DNS name", async ({ skip }) => {
  const version = spawnSync("openssl", ["version"], { encoding: "utf8" }).stdout ?? "";
  skip(!/^OpenSSL [3-9]/.test(version), "OpenSSL 3 is not installed");
  const certificates = createDirectory();
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc";
  const issue = (...words: string[]) =>
    execFileSync("openssl", [request, ...words].join(" ").split(" "), {
      cwd: certificates,
      stdio: "pipe",
    });
  issue("-subj /CN=ca -keyout ca.key -out ca.crt");
  issue(
    "-subj /CN=app -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key",
    "-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:app.example",
    "-addext extendedKeyUsage=serverAuth,clientAuth",
  );
  const server = closeLater(
    await serve(service, { whoami: (_, { peer }) => peer.name }, { address, certificates }),
  );
  const call = async (serverName: string) =>
    closeLater(
      await connect(service, { addresses: [server.address], certificates, serverName }),
    ).whoami();
  expect(await call("app.example")).toBe("app.example");
  await expect(call("other.example")).rejects.toMatchObject({ status: "UNAUTHENTICATED" });
});

it("prints a warning when the certificate of a server or a client is about to expire", async () => {
  const print = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => print.mockRestore());
  const past = { clock: { now: () => 0, wallTime: () => Date.now() - 360 * 86_400_000 } };
  const cluster = "shop";
  const ca = await createAuthority({ cluster }, past);
  const node = await issueNodeCertificate(ca, { cluster, nodeId: 1, name: "server" }, past);
  const web = await issueClientCertificate(ca, { cluster, name: "web", role: "read-write" }, past);
  const authorities = ca.certificate;
  const server = closeLater(
    await serve(service, handlers, { address, credentials: { ...node, authorities } }),
  );
  const options = { addresses: [server.address], credentials: { ...web, authorities } };
  await closeLater(await connect(service, options)).whoami();
  expect(print.mock.calls.map(([line]) => line)).toEqual([
    expect.stringMatching(/CN=server.* expires at/),
    expect.stringMatching(/CN=web.* expires at/),
  ]);
});

it("prints the error of a handler, which the caller does not get", async () => {
  const print = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => print.mockRestore());
  const err = new Error("secret");
  const options = { dev: true, certificates: createDirectory() };
  const failing = { whoami: () => Promise.reject(err) };
  const server = closeLater(await serve(service, failing, { ...options, address }));
  const client = closeLater(await connect(service, { ...options, addresses: [server.address] }));
  await expect(client.whoami()).rejects.toMatchObject({ status: "INTERNAL" });
  expect(print.mock.calls.join()).toMatch(/RPC handler failed .*Error: secret\n +at /s);
});

it("never falls back to development certificates", async () => {
  await expect(serve(service, handlers, { address })).rejects.toThrow("or set dev: true");
  await expect(connect(service, { addresses: [address] })).rejects.toThrow("or set dev: true");
  await expect(
    serve(service, handlers, { address, certificates: createDirectory() }),
  ).rejects.toMatchObject({ code: "OCTOPII_CERTIFICATES_UNREADABLE" });
});

it("applies limits.maxItems to both ends", async () => {
  const shared = { dev: true, certificates: createDirectory(), limits: { maxItems: 300_000 } };
  const rows = defineService("rows", { list: unary<void, number[]>() });
  const list = () => Array<number>(260_000).fill(0);
  const server = closeLater(await serve(rows, { list }, { ...shared, address }));
  const client = closeLater(await connect(rows, { ...shared, addresses: [server.address] }));
  expect((await client.list()).length).toBe(260_000);
});

it.each(["tcp", "quic"] as const)("passes transportOptions to %s", async (transport) => {
  const dev = { dev: true, certificates: createDirectory(), transport };
  const options = { ...dev, transportOptions: { idleTimeoutMs: 1 } };
  await expect(serve(service, handlers, { ...options, address })).rejects.toThrow("idleTimeoutMs");
  await expect(connect(service, { ...options, addresses: ["a:1"] })).rejects.toThrow(
    "idleTimeoutMs",
  );
  const ignored = { ...dev, address, transportOptions: { identify: () => null } as never };
  await expect(serve(service, handlers, ignored)).rejects.toThrow("transportOptions.identify");
});
