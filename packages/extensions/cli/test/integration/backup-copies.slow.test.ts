import { execFile, spawn } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import * as s3 from "@aws-sdk/client-s3";
import { continuousBackup, listBackups } from "@octopii/backup";
import { ifMissing, noopLogger } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore } from "@octopii/core";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import { findProgram } from "../../../../../tools/shared/find-program.ts";
import { temporaryDirectory } from "../support/directories.ts";
import { octopii } from "../support/in-process.ts";
import { checkBuild } from "../support/program.ts";

const directory = temporaryDirectory();
const [rsync, minio] = [findProgram("rsync"), findProgram("minio")];
const wait = { timeout: 60_000, interval: 50 };
const slow = { timeout: 120_000 };

const run = (file: string, args: string[], env = process.env) =>
  new Promise<{ code: unknown; stdout: string }>((resolve) => {
    execFile(file, args, { env }, (error, stdout) => resolve({ code: error?.code ?? 0, stdout }));
  });

/** Starts a node. `write` resolves to a revision once the backup has it. */
async function startNode(destination: string) {
  const real = await createRealCluster({ size: 1 });
  const backup = { destination, maxLagMs: 200 };
  const dependencies = { stateMachine: keyValueStore(), continuousBackup, logger: noopLogger };
  const [started] = await real.start((all) => createNode({ ...all, backup }, dependencies));
  const node = started as NonNullable<typeof started>;
  const put = () => keyValueClient(node).put("key", new Uint8Array(2_000));
  const write = async (): Promise<number> => {
    await put();
    const { appliedIndex } = node.status();
    await vi.waitUntil(async () => {
      const [history] = await listBackups({ destination });
      return (history?.ranges[0]?.to.index ?? 0) >= appliedIndex;
    }, wait);
    return appliedIndex;
  };
  const keepWriting = (): void => {
    // A write fails when the node closes at the end of the test.
    const timer = setInterval(() => void put().catch(() => undefined), 50);
    onTestFinished(() => clearInterval(timer));
  };
  return { node, write, keepWriting };
}

async function expectRevision(copy: string, revision: number): Promise<void> {
  const verified = await octopii("backup", "verify", copy, "--max-age", "600", "--json");
  expect(verified.code, verified.stderr).toBe(0);
  expect(JSON.parse(verified.stdout).revision).toBeGreaterThanOrEqual(revision);
}

const listFiles = (root: string): string[] =>
  readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).replaceAll("\\", "/"))
    .sort();

const listLog = (root: string): string[] =>
  listFiles(root)
    .filter((name) => /\/log\/[\d.]+$/.test(name))
    .map((name) => join(root, name));

it("restores each rsync of a running backup, unless it has a gap", slow, async ({ skip }) => {
  skip(rsync === null, "rsync is not installed.");
  const [share, copy] = [join(directory, "share"), join(directory, "offsite")];
  const { write, keepWriting } = await startNode(share);
  keepWriting();
  for (let round = 0; round < 3; round++) {
    for (let count = 0; count < 5; count++) await write();
    const revision = await write();
    // The limit makes the transfer outlast several writes of the head.
    const { code } = await run(rsync as string, ["-a", "--bwlimit=40", `${share}/`, copy]);
    // 24 means that a temporary file has vanished.
    expect([0, 24]).toContain(code);
    await expectRevision(copy, revision);
  }
  const log = listLog(copy);
  for (const path of log.splice(Math.floor(log.length / 2))) rmSync(path);
  expect(await octopii("backup", "verify", copy)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/last good moment is revision \d+ at/),
  });
  // The head is recent, but the age is that of the last object.
  await sleep(1_100);
  expect(await octopii("backup", "verify", copy, "--max-age", "1")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("not within --max-age 1."),
  });
  await expectRevision(copy, 1);
  rmSync(log.at(-3) as string);
  expect(await octopii("backup", "verify", copy, "--max-age", "600")).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/the log is missing after entry \d+/),
  });
});

