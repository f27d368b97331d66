import { createSocket } from "node:dgram";
import { once } from "node:events";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { systemResolveHost } from "../src/resolve-host.ts";

const { system, lookup } = vi.hoisted(() => ({
  system: { files: {} as Record<string, string>, server: "", timeout: 0, requested: {} },
  lookup: vi.fn<(host: string, options: object, done: (...result: unknown[]) => void) => void>(),
}));
vi.mock("node:dns", () => ({ lookup }));
vi.mock("node:fs/promises", () => ({ readFile: async (path: string) => system.files[path] ?? "" }));
vi.mock("node:dns/promises", async (original) => {
  const dns = await original<typeof import("node:dns/promises")>();
  class Resolver extends dns.Resolver {
    constructor(options: object) {
      super({ timeout: system.timeout, tries: 1 });
      system.requested = options;
      this.setServers([system.server]);
    }
  }
  return { Resolver };
});

const [noError, serverFailure, noSuchName] = [0, 2, 3];
const found = [{ host: "10.0.0.1", family: 4 }];
const respond = (done: (...result: unknown[]) => void): void =>
  done(null, [{ address: "10.0.0.1", family: 4 }]);

/** Starts a name server. It ignores a query if `getCode` returns null. */
async function startNameServer(getCode: (name: string) => number | null) {
  const socket = createSocket("udp4", (query, from) => {
    const end = query.indexOf(0, 12);
    const name = query.toString("latin1", 13, end).replace(/[^\w-]/g, ".");
    const code = getCode(name.toLowerCase());
    if (code === null) return;
    const hasAnswer = code === noError && query.readUInt16BE(end + 1) === 1;
    const header = [0x81, 0x80 | code, 0, 1, 0, Number(hasAnswer), 0, 0, 0, 0];
    const answer = hasAnswer ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, 1] : [];
    const parts = [query.subarray(0, 2), header, query.subarray(12, end + 5), answer];
    socket.send(Buffer.concat(parts.map((one) => Buffer.from(one))), from.port, from.address);
  });
  await once(socket.bind(0, "127.0.0.1"), "listening");
  onTestFinished(() => void socket.close());
  system.server = `127.0.0.1:${socket.address().port}`;
  return socket;
}

beforeEach(() => {
  system.files = { "/etc/nsswitch.conf": "passwd: files systemd\nhosts: files dns # mdns" };
  system.timeout = 60_000;
  lookup.mockReset().mockImplementation((_host, _options, done) => respond(done));
});

describe("systemResolveHost", () => {
  beforeEach(({ skip }) => skip(process.platform !== "linux", "It needs Linux."));

  it.each([null, serverFailure])(
    "blocks no thread on a name that DNS fails on (%s)",
    async (code) => {
      await startNameServer(() => code);
      system.files["/etc/hosts"] = "# 10.0.0.1 db\n10.0.0.2 other # db";
      system.timeout = 50;
      await expect(systemResolveHost("db")).rejects.toMatchObject({ code: "EAI_AGAIN" });
      expect(lookup).not.toHaveBeenCalled();
    },
  );

  it("resolves names from the hosts file and search domains while other queries hang", async () => {
    await startNameServer((name) => (name === "db.b.test" ? noError : null));
    system.files["/etc/hosts"] = "fd00::1\tfirst Alias";
    system.files["/etc/resolv.conf"] = "search a.test b.test";
    for (const host of ["alias", "localhost", "db"])
      expect(await systemResolveHost(host)).toEqual(found);
  });

  it("resolves a name in a search domain of LOCALDOMAIN", async () => {
    await startNameServer((name) => (name === "db.b.test" ? noError : serverFailure));
    vi.stubEnv("LOCALDOMAIN", "a.test b.test");
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await systemResolveHost("db")).toEqual(found);
  });

  it("gives a name server 2 s, and then one retry, whose timeout the resolver doubles", async () => {
    await startNameServer(() => noError);
    await systemResolveHost("db");
    expect(system.requested).toEqual({ timeout: 2_000, tries: 2 });
  });

  it("passes a name that DNS does not have to the system", async () => {
    await startNameServer(() => noSuchName);
    expect(await systemResolveHost("db")).toEqual(found);
  });

  it("queries the system's other sources for one failing name at a time", async () => {
    await startNameServer(() => serverFailure);
    system.files["/etc/nsswitch.conf"] = "hosts: files mdns4 dns";
    let [pending, most] = [0, 0];
    lookup.mockImplementation((_host, _options, done) => {
      most = Math.max(most, ++pending);
      setTimeout(() => {
        pending--;
        respond(done);
      }, 50);
    });
    const results = await Promise.all(["a", "b"].map((host) => systemResolveHost(host)));
    expect({ results, most }).toEqual({ results: [found, found], most: 1 });
  });

  it("cancels its queries when the signal aborts", async () => {
    const server = await startNameServer(() => null);
    const abort = new AbortController();
    const result = systemResolveHost("db", abort.signal);
    await once(server, "message");
    abort.abort(new Error("closed"));
    await expect(result).rejects.toThrow("closed");
  });
});
