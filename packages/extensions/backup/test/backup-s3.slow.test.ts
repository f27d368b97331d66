import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { CreateBucketCommand, PutObjectLockConfigurationCommand } from "@aws-sdk/client-s3";
import { noopLogger } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore, restoreBackup } from "@octopii/core";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { createRandom } from "@octopii/testing";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { findProgram } from "../../../../tools/shared/find-program.ts";
import {
  type ContinuousBackupOptions,
  continuousBackup,
  listBackups,
  replayBackup,
} from "../src/index.ts";
import { openS3Destination } from "../src/io/s3-destination.ts";
import { openDestination } from "../src/open-destination.ts";
import type { NodeReport } from "./support/backed-up-node.ts";
import { collect, describeDestinationContract } from "./support/destination-contract.ts";
import { startMinio } from "./support/start-minio.ts";

const minio = findProgram("minio");
const wait = { timeout: 60_000, interval: 100 };

/** Forwards connections to a local port. During an outage, it closes them all. */
async function startProxy(port: number) {
  const sockets = new Set<Socket>();
  const outage = { isActive: false, refusals: 0 };
  const server = createServer((socket) => {
    if (outage.isActive) {
      outage.refusals++;
      return void socket.destroy();
    }
    sockets.add(socket);
    pipeline(socket, connect(port, "127.0.0.1"), socket, () => sockets.delete(socket));
  });
  const cut = (): void => {
    outage.isActive = true;
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => {
    cut();
    server.close();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: (server.address() as AddressInfo).port, outage, cut };
}

it.for([
  ["s3://", "must look like"],
  ["s3://key:hunter2@bucket", "must not contain credentials"],
  ["s3://key:a/hunter2@bucket", "must not contain credentials"],
  ["s3://bucket?endpoint=http://key:hunter2@127.0.0.1", "must not contain credentials"],
  ["s3://shop--usw2-az1--x-s3", "names a directory bucket"],
  ["s3://bucket?forcePathStyle=no", "needs true or false"],
  ["s3://bucket?secret=hunter2", "has the parameter secret"],
  ["s3://bucket?endpoint=host:9000", "needs an endpoint"],
] as const)("rejects the URL %s", async ([url, problem]) => {
  await expect(openS3Destination(url)).rejects.toThrow(problem);
  await expect(openS3Destination(url)).rejects.not.toThrow("hunter2");
});

describe("a backup in MinIO", { timeout: 180_000 }, () => {
  let server: Awaited<ReturnType<typeof startMinio>> | undefined;
  let endpoint: string;
  const locate = (path: string): string => `s3://${path}?endpoint=${endpoint}`;

  beforeAll(async () => {
    if (minio === null) return;
    server = await startMinio(minio);
    const { client } = server;
    endpoint = server.endpoint;
    await client.send(
      new CreateBucketCommand({ Bucket: "locked", ObjectLockEnabledForBucket: true }),
    );
    const rule = { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } } as const;
    const lock = { ObjectLockEnabled: "Enabled", Rule: rule } as const;
    await client.send(
      new PutObjectLockConfigurationCommand({ Bucket: "locked", ObjectLockConfiguration: lock }),
    );
  }, 90_000);
  beforeEach(({ skip }) => skip(minio === null, "minio is not installed."));
  afterAll(() => server?.stop());

  // A bucket with Object Lock also refuses uploads without a checksum.
  describeDestinationContract(({ task }) => {
    const destination = locate(`locked/a b/ü/${task.id}/`);
    // MinIO closes the connection after a failed condition, so the next request may need a retry.
    return openDestination({ destination }, {});
  });

  it("lists one folder in order, across pages", async () => {
    const destination = await openS3Destination(locate("backups/many"));
    const names = Array.from({ length: 1_010 }, (_, at) => String(at).padStart(4, "0"));
    const left = [...names.map((name) => `log/${name}`), "logs/other"];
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
      const dependencies = { stateMachine: keyValueStore(), continuousBackup, logger: noopLogger };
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
    const wrong = { privateKey: await generateIdentity() };
    await expect(start("second", wrong)).rejects.toThrow("does not match");
    await expect(replayBackup({ destination, ...wrong }, file, options)).rejects.toThrow(
      "private key is the wrong one",
    );
    await replayBackup({ destination, privateKey }, file, options);
    await restoreBackup(file, {
      ...(await real.getOptions(1)),
      directory: join(real.root, "second"),
    });
    const second = await start("second", {});
    for (const [key, value] of Object.entries({ early: "1", late: "2" }))
      expect(Buffer.from((await keyValueClient(second).get(key)) ?? []).toString()).toBe(value);
  });

  it("restores any revision after a leader kill, a partition and an outage", async () => {
    const real = await createRealCluster();
    const proxy = await startProxy(Number(new URL(endpoint).port));
    const destination = `s3://backups/faults?endpoint=http://127.0.0.1:${proxy.port}`;
    const script = new URL("./support/backed-up-node.ts", import.meta.url);
    const children = new Map<number, ChildProcess>();
    const states = new Map<number, string>();
    let newest = { leaderId: 0, term: 0 };
    const start = async (id: number): Promise<void> => {
      const options = { tickMs: 50, backup: { destination, maxLagMs: 200 }, s3Port: proxy.port };
      const child = await real.fork(script, id, options);
      children.set(id, child);
      child.on("message", (report: NodeReport) => {
        if ("state" in report) states.set(report.index, report.state);
        else if (report.term > newest.term) newest = report;
      });
    };
    const getLeader = () => children.get(newest.leaderId) as ChildProcess;
    let count = 0;
    /** Writes until five more commands are committed, and returns their revisions. */
    const write = async (): Promise<number[]> => {
      const before = Math.max(0, ...states.keys());
      const listNew = () => [...states.keys()].filter((index) => index > before);
      await vi.waitUntil(() => {
        // The leader may be the one that was killed.
        getLeader().send(++count, () => undefined);
        return listNew().length >= 5;
      }, wait);
      return listNew();
    };
    const source = { destination: locate("backups/faults") };
    const waitForBackup = (index: number) =>
      vi.waitUntil(async () => {
        const [history] = await listBackups(source);
        return (history?.ranges[0]?.to.index ?? 0) >= index;
      }, wait);

    await Promise.all([1, 2, 3].map(start));
    await waitForBackup(1);
    const phases = [await write()];

    const killed = newest.leaderId;
    await kill(getLeader());
    phases.push(await write());
    await start(killed);

    // The isolated leader can still reach the bucket.
    const [isolated, { leaderId }] = [getLeader(), newest];
    isolated.send("isolate");
    await vi.waitUntil(() => newest.leaderId !== leaderId, wait);
    phases.push(await write());
    isolated.send("heal");

    // The next leader must upload the writes of the outage.
    proxy.cut();
    phases.push(await write());
    await vi.waitUntil(() => proxy.outage.refusals >= 3, wait);
    await kill(getLeader());
    proxy.outage.isActive = false;
    phases.push(await write());

    await waitForBackup(Math.max(...states.keys()));
    const random = createRandom("revisions");
    for (const revision of phases.flatMap((phase) => random.shuffle(phase).slice(0, 2))) {
      const machine = keyValueStore();
      const options = { createStateMachine: () => machine, revision };
      await replayBackup(source, join(real.root, "replayed"), options);
      expect(machine.entries().join(" ")).toBe(states.get(revision));
    }
  });
});
