import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type ClientHttp2Session, connect, constants } from "node:http2";
import { get } from "node:https";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import type { ClientRole, Scheduler } from "@octopii/interfaces";
import { defineStore, StoreError, type StoreNode, startNode } from "@octopii/store";
import { systemScheduler } from "@octopii/system";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { type EtcdServer, etcd, type KeyValue, serveEtcd } from "../../src/index.js";
import { Backend } from "../../src/module/backend.js";
import { Listener } from "../../src/server/io/listener.js";
import { Router } from "../../src/server/router.js";
import { ServerCall } from "../../src/server/server-call.js";
import { addPrefix, call, encode, open, openKeepAlive } from "./client.js";

const cluster = "test";
const directory = mkdtempSync(join(tmpdir(), "octopii-etcd-"));
const authority = await createAuthority({ cluster });
/** Shortens the server's periodic check, and no other timer. */
const scheduler: Scheduler = Object.assign(Object.create(systemScheduler), {
  setTimer: (ms: number, run: () => void) => systemScheduler.setTimer(ms === 1_000 ? 5 : ms, run),
});
const dependencies = { logger: noopLogger, scheduler };
const address = "127.0.0.1:0";
const patiently = { timeout: 20_000 };
const sessions: ClientHttp2Session[] = [];
const audits: object[] = [];
let node: StoreNode;
let plain: EtcdServer;
let secure: EtcdServer;
let session: ClientHttp2Session;

const issueForNode = async () => ({
  ...(await issueNodeCertificate(authority, {
    cluster,
    nodeId: 1,
    name: "n",
    hosts: ["127.0.0.1"],
  })),
  authorities: authority.certificate,
});

function dial({ url }: EtcdServer, tls: object = {}): ClientHttp2Session {
  const opened = connect(url, tls).on("error", () => undefined);
  sessions.push(opened);
  return opened;
}

async function issue(role: ClientRole, issuer = authority) {
  const issued = await issueClientCertificate(issuer, { cluster, name: "client", role });
  return { cert: issued.certificate, key: issued.privateKey, ca: authority.certificate };
}

async function post(path: string, body: unknown): Promise<[number, unknown]> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(`${plain.url}/v3/${path}`, { method: "POST", body: text });
  return [response.status, await response.json()];
}

const put = (key: string, value = "v") =>
  encode("PutRequest", { key: Buffer.from(key), value: Buffer.from(value) });

beforeAll(async () => {
  const options = { id: 1, cluster, directory, transport: "tcp", listenAddress: address } as const;
  node = await startNode(
    defineStore({ name: "test", include: [etcd()] }),
    { ...options, members: [{ id: 1, address: "127.0.0.1:1" }], credentials: await issueForNode() },
    {
      logger: { ...noopLogger, warn: (fields) => void ("audit" in fields && audits.push(fields)) },
    },
  );
  plain = await serveEtcd(node, { address, insecure: true }, dependencies);
  secure = await serveEtcd(node, { address }, dependencies);
  session = dial(plain);
  await new Backend(node).readRevisions();
});

afterEach(() => {
  vi.restoreAllMocks();
});

afterAll(async () => {
  for (const one of sessions) one.destroy();
  await Promise.all([plain.close(), secure.close()]);
  await node.close();
  rmSync(directory, { recursive: true });
});

