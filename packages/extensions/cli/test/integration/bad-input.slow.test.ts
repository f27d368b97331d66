import { createSocket } from "node:dgram";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { hashDirectory, temporaryDirectory } from "../support/directories.ts";
import { checkBuild, octopii, start } from "../support/program.ts";
import { createSingleNode, fill, type SingleNode } from "../support/single-node.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
let node: SingleNode;

beforeAll(async () => {
  checkBuild();
  node = await createSingleNode(join(root, "node"));
  await fill(node, 20);
});

/** Copies the node's data directory so that a test can corrupt it. Returns the path of the copy. */
function copyData(name: string): string {
  cpSync(node.data, join(node.directory, name), { recursive: true });
  return join(node.directory, name);
}

function listSegments(data: string): string[] {
  const log = join(data, "log");
  return readdirSync(log)
    .filter((name) => name.endsWith(".wal"))
    .sort()
    .map((name) => join(log, name));
}

function flipByte(path: string, offset: number): void {
  const bytes = readFileSync(path);
  bytes[offset] = (bytes[offset] ?? 0) ^ 1;
  writeFileSync(path, bytes);
}

/** Runs the node and expects a one-line error, exit code 2, and no change on disk. */
async function expectRejection(config: string, expected: RegExp): Promise<void> {
  const before = hashDirectory(node.directory);
  const { code, stdout, stderr } = await octopii("node", "--config", config);
  expect(stderr).toMatch(/^octopii: .+\n$/);
  expect(stderr).toMatch(expected);
  expect(stdout).toBe("");
  expect(code).toBe(2);
  expect(hashDirectory(node.directory)).toBe(before);
}

