import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CreateBucketCommand, S3Client } from "@aws-sdk/client-s3";
import { noopLogger } from "@octopii/common";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { findProgram } from "../../../../tools/shared/find-program.js";
import { createRealCluster, kill } from "../../../../tools/suite/real-cluster.js";
import { reservePorts } from "../../../../tools/suite/reserve-ports.js";
import {
  type ContinuousBackupOptions,
  createNode,
  keyValueClient,
  keyValueStore,
  replayBackup,
} from "../../src/index.js";
import { openS3Destination } from "../../src/server/backup/adapters/s3-destination.js";

const minio = findProgram("minio");
const [user, password] = ["octopii", "not-a-secret"];
const wait = { timeout: 60_000, interval: 100 };

async function collect(names: AsyncIterable<string>): Promise<string[]> {
  const all: string[] = [];
  for await (const name of names) all.push(name);
  return all;
}

it.for([
  ["s3://", "must look like"],
  ["s3://key:hunter2@bucket", "must not contain credentials"],
  ["s3://bucket?secret=hunter2", "has the parameter secret"],
  ["s3://bucket?endpoint=host:9000", "needs an endpoint"],
] as const)("rejects the URL %s", async ([url, problem]) => {
  await expect(openS3Destination(url)).rejects.toThrow(problem);
  await expect(openS3Destination(url)).rejects.not.toThrow("hunter2");
});

describe("a backup in MinIO", { timeout: 180_000 }, () => {
  let server: ChildProcess;
  let directory: string;
  let endpoint: string;
  const locate = (path: string): string => `s3://${path}?endpoint=${endpoint}`;

  beforeAll(async () => {
    if (minio === null) return;
    directory = await mkdtemp(join(tmpdir(), "octopii-minio-"));
    const address = `127.0.0.1:${(await reservePorts(1))[0]}`;
    endpoint = `http://${address}`;
    const account = { MINIO_ROOT_USER: user, MINIO_ROOT_PASSWORD: password };
    const env = { ...account, HOME: directory, MINIO_BROWSER: "off", MINIO_UPDATE: "off" };
    const args = ["server", join(directory, "data"), "--address", address];
    server = spawn(minio, args, { env, stdio: "ignore" });
    vi.stubEnv("AWS_ACCESS_KEY_ID", user);
    vi.stubEnv("AWS_SECRET_ACCESS_KEY", password);
    for (const name of ["AWS_PROFILE", "AWS_SESSION_TOKEN"]) vi.stubEnv(name, undefined);
    const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true });
    await vi.waitFor(() => client.send(new CreateBucketCommand({ Bucket: "backups" })), wait);
    client.destroy();
  }, 90_000);
  beforeEach(({ skip }) => skip(minio === null, "minio is not installed."));
  afterAll(async () => {
    if (minio === null) return;
    vi.unstubAllEnvs();
    await kill(server);
    await rm(directory, { recursive: true, force: true });
  });

  it("puts, gets and deletes objects under its prefix", async () => {
    const destination = await openS3Destination(locate("backups/a b/ü/"));
    const large = Buffer.alloc(9 * 2 ** 20, "octopii").subarray(1);
    await destination.put("1/parts/large", large);
    await destination.put("1/parts/empty", new Uint8Array(0));
    expect(large.equals((await destination.get("1/parts/large")) as Uint8Array)).toBe(true);
    expect(await destination.get("1/parts/empty")).toHaveLength(0);
    for (let round = 0; round < 2; round++) await destination.delete("1/parts/large");
    expect(await destination.get("1/parts/large")).toBeNull();
    const root = await openS3Destination(locate("backups"));
    expect(await collect(root.list("a b/ü/1/parts"))).toEqual(["empty"]);
    expect(await collect(root.list("1/parts"))).toEqual([]);
  });

  it("lists one folder in order, across pages", async () => {
    const destination = await openS3Destination(locate("backups/many"));
    const names = Array.from({ length: 1_010 }, (_, at) => String(at).padStart(4, "0"));
    const left = [...names.map((name) => `log/${name}`), "logs/other", "log/nested/other"];
    const upload = async (): Promise<void> => {
      while (left.length > 0) await destination.put(left.pop() as string, new Uint8Array(0));
    };
    await Promise.all(Array.from({ length: 8 }, upload));
    expect(await collect(destination.list("log"))).toEqual(names);
    expect(await collect(destination.list("log", "0004"))).toEqual(names.slice(5));
    expect(await collect(destination.list("log", "100"))).toEqual(names.slice(1_000));
  });

  it("fails for a missing bucket and an aborted signal", async () => {
    const missing = await openS3Destination(locate("missing"));
    await expect(missing.get("a")).rejects.toThrow("NoSuchBucket");
    await expect(collect(missing.list("a"))).rejects.toThrow("NoSuchBucket");
    const destination = await openS3Destination(locate("backups"));
    await expect(destination.put("a", Buffer.of(1), AbortSignal.abort())).rejects.toThrow("Abort");
    expect(await destination.get("a")).toBeNull();
  });

  it("brings an encrypted node back on an empty disk, only with the private key", async () => {
    const privateKey = await generateIdentity();
    const publicKey = await identityToRecipient(privateKey);
    const destination = locate("backups/node");
    const real = await createRealCluster({ size: 1 });
    const start = async (disk: string, backup: Partial<ContinuousBackupOptions>) => {
      const own = {
        directory: join(real.root, disk),
        backup: { destination, publicKey, maxLagMs: 200, ...backup },
      };
      const dependencies = { stateMachine: keyValueStore(), logger: noopLogger };
      const [node] = await real.start((all) => createNode({ ...all, ...own }, dependencies));
      return node as NonNullable<typeof node>;
    };
    await expect(start("invalid", { publicKey: "age1typo" })).rejects.toThrow("age recipient");

    const first = await start("first", {});
    const waitForBackup = (time: number) =>
      vi.waitUntil(() => (first.status().lastBackupAt ?? 0) > time, wait);
    await keyValueClient(first).put("early", Buffer.from("1"));
    await waitForBackup(0);
    await keyValueClient(first).put("late", Buffer.from("2"));
    await waitForBackup(Date.now() + 500);
    await first.close();

    const file = join(real.root, "replayed");
    const options = { createStateMachine: keyValueStore };
    await expect(replayBackup({ destination }, file, options)).rejects.toThrow("is encrypted");
    const wrong = { restoreIfEmpty: true, privateKey: await generateIdentity() };
    await expect(start("second", wrong)).rejects.toThrow("does not match");
    const otherPair = { ...wrong, publicKey: await identityToRecipient(wrong.privateKey) };
    await expect(start("second", otherPair)).rejects.toThrow("private key is the wrong one");
    const second = await start("second", { restoreIfEmpty: true, privateKey });
    for (const [key, value] of Object.entries({ early: "1", late: "2" }))
      expect(Buffer.from((await keyValueClient(second).get(key)) ?? []).toString()).toBe(value);
  });
});