describe("gRPC", () => {
  it("reads through JSON what it wrote, with all 64 bits of a lease ID", async () => {
    const id = "-9223372036854775807";
    expect(await post("lease/grant", { ID: id, TTL: 60 })).toMatchObject([
      200,
      { ID: id, TTL: "60" },
    ]);
    // The key 0xff, the value "b" and the lease.
    const request = Buffer.from("0a01ff1201621881808080808080808001", "hex");
    const { responses } = await call(session, "KV/Put", addPrefix(request));
    expect(responses).toMatchObject([{ header: { memberId: 1n, revision: 2 } }]);
    const kv = { key: "/w==", value: "Yg==", version: "1", lease: id };
    const header = expect.objectContaining({ member_id: "1", revision: "2" });
    expect(await post("kv/range", { key: "/w==" })).toEqual([
      200,
      { header, count: "1", kvs: [{ ...kv, create_revision: "2", mod_revision: "2" }] },
    ]);
  });

  it("returns a range of several parts as one message, as a stream and as JSON", async () => {
    const keys = Array.from({ length: 2_100 }, (_, i) => `r/${10_000 + i}`);
    const puts = keys.map((key) => ({ requestPut: { key } }));
    const backend = new Backend(node);
    await Promise.all(
      Array.from({ length: 21 }, (_, i) =>
        backend.txn({ success: puts.slice(i * 100, i * 100 + 100) }),
      ),
    );
    const range = encode("RangeRequest", { key: Buffer.from("r/"), rangeEnd: Buffer.from("r0") });
    const toKeys = (kvs: unknown) => (kvs as KeyValue[]).map(({ key }) => String(key));
    const [whole] = (await call(session, "KV/Range", range, "RangeResponse")).responses;
    expect([toKeys(whole?.kvs), whole?.count]).toEqual([keys, 2_100]);
    const { responses } = await call(session, "KV/RangeStream", range, "RangeStreamResponse");
    const parts = responses.map(({ rangeResponse }) => rangeResponse as Record<string, unknown>);
    expect(parts.flatMap(({ kvs }) => toKeys(kvs))).toEqual(keys);
    expect(parts.map(({ header }) => header)).toEqual([...Array(8), whole?.header]);
    // Counting takes more steps. Kubernetes stops at its limit, and needs the header by then.
    const page = encode("RangeRequest", {
      key: Buffer.from("r/"),
      rangeEnd: Buffer.from("r0"),
      limit: 1,
    });
    expect(
      (await call(session, "KV/RangeStream", page, "RangeStreamResponse")).responses,
    ).toMatchObject([
      { rangeResponse: { header: whole?.header, kvs: [{}], count: 2_100, more: true } },
    ]);
    expect(await post("kv/range", { key: btoa("r/"), range_end: btoa("r0") })).toMatchObject([
      200,
      { count: "2100", kvs: keys.map((key) => ({ key: btoa(key) })) },
    ]);
  });

  const nestedSort = Buffer.from("120b22091a070a050a01612809", "hex");
  const manyOperations = Buffer.from("1200".repeat(500_000), "hex");
  it.each([
    ["KV/Put", put(""), 3, "etcdserver: key is not provided"],
    ["KV/Put", put("k", "v".repeat(1_600_000)), 3, "etcdserver: request is too large"],
    ["KV/Put", Buffer.from("007fffffff", "hex"), 8, "larger than max"],
    ["KV/Put", addPrefix(Buffer.from("0a05", "hex")), 13, "error unmarshalling"],
    ["KV/Put", Buffer.from("0000", "hex"), 13, "before a complete message"],
    ["KV/Range", addPrefix(Buffer.from("0a01612809", "hex")), 3, "etcdserver: invalid sort option"],
    ["KV/Txn", addPrefix(nestedSort), 3, "etcdserver: invalid sort option"],
    ["KV/Txn", addPrefix(manyOperations), 3, "etcdserver: too many operations in txn request"],
    ["KV/Range", addPrefix(Buffer.from("7800".repeat(500_000), "hex")), 3, "too many operations"],
    ["KV/Range", Buffer.from("0100000000", "hex"), 12, "compressed messages"],
    ["KV/Compact", encode("CompactionRequest", { revision: 2 ** 40 }), 11, "a future revision"],
    ["Lease/LeaseRevoke", encode("Lease", { id: 9n }), 5, "etcdserver: requested lease not found"],
    ["Auth/UserAdd", put(""), 12, "octopii certs issue"],
    ["Maintenance/Snapshot", put(""), 12, "octopii backup"],
    ["Cluster/MemberAdd", put(""), 12, "octopii members"],
  ])("rejects an invalid %s with etcd's error (%#)", async (method, request, code, text) => {
    const message = expect.stringContaining(text);
    expect(await call(session, method, request)).toEqual({ code, message, responses: [] });
  });

  it.each(["UNAVAILABLE", "BUSY", "TOO_LARGE", "CLOSED"] as const)(
    "reports %s with an unknown outcome as a timeout",
    async (name) => {
      const error = new StoreError(`OCTOPII_${name}`, "failed", { outcome: "unknown" });
      vi.spyOn(Backend.prototype, "txn").mockRejectedValue(error);
      const { code, message } = await call(session, "KV/Put", put("k"));
      expect([code, message]).toEqual([14, "etcdserver: request timed out"]);
    },
  );

  it("ends a call at its deadline, and aborts its work", async () => {
    const txn = vi.spyOn(Backend.prototype, "txn").mockReturnValue(new Promise(() => undefined));
    const { code } = await call(session, "KV/Put", put("k"), "Empty", { "grpc-timeout": "50m" });
    expect(code).toBe(4);
    expect(txn.mock.calls.filter(([, options]) => !options?.signal?.aborted)).toEqual([]);
  });

  it("answers many keep-alives of one stream in order", async () => {
    const ids = Array.from({ length: 600 }, (_, i) => BigInt(i + 1));
    const requests = Buffer.concat(ids.map((id) => encode("Lease", { id })));
    const { code, responses } = await call(
      session,
      "Lease/LeaseKeepAlive",
      requests,
      "LeaseResponse",
    );
    expect([code, responses.map(({ id }) => id)]).toEqual([0, ids]);
  });

  it("keeps a watch running on a connection that cancels many streams", async () => {
    const client = dial(plain);
    const watch = open(client, "Watch/Watch", "WatchResponse");
    watch.stream.write(encode("WatchRequest", { createRequest: { key: Buffer.from("w") } }));
    await once(watch.stream, "data");
    const goaway = once(client, "goaway");
    while (!client.closed && !client.destroyed) {
      const cancelled = Array.from({ length: 100 }, () => {
        const { stream, result } = open(client, "Watch/Watch", "WatchResponse");
        setImmediate(() => stream.close(constants.NGHTTP2_CANCEL));
        return result;
      });
      await Promise.allSettled(cancelled);
    }
    expect((await goaway)[0]).toBe(constants.NGHTTP2_NO_ERROR);
    const event = once(watch.stream, "data");
    await call(session, "KV/Put", put("w", "still watched"));
    expect(String(await event)).toContain("still watched");
    watch.stream.close();
  });

  it("ends only the streams with hasleader when the node has no leader", async () => {
    const strict = await openKeepAlive(session, { hasleader: "true" });
    const lenient = await openKeepAlive(session);
    vi.spyOn(node.cluster, "leader", "get").mockReturnValue(null);
    const noLeader = { code: 14, message: "etcdserver: no leader" };
    expect(await strict.result).toMatchObject(noLeader);
    expect(await call(session, "KV/Put", put("k"), "Empty", { hasleader: "true" })).toMatchObject(
      noLeader,
    );
    lenient.stream.end();
    expect((await lenient.result).code).toBe(0);
  });
});

