// Runs the code of the guide "Build a registry with files", with each node in its own process.
import type { ChildProcess } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFailed, onTestFinished, vi } from "vitest";
import { connect, issueClientCertificate } from "../../../packages/core/src/index.js";
import type { ClientRole } from "../../../packages/interfaces/src/index.js";
import { createServiceClient } from "../../../packages/rpc/src/index.js";
import { repositoryRoot } from "../../shared/root.js";
import { parseCodeBlocks } from "../code-blocks.js";

const page = "docs/guides/registry.md";
const blocks = parseCodeBlocks(page, fs.readFileSync(join(repositoryRoot, page), "utf8"));
const patient = { timeoutMs: 120_000 };
const eventually = { timeout: patient.timeoutMs };
const ttlMs = 3_600_000;

const hashFile = (path: string) => createHash("sha256").update(fs.readFileSync(path)).digest("hex");

type Cluster = Awaited<ReturnType<typeof createRealCluster>>;
type Registry = Awaited<ReturnType<typeof startRegistry>>;

function writeBlocks(root: string): void {
  fs.symlinkSync(join(repositoryRoot, "docs/node_modules"), join(root, "node_modules"));
  fs.writeFileSync(join(root, "package.json"), '{ "type": "module" }');
  for (const { name, code } of blocks) if (name) fs.writeFileSync(join(root, name), code);
}

