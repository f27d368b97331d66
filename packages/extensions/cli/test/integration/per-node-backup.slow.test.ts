// The steps of docs/operate/backup.md for a disk in each server, on three processes.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, it, onTestFinished, vi } from "vitest";
import { octopii } from "../support/in-process.ts";
import { checkBuild } from "../support/program.ts";
import { operate, Service, typedCounter } from "../support/service.ts";

const ids = [1, 2, 3];
const script = new URL("../support/backed-up-counter.ts", import.meta.url);
const poll = { timeout: 90_000, interval: 1_000 };

async function createServers(kind: string) {
  const service = await Service.create(typedCounter, ids);
  const children = new Map<number, ChildProcess>();
  const getDisk = (id: number) => service.locate(`backup-${id}`);
  const select = (id: number): void => {
    service.select(id);
    vi.stubEnv("OCTOPII_BACKUP", getDisk(id));
    vi.stubEnv("OCTOPII_BACKUP_PER_NODE", "true");
    vi.stubEnv("OCTOPII_BACKUP_MAX_LAG_MS", "400");
  };
  async function start(id: number, variables: object): Promise<void> {
    select(id);
    const env = { ...process.env, OCTOPII_LOG_LEVEL: "error", ...variables };
    const child = fork(script, [kind], { env, execArgv: [] });
    children.set(id, child);
    await once(child, "message");
  }
  async function kill(): Promise<void> {
    const running = [...children.values()].filter((child) => child.kill("SIGKILL"));
    await Promise.all(running.map((child) => once(child, "exit")));
    children.clear();
  }
  onTestFinished(kill);
  async function add(id: number, amount: number) {
    const child = children.get(id) as ChildProcess;
    child.send(amount);
    return (await once(child, "message"))[0] as { total: number; backupSeconds: number };
  }
  async function waitForBackups(): Promise<void> {
    const now = Date.now();
    const countCurrent = async () => {
      const { stdout } = await octopii("status");
      const lines = stdout.matchAll(/^The backup of node \d can restore up to (.*)\.$/gm);
      return [...lines].filter(([, time]) => Date.parse(time as string) >= now).length;
    };
    await expect.poll(countCurrent, poll).toBe(3);
  }
  const startAll = (variables: object) => Promise.all(ids.map((id) => start(id, variables)));
  return { service, getDisk, select, startAll, kill, add, waitForBackups };
}

it.for(process.env.OCTOPII_TEST_LONG ? ["typed", "store"] : ["store"])(
  "restores an encrypted, pruned backup after all data and one backup disk are lost (%s)",
  { timeout: 300_000 },
  async (kind) => {
    checkBuild();
    const { service, getDisk, select, startAll, kill, add, waitForBackups } =
      await createServers(kind);
    const privateKey = await generateIdentity();
    const publicKey = await identityToRecipient(privateKey);
    const variables = { OCTOPII_BACKUP_PUBLIC_KEY: publicKey };

    await startAll({ ...variables, OCTOPII_BACKUP_RETENTION_MS: "2000" });
    const isPruned = async () => {
      await add(1, 0);
      const list = (id: number) => readdirSync(getDisk(id), { recursive: true }).join();
      return ids.every((id) => list(id).includes("pruned/"));
    };
    await expect.poll(isPruned, poll).toBe(true);
    // The moment below must not expire on a slow machine.
    await kill();
    await startAll(variables);
    await add(1, 42);
    writeFileSync(service.locate("invoice"), "paid");
    await operate("files", "put", "invoice", service.locate("invoice"));
    await waitForBackups();
    await sleep(2_000);
    const time = new Date().toISOString();
    await sleep(200);
    await add(1, 1_000);
    await operate("files", "delete", "invoice");
    await waitForBackups();
    for (const id of ids)
      expect((await add(id, 0)).backupSeconds * 1_000).toBeGreaterThan(Date.parse(time));

    await kill();
    for (const id of ids) rmSync(service.locate(`data-${id}`), { recursive: true });
    rmSync(getDisk(1), { recursive: true });
    expect((await octopii("backup", "verify", getDisk(2))).stderr).toContain("encrypted");
    vi.stubEnv("OCTOPII_BACKUP_PRIVATE_KEY", privateKey);
    select(1);
    expect(await operate("restore", getDisk(2))).toMatch(
      /^The newest backed-up moment is .* old .* may be newer.*\n.* a copy of this backup of node 2/,
    );
    rmSync(service.locate("data-1"), { recursive: true });
    // A member that the machine has paused for seconds refuses the time, and names the remedy.
    const verified = await octopii("backup", "verify", getDisk(2), "--at", time);
    if (verified.code !== 0) expect(verified.stderr).toContain("try another member's");
    for (const id of ids) {
      const copy = service.locate(`copy-${id}`);
      cpSync(getDisk(verified.code === 0 ? 2 : 3), copy, { recursive: true });
      select(id);
      await operate("restore", copy, "--at", time);
    }

    await startAll({ ...variables, OCTOPII_BOOTSTRAP: "false" });
    for (const id of ids) expect((await add(id, 0)).total).toBe(42);
    await operate("files", "get", "invoice", service.locate("restored"));
    expect(readFileSync(service.locate("restored"), "utf8")).toBe("paid");
    await operate("backup", "claim");
    await waitForBackups();
    const countHistories = async (id: number) =>
      JSON.parse(await operate("backup", "list", getDisk(id), "--json")).length;
    expect(await Promise.all(ids.map(countHistories))).toEqual([1, 2, 2]);
  },
);