describe("the JSON gateway", () => {
  it("serves the version, the health, the status and the members", async () => {
    const read = async (path: string) => (await fetch(plain.url + path)).json();
    expect(await read("/version")).toMatchObject({ etcdserver: "3.7.0" });
    expect(await read("/health")).toEqual({ health: "true", reason: "" });
    expect(await post("maintenance/status", "")).toMatchObject([200, { leader: "1" }]);
    const members = [{ ID: "1", clientURLs: [plain.url] }];
    expect(await post("cluster/member/list", {})).toMatchObject([200, { members }]);
    expect(await new Backend(node).listClientUrls()).toEqual([[1, secure.url]]);
    vi.spyOn(node.cluster, "getNoSpaceReason").mockReturnValue("The disk is full.");
    expect(await read("/health")).toEqual({ health: "false", reason: "ALARM NOSPACE" });
    const alarms = [{ memberID: "1", alarm: "NOSPACE" }];
    expect(await post("maintenance/alarm", {})).toMatchObject([200, { alarms }]);
  });

  it("serves others while a request has sent only its first byte", async () => {
    const socket = createConnection(Number(new URL(plain.url).port), "127.0.0.1");
    await new Promise((resolve) => socket.write("G", resolve));
    await post("maintenance/status", {});
    socket.write("ET /version HTTP/1.1\r\nHost: etcd\r\n\r\n");
    expect(String(await once(socket, "data"))).toContain("200 OK");
    socket.destroy();
  });

  it("answers pipelined requests in order, and runs none for a closed connection", async () => {
    const socket = createConnection(Number(new URL(plain.url).port), "127.0.0.1");
    const start = vi.spyOn(ServerCall.prototype, "start");
    const watch = JSON.stringify({ create_request: { key: btoa("p") } });
    const format = ([path, body]: string[]) =>
      `POST /v3/${path} HTTP/1.1\r\nHost: etcd\r\nContent-Length: ${body?.length}\r\n\r\n${body}`;
    const requests = [["maintenance/status", "{}"], ...Array(3).fill(["watch", watch])];
    let received = "";
    socket.on("data", (chunk) => (received += chunk)).write(requests.map(format).join(""));
    await vi.waitFor(() => expect(received).toMatch(/"version".*"created"/s), patiently);
    socket.destroy();
    const [, ...watches] = start.mock.contexts as ServerCall[];
    await vi.waitFor(
      () => expect(watches.map(({ signal }) => signal.aborted)).toEqual([true]),
      patiently,
    );
  });

  it("closes a connection that pipelines too many requests", async () => {
    const socket = createConnection(Number(new URL(plain.url).port), "127.0.0.1");
    const watch = "POST /v3/watch HTTP/1.1\r\nHost: etcd\r\nContent-Length: 2\r\n\r\n{}";
    socket.on("error", () => undefined).write(watch.repeat(200));
    await vi.waitFor(() => expect(socket.resume().destroyed).toBe(true), patiently);
  });

  it("refuses a request that a web page has made", async () => {
    const init = { method: "POST", body: '{"key":"YQ=="}', headers: { origin: "http://a.test" } };
    expect((await fetch(`${plain.url}/v3/kv/put`, init)).status).toBe(403);
  });

  it("keeps every digit of a lease ID that is a JSON number", async () => {
    const [, granted] = await post("lease/grant", '{"TTL":60,"ID":9007199254740993}');
    expect(granted).toMatchObject({ ID: "9007199254740993" });
  });

  it("streams one line for each request", async () => {
    const body = '{"ID":1,"unknown":"}\\""}\n{"ID":"2"}';
    const response = await fetch(`${plain.url}/v3/lease/keepalive`, { method: "POST", body });
    const lines = (await response.text()).trim().split("\n");
    expect(lines.map((line) => JSON.parse(line).result.ID)).toEqual(["1", "2"]);
  });

  it.each(["{", "[]", '{"key":"?"}', '{"key":1}', '{"key":"YQ==","lease":"1e3"}', "{}"])(
    "rejects the put %s",
    async (body) => {
      expect(await post("kv/put", body)).toMatchObject([400, { code: 3 }]);
    },
  );
});