it("restores copies between a directory and a bucket", slow, async ({ skip }) => {
  skip(minio === null, "minio is not installed.");
  const address = `127.0.0.1:${await reservePort()}`;
  const [user, password, endpoint] = ["octopii", "not-a-secret", `http://${address}`];
  const account = { MINIO_ROOT_USER: user, MINIO_ROOT_PASSWORD: password };
  const env = { ...account, HOME: directory, MINIO_BROWSER: "off", MINIO_UPDATE: "off" };
  const args = ["server", join(directory, "minio"), "--address", address];
  const server = spawn(minio as string, args, { env, stdio: "ignore" });
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_ACCESS_KEY_ID", user);
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", password);
  for (const name of ["AWS_PROFILE", "AWS_SESSION_TOKEN"]) vi.stubEnv(name, undefined);
  const client = new s3.S3Client({ endpoint, region: "us-east-1", forcePathStyle: true });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    client.destroy();
    await kill(server);
  });
  for (const name of ["live", "copy"])
    await vi.waitFor(() => client.send(new s3.CreateBucketCommand({ Bucket: name })), wait);
  const [share, copy] = [join(directory, "uploaded"), join(directory, "downloaded")];
  const onDisk = await startNode(share);
  const inBucket = await startNode(`s3://live?endpoint=${endpoint}`);
  onDisk.keepWriting();
  inBucket.keepWriting();
  // Both loops list first and copy in the order of the names, as `aws s3 sync` does.
  for (let round = 0; round < 2; round++) {
    const uploaded = await onDisk.write();
    for (const name of listFiles(share)) {
      // A temporary file may have vanished.
      const bytes = await readFile(join(share, name)).catch(ifMissing(null));
      if (bytes === null) continue;
      await client.send(new s3.PutObjectCommand({ Bucket: "copy", Key: name, Body: bytes }));
    }
    await expectRevision(`s3://copy?endpoint=${endpoint}`, uploaded);

    const downloaded = await inBucket.write();
    const listing = await client.send(new s3.ListObjectsV2Command({ Bucket: "live" }));
    for (const { Key: name = "" } of listing.Contents ?? []) {
      const object = await client.send(new s3.GetObjectCommand({ Bucket: "live", Key: name }));
      mkdirSync(dirname(join(copy, name)), { recursive: true });
      writeFileSync(join(copy, name), (await object.Body?.transformToByteArray()) ?? "");
    }
    await expectRevision(copy, downloaded);
  }
});

it("fails the guide's cron line only for an old or damaged backup", slow, async ({ skip }) => {
  skip(process.platform === "win32", "Windows has no cron.");
  checkBuild();
  const guide = readFileSync(new URL("../../../../../docs/operate/backup.md", import.meta.url));
  const [, line = ""] = /^0 \* \* \* \* (.*)$/m.exec(String(guide)) ?? [];
  const share = join(directory, "checked");
  const main = fileURLToPath(new URL("../../dist/main.js", import.meta.url));
  const runLine = (maxAge: number) => {
    const command = line.replace("600", String(maxAge)).replace("/mnt/backups", `"${share}"`);
    return run("sh", ["-c", `octopii() { "${process.execPath}" "${main}" "$@"; }; ${command}`]);
  };
  const { node, write } = await startNode(share);
  for (let count = 0; count < 3; count++) await write();
  // An idle owner renews the head every 10 seconds. After the second renewal, the last write is
  // older than the maximum age.
  const idleAt = Date.now();
  const getCompleteAt = async () => (await listBackups({ destination: share }))[0]?.completeAt ?? 0;
  await vi.waitUntil(async () => (await getCompleteAt()) > idleAt + 16_000, wait);
  expect(await runLine(15)).toEqual({ code: 0, stdout: "" });

  await node.close();
  await sleep(1_100);
  expect(await runLine(1)).toEqual({ code: 1, stdout: expect.stringContaining("--max-age 1.") });
  writeFileSync(listLog(share).at(-1) as string, "damaged");
  expect(await runLine(600)).toEqual({ code: 1, stdout: expect.stringContaining("checksum") });
});
