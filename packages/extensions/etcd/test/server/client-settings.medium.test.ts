import { mkdtempSync, rmSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { defineStore, type StoreNode, startNode } from "@octopii/store";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { type EtcdServer, etcd, type KeyValue, serveEtcd } from "../../src/index.js";
import { Backend } from "../../src/module/backend.js";
import { call, encode } from "./client.js";

const cluster = "test";
const directory = mkdtempSync(join(tmpdir(), "octopii-etcd-"));
const authority = await createAuthority({ cluster });
const dependencies = { logger: noopLogger };
const address = "127.0.0.1:0";
let node: StoreNode;
let plain: EtcdServer;

const issueForNode = async (hosts: string[]) => ({
  ...(await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "n", hosts })),
  authorities: authority.certificate,
});

function dial({ url }: EtcdServer): ClientHttp2Session {
  const session = connect(url).on("error", () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

const put = (key: string, value: string) =>
  encode("PutRequest", { key: Buffer.from(key), value: Buffer.from(value) });

beforeAll(async () => {
  const options = { id: 1, cluster, directory, transport: "tcp", listenAddress: address } as const;
  const members = [{ id: 1, address: "127.0.0.1:1" }];
  node = await startNode(
    defineStore({ name: "test", include: [etcd()] }),
    { ...options, members, credentials: await issueForNode([]) },
    dependencies,
  );
  plain = await serveEtcd(node, { address, insecure: true }, dependencies);
  await new Backend(node).readRevisions();
});

afterEach(() => {
  vi.restoreAllMocks();
});

afterAll(async () => {
  await plain.close();
  await node.close();
  rmSync(directory, { recursive: true });
});

it("lists the advertised URLs as the node's client URLs", async () => {
  const advertiseClientUrls = ["https://db1.example.com:2379", "http://[::1]:2379"];
  const options = { address, insecure: true, advertiseClientUrls };
  const server = await serveEtcd(node, options, dependencies);
  const list = await fetch(`http://${server.address}/v3/cluster/member/list`, { method: "POST" });
  expect(await list.json()).toMatchObject({ members: [{ clientURLs: advertiseClientUrls }] });
  await server.close();
  for (const url of ["db1:2379", "https://0.0.0.0:2379", "https://db1:2379/v3"])
    await expect(serveEtcd(node, { ...options, advertiseClientUrls: [url] })).rejects.toThrow(
      "https://HOST:PORT",
    );
});

it.each([
  [["db1.example.com", "127.0.0.1"], "127.0.0.1"],
  [["localhost", "db1.example.com"], "db1.example.com"],
  [["localhost"], "localhost"],
  [[], "127.0.0.1"],
])("advertises a host that a certificate for %j is valid for", async (hosts, expected) => {
  const credentials = await issueForNode(hosts);
  const server = await serveEtcd(node, { address, credentials }, dependencies);
  await server.close();
  expect(new URL(server.url).hostname).toBe(expected);
});

it("accepts requests of up to maxRequestBytes", async () => {
  const options = { address, insecure: true, maxRequestBytes: 2 ** 22 };
  const server = await serveEtcd(node, options, dependencies);
  const client = dial(server);
  expect((await call(client, "KV/Put", put("l", "v".repeat(4e6)))).code).toBe(0);
  expect((await call(client, "KV/Put", put("l", "v".repeat(2 ** 22)))).code).toBe(3);
  const body = JSON.stringify({ key: btoa("l"), value: btoa("v".repeat(4e6)) });
  expect((await fetch(`${server.url}/v3/kv/put`, { method: "POST", body })).status).toBe(200);
  await server.close();
});

it("answers /livez and /readyz as etcd does", async () => {
  async function probe(path: string) {
    const response = await fetch(plain.url + path);
    return [response.status, await response.text()];
  }
  const { headers } = await fetch(`${plain.url}/livez`);
  expect(headers.get("content-type")).toBe("text/plain; charset=utf-8");
  vi.spyOn(node.cluster, "getNoSpaceReason").mockReturnValue("The disk is full.");
  expect(await probe("/readyz")).toEqual([200, "ok\n"]);
  vi.spyOn(node.cluster, "leader", "get").mockReturnValue(null);
  const failure = "[-]linearizable_read failed: etcdserver: no leader\n";
  expect(await probe("/readyz")).toEqual([503, expect.stringContaining(failure)]);
  expect(await probe("/readyz/linearizable_read")).toEqual([503, `${failure}\n`]);
  expect(await probe("/readyz?exclude=linearizable_read")).toEqual([200, "ok\n"]);
  expect(await probe("/livez?verbose")).toEqual([200, "[+]serializable_read ok\nok\n"]);
  expect((await probe("/livez/non_learner"))[0]).toBe(404);
});

it("returns the values of a deletion that are too large for one command", async () => {
  const session = dial(plain);
  const value = "v".repeat(1_500_000);
  for (let i = 10; i < 22; i++) await call(session, "KV/Put", put(`d/${i}`, value));
  const range = { key: Buffer.from("d/"), rangeEnd: Buffer.from("d0"), prevKv: true };
  const request = encode("DeleteRangeRequest", range);
  const { responses } = await call(session, "KV/DeleteRange", request, "DeleteRangeResponse");
  const sizes = ((responses[0]?.prevKvs ?? []) as KeyValue[]).map((kv) => kv.value.length);
  expect([responses[0]?.deleted, sizes]).toEqual([12, Array(12).fill(value.length)]);
});