describe("octopii node rejects", () => {
  it("a port in use", async () => {
    const config = node.configure("port", { directory: "never-made" });
    const socket = createSocket("udp4");
    await new Promise<void>((resolve) => socket.bind(node.port, "127.0.0.1", resolve));
    try {
      await expectRejection(
        config,
        new RegExp(`Address 127\\.0\\.0\\.1:${node.port} is already in use\\. Stop the program`),
      );
    } finally {
      socket.close();
    }
  });

  it("the data directory of another node", async () => {
    const certificate = await issueNodeCertificate(node.authority, {
      cluster: "lone",
      nodeId: 2,
      name: "node-2",
    });
    writeFileSync(join(node.directory, "second.pem"), certificate.certificate);
    writeFileSync(join(node.directory, "second.key"), certificate.privateKey);
    const members = [{ id: 2, address: `127.0.0.1:${node.port}` }];
    const config = node.configure("node", {
      id: 2,
      members,
      certificate: "second.pem",
      privateKey: "second.key",
    });
    await expectRejection(
      config,
      /data belongs to node 1 of cluster lone, not to node 2 of cluster lone\. Give each node its own directory/,
    );
  });

  it("the data directory of another cluster", async () => {
    const authority = await createAuthority({ cluster: "other" });
    const certificate = await issueNodeCertificate(authority, {
      cluster: "other",
      nodeId: 1,
      name: "node-1",
    });
    writeFileSync(join(node.directory, "other-authority.pem"), authority.certificate);
    writeFileSync(join(node.directory, "other.pem"), certificate.certificate);
    writeFileSync(join(node.directory, "other.key"), certificate.privateKey);
    const own = {
      certificate: "other.pem",
      privateKey: "other.key",
      authorities: "other-authority.pem",
    };
    const config = node.configure("cluster", { cluster: "other", ...own });
    await expectRejection(
      config,
      /data belongs to node 1 of cluster lone, not to node 1 of cluster other/,
    );
  });

  it("a certificate from another authority", async () => {
    const authority = await createAuthority({ cluster: "lone" });
    const certificate = await issueNodeCertificate(authority, {
      cluster: "lone",
      nodeId: 1,
      name: "node-1",
    });
    writeFileSync(join(node.directory, "outsider.pem"), certificate.certificate);
    writeFileSync(join(node.directory, "outsider.key"), certificate.privateKey);
    const config = node.configure("authority", {
      certificate: "outsider.pem",
      privateKey: "outsider.key",
    });
    await expectRejection(
      config,
      /certificate is not signed by any CA in authorities \(issue it with the cluster's CA, or append its intermediate certificates\)/,
    );
  });

  it("the certificate of another node", async () => {
    const certificate = await issueNodeCertificate(node.authority, {
      cluster: "lone",
      nodeId: 7,
      name: "node-7",
    });
    writeFileSync(join(node.directory, "seven.pem"), certificate.certificate);
    writeFileSync(join(node.directory, "seven.key"), certificate.privateKey);
    const config = node.configure("seven", { certificate: "seven.pem", privateKey: "seven.key" });
    await expectRejection(config, /the certificate is for node 7, not 1/);
  });

  it("a malformed configuration, listing all problems", async () => {
    const changes = {
      id: "one",
      tickMs: -1,
      maxClient: 5,
      privateKey: "missing.key",
      listenAddress: "nowhere",
      members: 3,
    };
    const problems = [
      "privateKey: [^;]*missing\\.key does not exist",
      'unknown option "maxClient" \\(did you mean maxClients\\?\\)',
      'id must be a positive integer, not "one"',
      'listenAddress must be host:port, not "nowhere"',
      "members must be a list such as .*",
      "tickMs must be a number above 0 and at most 2147483647, not -1",
    ];
    await expectRejection(
      node.configure("malformed", changes),
      new RegExp(`Invalid configuration .*malformed\\.json: ${problems.join("; ")}\\.`),
    );
  });

  it("invalid JSON, giving the line and column", async () => {
    const path = join(node.directory, "text.json");
    writeFileSync(path, '{\n  "id": 1,\n  "cluster" "lone"\n}\n');
    await expectRejection(path, /text\.json: invalid JSON at line 3, column 13/);
  });
});

describe("octopii node quarantines its files and waits after", () => {
  const getSecond = (data: string): string => listSegments(data)[1] ?? "";

  it.each([
    ["a flipped byte in the log", "flipped", (data: string) => flipByte(getSecond(data), 4_000)],
    ["a missing segment", "missing", (data: string) => rmSync(getSecond(data))],
    ["a missing log", "logless", (data: string) => rmSync(join(data, "log"), { recursive: true })],
    ["a missing node.json", "nameless", (data: string) => rmSync(join(data, "node.json"))],
  ])("%s", async (_what, name, damage) => {
    const data = copyData(name);
    damage(data);
    const config = node.configure(name, { directory: name });
    const run = start(["node", "--config", config]);
    await run.seen(/Damaged files were quarantined.*Node started/s);
    run.child.kill("SIGTERM");
    await run.ended;
    const { code, stdout, stderr } = await octopii("recover", "--config", config);
    // The command salvages a quarantined log, and fails if there is none.
    const hasLog = name !== "logless";
    expect(hasLog ? stdout : stderr).toContain(join(name, "quarantine", "1"));
    expect(stdout.includes("The entries are salvaged from")).toBe(hasLog);
    expect(code === 0).toBe(hasLog);
  });
});

describe("octopii dev rejects", () => {
  it("a stored port that is in use, and a different cluster size", async () => {
    const directory = join(root, "dev");
    const options = ["--nodes=1", `--base-port=${await reservePort()}`, "--directory", directory];
    expect(await octopii("dev", "--once", ...options)).toMatchObject({ code: 0, stderr: "" });
    const { nodes } = JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8")) as {
      nodes: [{ port: number }];
    };
    const before = hashDirectory(directory);
    const socket = createSocket("udp4");
    await new Promise<void>((resolve) => socket.bind(nodes[0].port, "127.0.0.1", resolve));
    try {
      const { code, stderr } = await octopii("dev", "--once", "--directory", directory);
      expect(stderr).toMatch(
        /^octopii: The address of node 1, 127\.0\.0\.1:\d+, is in use\. Stop the program .*\n$/,
      );
      expect(code).toBe(2);
    } finally {
      socket.close();
    }
    expect(hashDirectory(directory)).toBe(before);
    const other = await octopii("dev", "--once", "--nodes", "3", "--directory", directory);
    expect(other).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^octopii: .* contains a 1-node cluster, .*\n$/),
    });
    expect(hashDirectory(directory)).toBe(before);
  });

  it("a corrupt manifest, and a directory that cannot be created", async () => {
    const directory = join(root, "corrupt");
    mkdirSync(directory);
    writeFileSync(join(directory, "cluster.json"), "{");
    const corrupt = await octopii("dev", "--once", "--directory", directory);
    expect(corrupt).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^octopii: .*cluster\.json is corrupt\. Remove .*\n$/),
    });
    const below = await octopii(
      "dev",
      "--once",
      "--directory",
      join(directory, "cluster.json", "below"),
    );
    expect(below).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^octopii: Cannot use the directory .*: .*\n$/),
    });
  });

  it("the data directory of another cluster, quoting the node's error", async () => {
    const directory = join(root, "foreign");
    const options = ["--nodes=1", `--base-port=${await reservePort()}`, "--directory", directory];
    expect(await octopii("dev", "--once", ...options)).toMatchObject({ code: 0, stderr: "" });
    cpSync(join(node.data, "node.json"), join(directory, "node-1", "data", "node.json"));
    const before = hashDirectory(join(directory, "node-1", "data"));
    const { code, stderr } = await octopii("dev", "--once", "--directory", directory);
    expect(stderr).toMatch(
      /^octopii: Node 1 failed to start: .*belongs to node 1 of cluster lone, not to node 1 of cluster dev\. Give .*\n$/,
    );
    expect(code).toBe(2);
    expect(hashDirectory(join(directory, "node-1", "data"))).toBe(before);
  });
});

describe("a node with a fatal error", () => {
  it("prints the cause and exits with 1", async () => {
    const own = await createSingleNode(join(root, "full"));
    await fill(own, 1);
    // Limit files to 4 KiB, so that a later write fails as it would on a full disk.
    const limited = ["sh", "-c", 'ulimit -f 8 && exec "$0" "$@"', process.execPath];
    const { child, ended, seen } = start(["node", "--config", own.configure("good", {})], null, [
      ...limited,
      join(import.meta.dirname, "../../dist/main.js"),
    ]);
    await seen(/Node started/);
    await fillUntilFull(own, ended);
    const { code, stderr } = await ended;
    child.kill();
    expect(stderr).toMatch(/octopii: Node 1 stopped: .+\n$/);
    expect(stderr).not.toMatch(/\n\s+at /);
    expect(code).toBe(1);
  });
});

/** Writes until the node has exited. */
async function fillUntilFull(node: SingleNode, ended: Promise<unknown>): Promise<void> {
  const { connectStore } = await import("../../src/config/client-config.ts");
  const credentials = { ...node.client, authorities: node.authority.certificate };
  const client = await connectStore({
    cluster: "lone",
    addresses: [`127.0.0.1:${node.port}`],
    credentials,
  });
  const write = async (): Promise<void> => {
    for (let i = 0; i < 20; i++)
      await client.commands.kvPut(
        { key: `key-${i}`, value: new Uint8Array(2 * 1024) },
        { timeoutMs: 60_000 },
      );
  };
  await Promise.race([write().catch(() => undefined), ended]);
  await client.close();
}
