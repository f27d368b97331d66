/** FILES_LARGE_MIB and FILES_SMALL_COUNT lower the sizes. At full size, TMPDIR needs 16 GB. */

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, it, onTestFinished, vi } from "vitest";
import { findProgram } from "../../../../tools/shared/find-program.ts";
import { listBackups } from "../src/index.ts";
import type { Actions } from "./support/files-node.ts";
import { connectActions } from "./support/process-actions.ts";
import { startMinio } from "./support/start-minio.ts";

const minio = findProgram("minio");
const largeBytes = Number(process.env.FILES_LARGE_MIB ?? 2_048) * 1024 * 1024;
const smallCount = Number(process.env.FILES_SMALL_COUNT ?? 100_000);
const smallBytes = 4_096;
/** Ten parts and their encrypted copies take 40 MB, and V8 leaves up to 64 MB of dead buffers. */
const maxGrowthMb = 150;
const wait = { timeout: 1_800_000, interval: 500 };
// Removing several hundred thousand files takes minutes.
vi.setConfig({ hookTimeout: 900_000 });

type RealCluster = Awaited<ReturnType<typeof createRealCluster>>;
type Member = Awaited<ReturnType<typeof forkMember>>;

async function forkMember(real: RealCluster, id: number, options: object = {}) {
  const script = new URL("./support/files-node.ts", import.meta.url);
  const child = await real.fork(script, id, options, {
    stdio: "inherit",
    env: { ...process.env, NODE_NO_WARNINGS: "1" },
  });
  const call = connectActions<Actions>(child, `Node ${id}`);
  await call("resetMemory");
  return { id, call, kill: () => kill(child) };
}

it("keeps a large file and many small ones through a lost leader, a lost disk and restores", {
  timeout: 3 * 3_600_000,
}, async ({ skip }) => {
  if (minio === null) return skip("minio is not installed.");
  const { endpoint, stop } = await startMinio(minio);
  onTestFinished(stop);
  const privateKey = await generateIdentity();
  const destination = `s3://backups/files?endpoint=${endpoint}`;
  const backup = { destination, publicKey: await identityToRecipient(privateKey) };
  const real = await createRealCluster();
  const members = new Map<number, Member>();
  const expected = { count: 0, bytes: 0 };

  /**
   * Prints a step's time, and each member's peak growth in memory since its start. The limit holds
   * for the large file, and not for the catalog of the small ones.
   */
  async function step(title: string, run: () => Promise<unknown>, own?: Member): Promise<void> {
    const measure = () =>
      Promise.all((own ? [own] : [...members.values()]).map((one) => one.call("measureMemory")));
    await own?.call("resetMemory");
    const startedAt = performance.now();
    await run();
    const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
    const growth = (await measure()).map((bytes) => Math.round(bytes / 1e6));
    process.stdout.write(`${title}: ${seconds} s, memory +${growth.join(", +")} MB\n`);
    if (expected.count === 1) expect.soft(Math.max(...growth), title).toBeLessThan(maxGrowthMb);
  }
  async function start(id: number): Promise<void> {
    const member = await forkMember(real, id, { backup });
    await member.call("start");
    await member.call("resetMemory");
    members.set(id, member);
  }
  const listStatuses = () => Promise.all([...members.values()].map((one) => one.call("status")));
  const findLeader = () =>
    vi.waitUntil(async () => {
      const leader = (await listStatuses()).find(({ role }) => role === "leader");
      return leader && members.get(leader.id);
    }, wait);
  const waitForCopies = () =>
    vi.waitUntil(async () => {
      const statuses = await listStatuses();
      return statuses.every(
        ({ files }) => files?.count === expected.count && files.isComplete && !files.missingCount,
      );
    }, wait);
  async function waitForBackup(): Promise<void> {
    const { appliedIndex } = await (await findLeader()).call("status");
    const getEnd = async () => (await listBackups({ destination }))[0]?.ranges.at(-1)?.to.index;
    await vi.waitUntil(async () => ((await getEnd()) ?? 0) >= appliedIndex, wait);
  }
  const verify = async (member: Member) => expect(await member.call("verify")).toEqual(expected);

  /**
   * Puts files through a follower. Kills the leader after half of them, or in the upload of one.
   */
  async function putAndKill(names: string[], size: number): Promise<void> {
    const leader = await findLeader();
    const writer = [...members.values()].find((one) => one !== leader) as Member;
    const half = expected.count + names.length / 2;
    expected.count += names.length;
    expected.bytes += names.length * size;
    async function killHalfway(): Promise<void> {
      await vi.waitUntil(
        async () => ((await leader.call("status")).files?.count ?? 0) > half,
        wait,
      );
      await restart(leader);
    }
    await step(`Put ${names.length} of ${size} bytes`, () =>
      Promise.all([writer.call("put", names, size), names.length > 1 && killHalfway()]),
    );
    if (names.length === 1) await step("Kill the leader", killHalfway);
    await step("Copy to all members", waitForCopies);
    await step("Upload the rest to S3", waitForBackup);
  }
  async function restart(member: Member, isWiped = false): Promise<void> {
    members.delete(member.id);
    await member.kill();
    if (isWiped) await rm(join(real.root, `n${member.id}`), { recursive: true });
    await findLeader();
    await start(member.id);
  }
  async function restore(name: string, write: (path: string, own: Member) => Promise<void>) {
    const single = await createRealCluster({ size: 1 });
    const member = await forkMember(single, 1);
    const path = join(single.root, "backup");
    await write(path, member);
    await step(`Restore from ${name}`, () => member.call("restore", path), member);
    await rm(path);
    await member.call("start");
    await step("Verify the restored node", () => verify(member), member);
    await member.kill();
    await rm(single.root, { recursive: true });
  }
  async function survive(): Promise<void> {
    await step("Replace a disk", async () => {
      await restart(await findLeader(), true);
      await waitForCopies();
    });
    await step("Verify all members", () => Promise.all([...members.values()].map(verify)));
    await restore("a backup file", (path) =>
      step("Write a backup file", async () => (await findLeader()).call("backup", path)),
    );
    await waitForBackup();
    await restore("S3", (path, own) =>
      step("Download from S3", () => own.call("replay", { destination, privateKey }, path), own),
    );
  }

  await Promise.all([1, 2, 3].map(start));
  await waitForBackup();
  for (const member of members.values()) await member.call("resetMemory");
  await putAndKill(["large"], largeBytes);
  await survive();
  if (smallCount === 0) return;
  const names = Array.from({ length: smallCount }, (_, at) => `small/${at}`);
  await putAndKill(names, smallBytes);
  await survive();
});
