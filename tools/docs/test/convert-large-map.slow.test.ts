// Runs the recipe "Convert a large map without a pause" on three processes under load.
// With OCTOPII_TEST_LONG, it has a million rows and default timeouts, and needs an idle machine.
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import {
  type Client,
  connect,
  defineStateMachine,
  restoreBackup,
} from "../../../packages/core/src/index.ts";
import { callByName } from "../../../packages/core/src/internal.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { parseCodeBlocks } from "../code-blocks.ts";

const isLong = Boolean(process.env.OCTOPII_TEST_LONG);
const rows = isLong ? 1_000_000 : 10_000;
const patient = { timeoutMs: 120_000 };
const page = "docs/build/change-your-code.md";
const blocks = parseCodeBlocks(page);

const nodeSource = `
import { createNode } from "@octopii/core";
const { version, ...options } = JSON.parse(process.argv[2]);
const { bank } = await import(\`./bank-v\${version}.ts\`);
const node = createNode(options, { stateMachine: bank.create() });
await node.start();
process.on("message", () => node.close().then(() => process.exit()));
process.send("started");
`;

/** The calls of a separate program that stays on version 1 throughout. */
const oldCaller = defineStateMachine({
  name: "bank",
  state: {},
  commands: {
    deposit: (_, _input: { ids: number[]; dollars: number }) => undefined,
    close: (_, _id: number) => false,
  },
  queries: { getDollars: (_, _ids: number[]): number[] => [] },
});

const pages = Array.from({ length: rows / 1_000 }, (_, at) =>
  Array.from({ length: 1_000 }, (_, offset) => 1_000 * at + offset),
);

async function startBank(size: number, version: number, backup?: string) {
  const cluster = await createRealCluster({ size });
  const { root, addresses, members } = cluster;
  symlinkSync(join(repositoryRoot, "docs/node_modules"), join(root, "node_modules"));
  writeFileSync(join(root, "package.json"), '{ "type": "module" }');
  writeFileSync(join(root, "node.ts"), nodeSource);
  for (const { name, code } of blocks)
    if (name?.startsWith("bank-")) writeFileSync(join(root, name), code);
  if (backup !== undefined) await restoreBackup(backup, await cluster.getOptions(1));
  const children = new Map<number, ChildProcess>();
  let log = "";
  async function start(id: number, version: number): Promise<void> {
    const script = pathToFileURL(join(root, "node.ts"));
    const child = await cluster.fork(
      script,
      id,
      { version },
      { cwd: root, stdio: ["ignore", "ignore", "pipe", "ipc"] },
    );
    child.stderr?.on("data", (text) => {
      log += text;
    });
    children.set(id, child);
    const [event] = await Promise.race([once(child, "message"), once(child, "exit")]);
    expect(event, log).toBe("started");
  }
  async function stop(id: number): Promise<void> {
    const child = children.get(id) as ChildProcess;
    child.send("stop");
    await once(child, "exit");
  }
  await Promise.all(members.map(({ id }) => start(id, version)));
  const client = await connect({
    addresses,
    credentials: await cluster.issueClient({ role: "admin" }),
    transport: "tcp",
  });
  onTestFinished(() => client.close());
  async function deploy(version: number): Promise<void> {
    for (const { id, address } of members) {
      await stop(id);
      await start(id, version);
      const isReady = async () => {
        const { leaderId, appliedIndex, commitIndex, cannotUseState } =
          await client.status(address);
        return leaderId !== null && commitIndex - appliedIndex < 10 && !cannotUseState;
      };
      await expect.poll(isReady, { timeout: patient.timeoutMs }).toBe(true);
    }
  }
  const readStatus = () => client.status(addresses[0] as string);
  return { root, client, deploy, stop, readStatus, readLog: () => log };
}

/** Runs `work` while callers write and read rows all over the map, and update `balances`. */
async function underLoad(client: Client, balances: number[], work: () => Promise<void>) {
  const bank = oldCaller.client(client);
  const options = isLong ? {} : patient;
  let isDone = false;
  // Each caller keeps to the IDs with its remainder modulo 4.
  const callers = [0, 1, 2, 3].map(async (caller) => {
    for (let step = 1; !isDone; step++) {
      const id = (caller + 4 * 7_919 * (step % (rows / 20))) % rows;
      const closes = step % 7 === 0;
      expect(await bank.getDollars([id], options)).toEqual([balances[id]]);
      await (closes ? bank.close(id, options) : bank.deposit({ ids: [id], dollars: 1 }, options));
      balances[id] = closes ? 0 : (balances[id] as number) + 1;
      expect(await bank.getDollars([id], options)).toEqual([balances[id]]);
      await sleep(50);
    }
  });
  const worked = work().finally(() => {
    isDone = true;
  });
  await Promise.all([worked, ...callers]);
}

async function convertUntil(client: Client, maxLeft: number): Promise<void> {
  for (let left = rows; left > maxLeft;)
    left = (await callByName(client, "convertBatch", undefined, patient)) as number;
}

async function expectBalances(client: Client, balances: number[]): Promise<void> {
  for (const ids of pages) {
    const found = await oldCaller.client(client).getDollars(ids, patient);
    expect(found.join()).toBe(ids.map((id) => balances[id]).join());
  }
}

it("converts every row under load, and restores a backup from each step", async () => {
  const { root, client, deploy, stop, readStatus } = await startBank(3, 1);
  const balances = Array<number>(rows).fill(0);
  const backups: { file: string; balances: number[]; isRefused: boolean }[] = [];
  async function backUp(isRefused: boolean): Promise<void> {
    // The restores do not depend on the size, and each would convert a million rows again.
    if (isLong) return;
    const file = join(root, `${backups.length}.backup`);
    await client.backup(file);
    backups.push({ file, balances: [...balances], isRefused });
  }
  const filler = oldCaller.client(client);
  for (const ids of pages) await filler.deposit({ ids, dollars: 2.5 }, patient);
  balances.fill(2.5);
  await backUp(true);
  await underLoad(client, balances, () => deploy(2));
  await backUp(true);
  const { term } = await readStatus();
  await underLoad(client, balances, () => convertUntil(client, 2_000));
  if (isLong) expect((await readStatus()).term).toBe(term);
  await backUp(false);
  await underLoad(client, balances, () => deploy(3));
  await backUp(false);
  await expectBalances(client, balances);
  for (const id of [1, 2, 3]) await stop(id);

  for (const backup of backups) {
    const restored = await startBank(1, 3, backup.file);
    if (backup.isRefused) {
      await expect.poll(restored.readLog).toMatch(/\d+ rows are not converted/);
      expect((await restored.readStatus()).cannotUseState).toBeTruthy();
      await restored.deploy(2);
      await convertUntil(restored.client, 0);
      await restored.deploy(3);
    }
    await expectBalances(restored.client, backup.balances);
    await restored.stop(1);
  }
}, 1_500_000);
