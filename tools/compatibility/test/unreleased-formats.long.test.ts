// Applications could install the packages from the source before version 0.1.0. Their sessions had
// other limits, so replaying their log could apply a command that was refused.
import { createHash } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installRelease } from "../upgrade/install-release.js";
import { ReleaseProcess, runCli, startLedger } from "../upgrade/release-process.js";

const projects = mkdtempSync(join(tmpdir(), "octopii-unreleased-"));
const oldRelease = join(projects, "old");
const newRelease = join(projects, "new");
const nodeKinds = ["typed", "hand-written", "store", "lmdb"];
const timeout = 360_000;
const refusal = /has format 1, but this release reads format \d+\. .*the release that wrote it/;

beforeAll(async () => {
  await installRelease(oldRelease, "7c840acd4f1357f0d393679783bda69770884098");
  await installRelease(newRelease);
}, 1_200_000);

afterAll(() => rmSync(projects, { recursive: true, force: true }));

/** Lists everything in a directory, with the hash of each file. */
function hashTree(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names.toSorted().map((name) => {
    const path = join(directory, name);
    if (!statSync(path).isFile()) return name;
    return `${name} ${createHash("sha256").update(readFileSync(path)).digest("hex")}`;
  });
}

/** Returns the options of a single node, and a file with the same options for the CLI. */
async function prepareNode() {
  const { root, getOptions } = await createRealCluster({ size: 1 });
  const options = await getOptions(1);
  const { credentials, ...rest } = options;
  for (const [name, text] of Object.entries(credentials))
    writeFileSync(join(root, name), text, { mode: 0o600 });
  const files = Object.fromEntries(Object.keys(credentials).map((name) => [name, name]));
  const config = join(root, "config.json");
  writeFileSync(config, JSON.stringify({ ...rest, ...files }));
  return { root, options, config };
}

/** Leaves one row in a snapshot, and one only in the log. */
async function writeRows(node: ReleaseProcess): Promise<void> {
  await node.call("append", ["snapshot"]);
  await node.call("callNode", "snapshot");
  await node.call("append", ["log"]);
}

async function expectRefusal(...args: string[]): Promise<void> {
  const { code, output } = await runCli(newRelease, ...args);
  expect.soft(output, args.join(" ")).toMatch(refusal);
  expect.soft(output, args.join(" ")).not.toMatch(/corrupt|damaged|retry/);
  expect(code).toBeGreaterThan(0);
}

describe.for(["close", "kill"] as const)("after %s()", (stop) => {
  it.for([...nodeKinds, "raft-server"])(
    "refuses the directory of the %s ledger, and leaves it unchanged",
    { timeout },
    async (kind) => {
      const { options, config } = await prepareNode();
      const node = await startLedger(oldRelease, kind, options);
      await writeRows(node);
      await node[stop]();
      const before = hashTree(options.directory);

      await expect(startLedger(newRelease, kind, options)).rejects.toThrow(refusal);
      await expectRefusal("recover", "--yes", "--config", config);
      expect(hashTree(options.directory)).toEqual(before);

      const restarted = await startLedger(oldRelease, kind, options);
      expect(await restarted.call("count")).toBe(2);
    },
  );

  it("reads the entries and the cursor of a Walrus log", { timeout }, async () => {
    const directory = join(projects, `log-${stop}`);
    const writer = new ReleaseProcess(oldRelease, "writer");
    await writer.call("useLog", directory, ["a", "b", "c"]);
    await writer[stop]();
    const reader = new ReleaseProcess(newRelease, "reader");
    expect(await reader.call("useLog", directory, ["d"])).toEqual(["b", "c", "d"]);
  });
});

it.for(nodeKinds)(
  "refuses the backups of the %s ledger, and leaves them unchanged",
  { timeout },
  async (kind) => {
    const { root, options } = await prepareNode();
    const backups = join(root, "backups");
    const file = join(backups, "file");
    const backup = join(backups, "continuous");
    mkdirSync(backup, { recursive: true });
    const node = await startLedger(oldRelease, kind, { ...options, backup });
    await expect.poll(() => node.call("listBackups", { destination: backup })).toHaveLength(1);
    await writeRows(node);
    await node.call("callNode", "backup", file);
    const [{ history }] = await node.call<[{ history: number }]>("listBackups", {
      destination: backup,
    });
    await node.close();
    for (const source of [file, backup])
      expect(await runCli(oldRelease, "backup", "verify", source)).toMatchObject({ code: 0 });
    // That source kept a directory's head in a folder. Store it as that source did in a bucket.
    const head = join(backup, "head");
    const bytes = readFileSync(join(head, readdirSync(head).toSorted().at(-1) as string));
    rmSync(head, { recursive: true });
    writeFileSync(head, bytes);
    const before = hashTree(backups);

    for (const source of [file, backup]) {
      await expectRefusal("backup", "verify", source);
      await expectRefusal("data", "export", join(root, "export.jsonl"), "--backup", source);
      await expectRefusal("restore", source, "--config", (await prepareNode()).config);
    }
    await expectRefusal("backup", "list", backup);

    // An empty node creates no cluster with that destination. A node with data raises an alarm.
    const fresh = (await prepareNode()).options;
    const empty = await startLedger(newRelease, "typed", { ...fresh, backup });
    await expect.poll(() => empty.stderr).toMatch(refusal);
    expect((await empty.getStatus()).lastIndex).toBe(0);
    await empty.close();
    const other = (await prepareNode()).options;
    const first = await startLedger(newRelease, kind, other);
    await writeRows(first);
    await first.close();
    const second = await startLedger(newRelease, kind, { ...other, backup });
    await expect
      .poll(async () => JSON.stringify((await second.getStatus()).alarms))
      .toMatch(refusal);
    await expect(second.call("callNode", "claimBackup", { timeoutMs: 3_000 })).rejects.toThrow(
      "OCTOPII_TIMEOUT",
    );
    await second.close();
    expect(hashTree(backups)).toEqual(before);

    // Without its head, only the snapshots show the format of a destination.
    rmSync(join(backup, "head"));
    await expectRefusal("backup", "verify", backup, "--history", String(history));
  },
);