describe("mutual TLS", () => {
  const denied = { code: 7, message: "etcdserver: permission denied" };

  it("lets a read-only certificate read, but not write", async () => {
    const tls = await issue("read-only");
    const reader = dial(secure, tls);
    const key = Buffer.from("k");
    const txn = (operation: object) =>
      call(reader, "KV/Txn", encode("TxnRequest", { failure: [operation] }));
    expect((await txn({ requestRange: { key } })).code).toBe(0);
    expect((await txn({ requestTxn: { success: [{ requestRange: { key } }] } })).code).toBe(0);
    expect(await txn({ requestPut: { key } })).toMatchObject(denied);
    expect(await txn({ requestTxn: { success: [{ requestPut: { key } }] } })).toMatchObject(denied);
    expect(await call(reader, "KV/Put", put("k"))).toMatchObject(denied);
    const [response] = await once(
      get(`${secure.url}/health`, { ...tls, agent: false }),
      "response",
    );
    expect(response.resume().statusCode).toBe(200);
  });

  it("audits a compaction, and the first put on an admin's connection", async () => {
    audits.length = 0;
    const writer = dial(secure, await issue("read-write"));
    const admin = dial(secure, await issue("admin"));
    for (const client of [writer, admin, admin]) await call(client, "KV/Put", put("audited"));
    await call(writer, "KV/Compact", encode("CompactionRequest", { revision: 1 }));
    expect(audits).toMatchObject([
      { caller: "client", role: "admin", arguments: { command: "/etcdserverpb.KV/Put" } },
      { role: "read-write", arguments: { command: "/etcdserverpb.KV/Compact", revision: 1 } },
    ]);
  });

  it("refuses a client without a certificate of the cluster's authority", async () => {
    const foreign = await issue("admin", await createAuthority({ cluster }));
    for (const tls of [foreign, { ca: authority.certificate }]) {
      const result = call(dial(secure, tls), "KV/Put", put("foreign"));
      expect(
        await result.then(
          ({ code }) => code,
          () => Number.NaN,
        ),
      ).toBeNaN();
    }
  });

  it("ends the open streams of a revoked certificate", async () => {
    const tls = await issue("read-write");
    const { result } = await openKeepAlive(dial(secure, tls));
    await node.cluster.revokeCertificate(readCertificate(tls.cert).serialNumber);
    expect(await result).toMatchObject(denied);
  });

  it("ends the open streams of a certificate that expires", async () => {
    let aheadMs = 0;
    const clock = { now: () => performance.now(), wallTime: () => Date.now() + aheadMs };
    const server = await serveEtcd(node, { address }, { ...dependencies, clock });
    const { result } = await openKeepAlive(dial(server, await issue("read-write")));
    aheadMs = 1e13;
    expect(await result).toMatchObject(denied);
    await server.close();
  });

  it("refuses a second handshake on an open connection", async () => {
    const [port, tls] = [Number(new URL(secure.url).port), await issue("read-only")];
    const socket = connectTls({ ...tls, host: "127.0.0.1", port, maxVersion: "TLSv1.2" });
    await once(socket.resume(), "secureConnect");
    const outcome = new Promise((resolve) => socket.on("error", resolve).renegotiate({}, resolve));
    expect(await outcome).toMatchObject({ code: "ERR_SSL_NO_RENEGOTIATION" });
    socket.destroy();
  });

  it("follows a rotation of the node's certificate", async () => {
    const next = await issueForNode();
    await node.cluster.replaceCredentials(next);
    const [, socket] = await once(dial(secure, await issue("admin")), "connect");
    expect(socket.getPeerCertificate().serialNumber).toBe(
      readCertificate(next.certificate).serialNumber,
    );
  });
});

