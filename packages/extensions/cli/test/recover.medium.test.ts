import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { continuousBackup, listBackups } from "@octopii/backup";
import { createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { startNode } from "@octopii/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { application } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { createSingleNode } from "./support/single-node.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

async function started(config: string): Promise<Node> {
  const node = createNode(readNodeConfig(config), {
    stateMachine: keyValueStore(),
    continuousBackup,
  });
  await node.start();
  return node;
}

it("rejects a running node, inspects a stopped one and recovers it with its data", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const config = lone.configure("node", {});
  const untouched = await octopii("recover", "--config", config);
  expect(untouched).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("contains no log to recover from"),
  });
  const node = await started(config);
  await keyValueClient(node).put("colour", bytes("green"));
  const busy = await octopii("recover", "--config", config, "--yes");
  expect(busy).toMatchObject({ code: 2, stderr: expect.stringContaining("in use") });
  await node.close();
  const looked = await octopii("recover", "--config", config);
  expect(looked).toEqual({
    code: 0,
    stderr: "",
    stdout: expect.stringMatching(
      /^Node 1 has all entries up to index 3 .+\.\nNothing was changed\. With --yes, node 1 becomes the only member .+\n$/,
    ),
  });
  const done = await octopii("recover", "--config", config, "--yes", "--json");
  expect(JSON.parse(done.stdout)).toMatchObject({
    cluster: "lone",
    node: 1,
    lastIndex: 3,
    lastTerm: 1,
    recovered: true,
  });
  const again = await started(config);
  expect(await keyValueClient(again).get("colour")).toEqual(bytes("green"));
  expect(again.membership()).toHaveLength(1);
  await again.close();
});

it("reports the entries lost in a log repair and keeps those before them", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const config = lone.configure("node", {});
  const node = await started(config);
  const kv = keyValueClient(node);
  await kv.put("colour", bytes("green"));
  expect(await node.snapshot()).toBe(3);
  for (const colour of ["red", "blue", "white"]) await kv.put("colour", bytes(colour));
  await node.close();
  const log = join(lone.data, "log");
  const segment = join(log, readdirSync(log).find((name) => name.endsWith(".wal")) ?? "");
  const content = readFileSync(segment);
  content.write("BLUE", content.indexOf("blue"));
  writeFileSync(segment, content);
  expect(await octopii("wal", "repair", log)).toMatchObject({ code: 0 });
  const { stdout } = await octopii("recover", "--config", config, "--yes");
  expect(stdout).toMatch(
    /^Node 1 has all entries up to index 4 \(term 1\); later entries up to 6 were committed but are lost\.\n.*\nlost: entries 5 to 6\n/,
  );
  const again = await started(config);
  expect(await keyValueClient(again).get("colour")).toEqual(bytes("red"));
  await again.close();
});

it("stops unless the node is known to have all that its continuous backup has", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const backup = { destination: join(lone.directory, "backups"), maxLagMs: 200 };
  const config = lone.configure("node", { backup });
  for (const colour of ["green", "red"]) {
    if (colour === "red") cpSync(lone.data, `${lone.data}-stale`, { recursive: true });
    const node = await started(config);
    await keyValueClient(node).put("colour", bytes(colour));
    const getEnd = async () => (await listBackups(backup)).at(-1)?.ranges.at(-1)?.to.index;
    await expect
      .poll(getEnd, { timeout: 20_000 })
      .toBeGreaterThanOrEqual(node.status().appliedIndex);
    await node.close();
  }
  const recover = (changes: object, ...flags: string[]) =>
    octopii(
      "recover",
      "--config",
      lone.configure("changed", { backup, ...changes }),
      "--yes",
      ...flags,
    );
  const stopped = (text: string) => ({
    code: 1,
    stderr: expect.stringMatching(new RegExp(`${text}.*--ignore-backup`)),
  });
  const stale = { directory: "data-stale" };
  expect(await recover(stale)).toMatchObject(stopped("has more than this node.*octopii restore"));
  expect(await recover({ backup: "./unmounted" })).toMatchObject(stopped("is mounted"));
  // Windows reports a path below a file as missing.
  const unreadable = process.platform === "win32" ? "is mounted" : "Cannot read the backup";
  expect(await recover({ backup: "./node.pem" })).toMatchObject(stopped(unreadable));
  expect(await recover(stale, "--ignore-backup")).toMatchObject({ code: 0 });
  expect(await recover(stale)).toMatchObject(stopped("belongs to another cluster"));
  expect(await recover({})).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("octopii backup claim"),
  });
});

