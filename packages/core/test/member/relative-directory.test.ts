import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { FileSnapshotStorage, startRaftServer } from "@octopii/raft-server";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { createNode, createTransport, keyValueClient, keyValueStore } from "../../src/index.ts";

const previous = process.cwd();
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "octopii-chdir-"));
  process.chdir(root);
  mkdirSync("other");
});

afterEach(() => {
  process.chdir(previous);
  rmSync(root, { recursive: true });
});

async function createOptions() {
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const issued = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...issued, authorities: authority.certificate };
  const [port] = await reservePorts(1);
  const members = [{ id: 1, address: `127.0.0.1:${port}` }];
  return { cluster, id: 1, members, directory: "data", credentials };
}

it("keeps a node's files together after process.chdir()", async () => {
  const options = await createOptions();
  const node = createNode({ ...options, transport: "tcp" }, { stateMachine: keyValueStore() });
  process.chdir("other");
  await node.start();
  await keyValueClient(node).put("a", Uint8Array.of(1));
  await node.snapshot();
  await node.close();
  expect(readdirSync(".")).toEqual([]);
  expect(readdirSync("../data/snapshots")).toHaveLength(1);
});

it("keeps a server's files together after process.chdir()", async () => {
  const { credentials, ...options } = await createOptions();
  const transport = await createTransport({ credentials });
  const stateMachine = { apply: () => [], snapshot: vi.fn(), restore: vi.fn() };
  const starting = startRaftServer(options, { transport, stateMachine });
  process.chdir("other");
  await (await starting).close();
  expect(readdirSync(".")).toEqual([]);
  expect(readdirSync("../data")).toEqual(expect.arrayContaining(["log", "node.json", "snapshots"]));
});

it("keeps the directory of a snapshot storage after process.chdir()", async () => {
  const snapshots = new FileSnapshotStorage("snapshots");
  process.chdir("other");
  await snapshots.prepare();
  expect(readdirSync("..")).toContain("snapshots");
});