describe("serveEtcd()", () => {
  it("rejects plain text together with a certificate", async () => {
    await expect(serveEtcd(node, { address, insecure: true, certificates: "tls" })).rejects.toThrow(
      "exactly one of insecure",
    );
  });

  it("warns about plain text only if it does not listen on loopback", async () => {
    const warn = vi.fn();
    const logger = { ...noopLogger, warn };
    // The test binds loopback in both cases.
    const { listen } = Listener.prototype;
    vi.spyOn(Listener.prototype, "listen").mockImplementation(async function (this: Listener, at) {
      return { ...(await listen.call(this, { host: "127.0.0.1", port: 0 })), host: at.host };
    });
    for (const host of ["127.0.0.1", "0.0.0.0"])
      await (await serveEtcd(node, { address: `${host}:0`, insecure: true }, { logger })).close();
    expect(warn.mock.calls).toEqual([[{ address: "0.0.0.0:0" }, expect.stringContaining("TLS")]]);
  });

  it("ends the calls that hold most memory, and serves the others", async () => {
    const options = { address, insecure: true, maxBufferedBytes: 2 ** 21 };
    const server = await serveEtcd(node, options, dependencies);
    const [client, stalled] = [dial(server), dial(server)];
    const range = { key: Buffer.from("big/"), rangeEnd: Buffer.from("big0") };
    const watch = open(stalled, "Watch/Watch", "WatchResponse");
    watch.stream.write(encode("WatchRequest", { createRequest: range }));
    await once(watch.stream, "data");
    watch.stream.pause();
    const lenient = await openKeepAlive(client);
    const reset = expect(watch.result).rejects.toMatchObject({ code: "ERR_HTTP2_STREAM_ERROR" });
    for (let count = 0; count < 30; count++)
      expect((await call(client, "KV/Put", put(`big/${count}`, "v".repeat(2e5)))).code).toBe(0);
    await reset;
    for (const sortOrder of ["NONE", "DESCEND"]) {
      const result = await call(
        client,
        "KV/Range",
        encode("RangeRequest", { ...range, sortOrder }),
      );
      expect(result).toMatchObject({ code: 8, message: expect.stringContaining("RangeStream") });
    }
    const sorted = { ...range, sortTarget: "VALUE", keysOnly: true, limit: 20 };
    expect((await call(client, "KV/Range", encode("RangeRequest", sorted))).code).toBe(8);
    const request = encode("RangeRequest", { ...range, limit: 5 });
    for (let count = 0; count < 3; count++)
      expect((await call(client, "KV/Range", request)).code).toBe(0);
    lenient.stream.end();
    expect((await lenient.result).code).toBe(0);
    await server.close();
  });

  it("times out a slow request, but not a silent stream", async () => {
    const clock = { now: () => performance.now() * 1_000, wallTime: () => Date.now() };
    const server = await serveEtcd(node, { address, insecure: true }, { ...dependencies, clock });
    const client = dial(server);
    const silent = await openKeepAlive(client);
    const slow = open(client, "KV/Put", "Empty");
    slow.stream.write(put("k").subarray(0, -1));
    expect((await slow.result).code).toBe(4);
    silent.stream.end();
    expect((await silent.result).code).toBe(0);
    await server.close();
  });

  it("yields to the event loop during a flood of streams", async () => {
    let nowMs = 0;
    const clock = { now: () => nowMs, wallTime: () => Date.now() };
    const options = { address, insecure: true };
    const server = await serveEtcd(node, options, { logger: noopLogger, clock });
    let [started, most] = [0, 0];
    // The calls keep the process busy for the rest of the turn.
    const endTurn = () => ([started, nowMs] = [0, nowMs + 1_000]);
    vi.spyOn(Router.prototype, "route").mockImplementation(({ stream }) => {
      if (started === 0) setImmediate(endTurn);
      most = Math.max(most, ++started);
      nowMs += 10;
      stream?.respond({ ":status": 200 }, { endStream: true });
    });
    const clients = Array.from({ length: 4 }, () => dial(server));
    await Promise.all(clients.map((client) => once(client, "remoteSettings")));
    const flood = (client: ClientHttp2Session) =>
      Array.from({ length: 100 }, () => once(client.request(), "response"));
    await Promise.all(clients.flatMap(flood));
    // A slice lasts at most 20 ms, and the counter is reset one turn late.
    expect(most).toBeLessThanOrEqual(2 * 2);
    await server.close();
  });

  it("ends streams and finishes writes when it closes", async () => {
    const server = await serveEtcd(node, { address, insecure: true }, dependencies);
    const client = dial(server);
    const { result } = await openKeepAlive(client);
    const { txn } = Backend.prototype;
    vi.spyOn(Backend.prototype, "txn").mockImplementation(function (this: Backend, ...args) {
      void server.close();
      return txn.apply(this, args);
    });
    expect((await call(client, "KV/Put", put("k"))).code).toBe(0);
    expect(await result).toMatchObject({ code: 14, message: "etcdserver: server stopped" });
    await server.close();
    await expect(fetch(`${server.url}/version`)).rejects.toThrow("fetch failed");
  });
});
