import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { copyTemplate, editFile, runCli } from "./template-project.ts";

const ids = [1, 2, 3];
const patiently = { timeout: 60_000 };

/**
 * The starter's third release, which converts to cents. The second, which is never deployed, gave
 * each account a `rate` of 100 by default. The third has changed that default.
 */
function editToThirdRelease(cwd: string): void {
  const fields = "deposited: z.number(), balance: z.number()";
  const path = join(cwd, "src/store.ts");
  editFile(
    path,
    "table<{ deposited: number; balance: number }>()",
    `table(z.object({ ${fields}, rate: z.number().default(1).optional() }))`,
  );
  editFile(
    path,
    'name: "bank",',
    `$& version: 2, migrations: { 2: {
      from: { accounts: table(z.object({ ${fields}, rate: z.number().default(100) })) },
      rows: {
        accounts: (old) => ({ deposited: old.deposited * old.rate, balance: old.balance * old.rate }),
      },
    } },`,
  );
}

it("deploys the starter on three nodes after skipping a release", async () => {
  const { root, members } = await createRealCluster();
  const cwd = copyTemplate("starter", join(root, "project"));
  const ports = await reservePorts(3);
  await runCli(cwd, "certs secret --cluster app --out app.secret".split(" "));
  const send = (id: number, path: string, init?: RequestInit) =>
    fetch(`http://127.0.0.1:${ports[id - 1]}${path}`, init).catch(() => Response.error());
  const children = new Map<number, ChildProcess>();
  const start = async (id: number, release: number) => {
    const env = {
      ...process.env,
      NODE_ENV: "production",
      SOURCE_DATE_EPOCH: String(release),
      PORT: String(ports[id - 1]),
      OCTOPII_ID: String(id),
      OCTOPII_CLUSTER: "app",
      OCTOPII_MEMBERS: members.map((member) => `${member.id}=${member.address}`).join(),
      OCTOPII_DIRECTORY: join(cwd, "data", String(id)),
      OCTOPII_SECRET_FILE: "app.secret",
    };
    const child = spawn(process.execPath, ["src/server.ts"], { cwd, env, stdio: "ignore" });
    onTestFinished(() => kill(child));
    children.set(id, child);
    await expect.poll(async () => (await send(id, "/ops/readyz")).status, patiently).toBe(200);
  };
  await Promise.all(ids.map((id) => start(id, 1)));
  const amounts = Array.from({ length: 20 }, (_, at) => at + 1);
  for (const amount of amounts) {
    const body = JSON.stringify({ account: `a${amount}`, amount });
    const init = { method: "POST", body, headers: { "Idempotency-Key": body } };
    await expect.poll(async () => (await send(1, "/deposits", init)).status, patiently).toBe(200);
  }

  editToThirdRelease(cwd);
  for (const id of ids) {
    const child = children.get(id) as ChildProcess;
    child.kill();
    await once(child, "exit");
    await start(id, 3);
  }
  for (const id of ids)
    for (const amount of amounts)
      await expect
        .poll(async () => (await send(id, `/accounts/a${amount}`)).json(), patiently)
        .toMatchObject({ deposited: 100 * amount, balance: 100 * amount });
}, 240_000);

it("fails npm test for a misspelled field in a migration, and for nothing else", async () => {
  const cwd = copyTemplate("starter");
  editToThirdRelease(cwd);
  editFile(join(cwd, "src/store.ts"), "old.balance * old.rate", "(old.balanse ?? 0) * old.rate");
  const { stdout } = await promisify(execFile)("npm", ["test"], { cwd }).catch((error) => error);
  expect(stdout.match(/error TS.*/g)).toEqual([expect.stringContaining("'balanse'")]);
  expect(stdout).not.toContain("Test Files");
}, 240_000);