/** Prepares the initial members 1 to 3, and node 4, which joins. */
async function createNodes(cluster: Cluster) {
  const ports = await reservePorts(4);
  const children = new Map<number, ChildProcess>();
  const logs = new Map<number, string>();
  onTestFailed(() => console.error([...logs.values()].map((log) => log.slice(-3_000)).join("\n")));
  const locate = (id: number, ...path: string[]) => join(cluster.root, `node-${id}`, ...path);
  async function startEmpty(id: number): Promise<void> {
    fs.rmSync(locate(id), { recursive: true, force: true });
    await start(id);
  }
  async function start(id: number): Promise<void> {
    const { certificate, privateKey } = await cluster.issueNode(id);
    const members = cluster.members.slice(0, Math.max(id, 3));
    const env = {
      ...process.env,
      OCTOPII_ID: String(id),
      OCTOPII_CLUSTER: "test",
      OCTOPII_DIRECTORY: `node-${id}`,
      OCTOPII_TRANSPORT: "tcp",
      OCTOPII_JOIN: String(id === 4),
      OCTOPII_MEMBERS: members.map((member) => `${member.id}=${member.address}`).join(),
      OCTOPII_HTTP: String(ports[id - 1]),
      OCTOPII_CREDENTIALS_CERTIFICATE: certificate,
      OCTOPII_CREDENTIALS_PRIVATE_KEY: privateKey,
      OCTOPII_CREDENTIALS_AUTHORITIES: cluster.authority.certificate,
    };
    const script = pathToFileURL(join(cluster.root, "node.ts"));
    const child = await cluster.fork(script, id, {}, { cwd: cluster.root, env, stdio: "pipe" });
    logs.set(id, "");
    child.stderr?.on("data", (text) => logs.set(id, `${logs.get(id)}${text}`));
    children.set(id, child);
  }
  const isReady = (id: number) =>
    fetch(`http://127.0.0.1:${ports[id - 1]}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  return {
    logs,
    locate,
    start,
    startEmpty,
    isReady,
    kill: (id: number) => kill(children.get(id) as ChildProcess),
    waitUntilReady: (id: number) => expect.poll(() => isReady(id), eventually).toBe(true),
    listFiles: (id: number) => fs.readdirSync(locate(id, "files")),
    /** Runs `work` while these nodes can neither read nor store files, but still vote. */
    async withoutFiles(ids: number[], work: () => Promise<void>): Promise<void> {
      for (const id of ids) fs.renameSync(locate(id, "files"), locate(id, "hidden"));
      await work();
      for (const id of ids) fs.renameSync(locate(id, "hidden"), locate(id, "files"));
    },
  };
}

async function startRegistry() {
  const cluster = await createRealCluster({ size: 4 });
  const { root, authority } = cluster;
  writeBlocks(root);
  const nodes = await createNodes(cluster);
  await Promise.all([1, 2, 3].map(nodes.startEmpty));
  const load = (name: string) => import(join(root, `${name}.ts`));
  const guide = Object.assign({}, ...(await Promise.all(["registry", "client"].map(load))));
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  async function connectAs(role: ClientRole) {
    const identity = { cluster: "test", name: role, role };
    const { certificate, privateKey } = await issueClientCertificate(authority, identity);
    const client = await connect({
      addresses: cluster.addresses.slice(0, 3),
      credentials: { certificate, privateKey, authorities: authority.certificate },
      requestTimeoutMs: patient.timeoutMs,
    });
    onTestFinished(() => client.close());
    return client;
  }
  function createFile(name: string, bytes = 100_000) {
    const path = join(root, `${name}.bin`);
    fs.writeFileSync(path, randomBytes(bytes));
    return { path, checksum: hashFile(path) };
  }
  await Promise.all([1, 2, 3].map(nodes.waitUntilReady));
  const client = await connectAs("read-write");
  const admin = await connectAs("admin");
  const state = guide.registry.client(client);
  return { cluster, nodes, guide, client, admin, state, connectAs, createFile };
}

async function expectRefusals({ nodes, guide, client, state, connectAs, createFile }: Registry) {
  const { path, checksum } = createFile("refused");
  const entry = { name: "refused", checksum, ttlMs };
  const publish = (input: object, caller = client) =>
    (createServiceClient(caller, guide.api).publish as (input: object) => unknown)(input);
  const denied = /Permission denied/;
  await expect(state.add({ ...entry, epoch: await state.getEpoch() })).rejects.toThrow(denied);
  await expect(publish(entry, await connectAs("read-only"))).rejects.toThrow(denied);
  await expect(publish({ ...entry, checksum: "../node.json" })).rejects.toMatchObject({
    code: "OCTOPII_RPC_INVALID_ARGUMENT",
  });
  await expect(
    client.shippingLane.sendFile("any", path, { name: "0".repeat(64) }),
  ).rejects.toMatchObject({
    code: "OCTOPII_LANE_CORRUPT",
  });
  await expect(publish(entry), "no copy").rejects.toThrow();
  const { member } = await client.shippingLane.sendFile("any", path, { name: checksum });
  const others = [1, 2, 3].filter((id) => id !== member);
  await nodes.withoutFiles(others, () => expect(publish(entry), "one copy").rejects.toThrow());
  expect(await state.list()).toEqual([]);

  const machine = guide.registry.testClient();
  await machine.startEpoch();
  await expect(machine.add({ ...entry, epoch: 0 })).rejects.toThrow("A copy may be lost");
  expect(await machine.add({ ...entry, epoch: 1 })).toBe(true);
  expect(await machine.add({ ...entry, epoch: 1 })).toBe(true);
  expect(await machine.add({ ...entry, epoch: 1, checksum: "0".repeat(64) })).toBe(false);
}

/** Returns the ID of the killed node. */
async function killLeaderDuringUpload({ nodes, guide, client, createFile }: Registry) {
  const { path, checksum } = createFile("large", 16_000_000);
  const leader = await vi.waitUntil(
    async () => (await client.status(client.preferredAddress)).leaderId,
    eventually,
  );
  const lane = client.shippingLane;
  const sendFile = lane.sendFile.bind(lane);
  // Only the first attempt is slowed down and directed to the leader.
  const spy = vi.spyOn(lane, "sendFile").mockImplementationOnce((_, source, options) =>
    sendFile(leader, source, {
      ...options,
      maxBytesPerSecond: 500_000,
      onProgress: ({ transferredBytes }) => {
        if (transferredBytes > 0) void nodes.kill(leader);
      },
    }),
  );
  expect(await guide.publish(client, "large", path, ttlMs)).toBe(true);
  expect(spy.mock.settledResults[0]?.value).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
  for (const id of [1, 2, 3]) expect(nodes.listFiles(id).includes(checksum)).toBe(id !== leader);
  spy.mockClear();
  expect(await guide.publish(client, "large", path, ttlMs)).toBe(true);
  expect(spy, "a second upload").not.toHaveBeenCalled();
  return leader;
}

async function expectAllFiles({ nodes, state }: Registry, id: number): Promise<void> {
  const held = nodes.listFiles(id);
  for (const { checksum } of await state.list()) {
    expect(held).toContain(checksum);
    expect(hashFile(nodes.locate(id, "files", checksum))).toBe(checksum);
  }
}

async function replaceDisk(registry: Registry, id: number): Promise<void> {
  const { cluster, nodes, guide, client, state, createFile } = registry;
  await nodes.kill(id);
  await guide.publish(client, `without-${id}`, createFile(`without-${id}`).path, ttlMs);
  const epoch = await state.getEpoch();
  const others = [1, 2, 3].filter((other) => other !== id);
  await nodes.withoutFiles(others, async () => {
    await nodes.startEmpty(id);
    await expect.poll(() => nodes.logs.get(id), eventually).toContain("Cannot fetch");
    const readStatus = () => client.status(cluster.addresses[id - 1] as string);
    await expect.poll(readStatus, eventually).toMatchObject({ isRecovering: false });
    expect(await nodes.isReady(id)).toBe(false);
    expect(await state.getEpoch()).toBeGreaterThan(epoch);
  });
  await nodes.waitUntilReady(id);
  await expectAllFiles(registry, id);
}

async function addMember(registry: Registry): Promise<void> {
  const { cluster, nodes, admin } = registry;
  const address = cluster.addresses[3] as string;
  await nodes.startEmpty(4);
  await vi.waitFor(() => admin.addLearner(4, address), eventually);
  await nodes.waitUntilReady(4);
  await expectAllFiles(registry, 4);
  await vi.waitFor(() => admin.promote(4), eventually);

  const lost = nodes.locate(4, "files", nodes.listFiles(4)[0] as string);
  fs.rmSync(lost);
  await expect.poll(() => fs.existsSync(lost), eventually).toBe(true);
  await nodes.kill(4);
  fs.rmSync(lost);
  await nodes.start(4);
  await nodes.waitUntilReady(4);
  await expectAllFiles(registry, 4);
}

it("needs a majority of the current voters, and counts no learner", async () => {
  const root = fs.mkdtempSync(join(tmpdir(), "octopii-registry-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  writeBlocks(root);
  // The members below are fakes without files, so skip the local copy.
  const path = join(root, "files.ts");
  fs.writeFileSync(
    path,
    fs.readFileSync(path, "utf8").replace("await store(node, [checksum]);", ""),
  );
  vi.stubEnv("OCTOPII_DIRECTORY", root);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { copyToMajority } = await import(path);
  function copy(holders: number[], before: string[], after = before) {
    let current = before;
    return copyToMajority({
      membership: () => current.map((membership, at) => ({ id: at + 1, membership })),
      service: (_: unknown, id: number) => ({
        async store() {
          current = after;
          if (!holders.includes(id)) throw new Error("The disk is full.");
        },
      }),
    });
  }
  const three = ["voter", "voter", "voter"];
  await copy([1, 2], [...three, "learner"]);
  await expect(copy([1, 4], [...three, "learner"])).rejects.toThrow(AggregateError);
  await expect(copy([1, 2], three, [...three, "voter"])).rejects.toThrow(AggregateError);
  await expect(copy([1, 2, 3], [...three, "leaving", "leaving"])).rejects.toThrow(AggregateError);
});

// Windows cannot fsync a directory.
it.skipIf(process.platform === "win32")(
  "keeps every file when the leader is killed during an upload and every disk is replaced",
  async () => {
    const registry = await startRegistry();
    const { cluster, guide, client, state, createFile } = registry;
    await expectRefusals(registry);
    const live = guide.registry.live(client, "list");
    async function followUntil(names: string[]): Promise<void> {
      const readNames = async () =>
        (await live.next()).value.map(({ name }: { name: string }) => name);
      await expect.poll(readNames, eventually).toEqual(names);
    }
    await followUntil([]);

    const killed = await killLeaderDuringUpload(registry);
    const { path } = createFile("brief");
    await guide.publish(client, "brief", path, ttlMs);
    await followUntil(["large", "brief"]);
    await guide.publish(client, "brief", path, 1);
    await followUntil(["large"]);

    const order = [killed, ...[1, 2, 3].filter((id) => id !== killed)];
    for (const id of order) await replaceDisk(registry, id);
    await followUntil(["large", ...order.map((id) => `without-${id}`)]);
    await live.return();
    await addMember(registry);

    // A download starts with the second address.
    await registry.nodes.kill(2);
    const [{ checksum }] = await state.list();
    await guide.download(client, checksum, join(cluster.root, "download"));
    expect(hashFile(join(cluster.root, "download"))).toBe(checksum);
  },
  900_000,
);

it.skipIf(process.platform === "win32")(
  "deploys a migration with a higher release, and keeps every file if it also replaces every disk",
  async () => {
    const { cluster, nodes, guide, client, state, createFile } = await startRegistry();
    const source = join(cluster.root, "registry.ts");
    const rename =
      "({ epoch, entries }: { epoch: unknown; entries: unknown }) => ({ epoch, artifacts: entries })";
    const upgraded = fs
      .readFileSync(source, "utf8")
      .replaceAll("entries", "artifacts")
      .replace("defineStateMachine({", `$& version: 2, release: 1, migrations: { 2: ${rename} },`);
    fs.writeFileSync(source, upgraded);

    const checksums: string[] = [];
    for (const id of [1, 2, 3]) {
      const { path, checksum } = createFile(`before-${id}`);
      expect(await guide.publish(client, `before-${id}`, path, ttlMs)).toBe(true);
      checksums.push(checksum);
      // A node with another version than the state's must also fetch a file that it lacks.
      for (const holder of [1, 2, 3]) {
        const copy = nodes.locate(holder, "files", checksum);
        await expect.poll(() => fs.existsSync(copy), eventually).toBe(true);
        fs.rmSync(copy);
        await expect.poll(() => fs.existsSync(copy), eventually).toBe(true);
      }
      await nodes.kill(id);
      await nodes.startEmpty(id);
      await nodes.waitUntilReady(id);
      expect(checksums.map((name) => hashFile(nodes.locate(id, "files", name)))).toEqual(checksums);
    }
    await expect(state.list()).rejects.toMatchObject({ code: "OCTOPII_SCHEMA_MISMATCH" });
  },
  900_000,
);