it("stops with perNode, because it cannot see the other members' backups", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const backup = { destination: join(lone.directory, "backups"), perNode: true, maxLagMs: 200 };
  const config = lone.configure("node", { backup });
  const node = await started(config);
  await expect.poll(() => node.status().lastBackupAt, { timeout: 20_000 }).not.toBeNull();
  await node.close();
  const recover = (...flags: string[]) => octopii("recover", "--config", config, "--yes", ...flags);
  expect(await recover()).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/another member's backup may have more.*--ignore-backup/),
  });
  expect(await recover("--ignore-backup")).toMatchObject({ code: 0 });
});

it("reads the configuration that OCTOPII_CONFIG names", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  vi.stubEnv("OCTOPII_CONFIG", lone.configure("node", {}));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await octopii("recover")).stderr).toContain(`${lone.data} contains no log`);
});

/**
 * Backs up a single node, and points `OCTOPII_DIRECTORY` at a new directory. `next` is the result
 * of the first command after the backup.
 */
async function prepareRestore() {
  const root = temporaryDirectory();
  const file = join(root, "single.backup");
  const options = { listenAddress: "127.0.0.1:0", tickMs: 10 };
  const old = await startNode(application, { ...options, directory: join(root, "old") });
  await old.commands.add(1);
  await old.backup(file);
  const next = await old.commands.add(1);
  await old.close();
  vi.stubEnv("OCTOPII_DIRECTORY", join(root, "new"));
  onTestFinished(() => void vi.unstubAllEnvs());
  return { root, file, options, next };
}

it("restores and recovers a single node that has only a directory", async () => {
  const { file, options, next } = await prepareRestore();
  expect((await octopii("restore", file)).stdout).toContain("Start it as the only node");
  const restored = await startNode(application, options);
  expect(await restored.commands.add(1)).toEqual(next);
  await restored.close();
  expect(await octopii("recover", "--yes")).toMatchObject({ code: 0 });
  vi.stubEnv("OCTOPII_ID", "1");
  expect(await octopii("restore", file)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("members"),
  });
});

it.each([
  ["a missing file", (root: string) => join(root, "missing.backup")],
  ["a destination without a backup", (root: string) => root],
  ["an invalid URL", () => "unknown://bucket"],
])("starts no node after a restore from %s, until a retry succeeds", async (_name, locate) => {
  const { root, file, options, next } = await prepareRestore();
  expect((await octopii("restore", locate(root))).code).not.toBe(0);
  await expect(startNode(application, options).then((node) => node.close())).rejects.toMatchObject({
    code: "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
    message: expect.stringMatching(/A restore into .* has not finished.*restore again/),
  });
  expect(await octopii("restore", file)).toMatchObject({ code: 0 });
  // A restore that fails must not block a directory that has data.
  expect((await octopii("restore", locate(root))).code).not.toBe(0);
  const restored = await startNode(application, options);
  expect(await restored.commands.add(1)).toEqual(next);
  await restored.close();
});

it("restores into a directory that holds the application's folder, and keeps that", async () => {
  const { file } = await prepareRestore();
  const files = join(process.env.OCTOPII_DIRECTORY as string, "files");
  mkdirSync(files, { recursive: true });
  writeFileSync(join(files, "photo"), "photo");
  expect(await octopii("restore", file)).toMatchObject({ code: 0 });
  expect(readdirSync(files)).toEqual(["photo"]);
});

it("does not block a joining node, which cannot be restored", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const members = [1, 2].map((id) => ({ id, address: `127.0.0.${id}:${lone.port}` }));
  const config = lone.configure("node", { join: true, members });
  const { stderr } = await octopii("restore", "missing.backup", "--config", config);
  expect(stderr).toContain("remove the join option");
  expect(existsSync(lone.data)).toBe(false);
});

it("does not mark the data of a node that has lost node.json as a failed restore", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const config = lone.configure("node", {});
  const node = await started(config);
  await node.close();
  rmSync(join(lone.data, "node.json"));
  const before = readdirSync(lone.data);
  const { stderr } = await octopii("restore", "missing.backup", "--config", config);
  expect(stderr).toContain("it is not empty");
  expect(readdirSync(lone.data)).toEqual(before);
});
