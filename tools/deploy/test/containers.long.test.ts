// Builds the three shipped images, and runs their Compose files and the runbooks under Podman. The
// tests of one image share a cluster, and run in order.

import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { runCreateApp } from "../../install/test/template-project.ts";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { findSkipReason, ImageStore } from "../images.ts";
import { type Podman, podmanPrograms, startPodman } from "../podman.ts";

const timeoutMs = 1_200_000;
vi.setConfig({ testTimeout: timeoutMs, hookTimeout: timeoutMs });
const skipReason = findSkipReason(...podmanPrograms, "curl", "git");
const cli = join(repositoryRoot, "packages/extensions/cli/dist/main.js");
const root = createSuiteDirectory();
let images: ImageStore;
let podman: Podman;
let project = root;

const shell = (script: string) => podman.runScript(script, project);
const runIn = (node: string, command: string) => shell(`docker compose exec -T ${node} ${command}`);
const curl = (args: string) => shell(`curl -fsS --noproxy '*' --retry 6 ${args}`);
const waitUntilHealthy = (node: string) =>
  vi.waitFor(() => runIn(node, "octopii status"), { timeout: 120_000, interval: 3_000 });

/** The parts of docs/operate that follow a comment with this test's name. */
const guide = ["run", "members", "recover"]
  .map((page) => readText(`docs/operate/${page}.md`))
  .flatMap((page) => page.match(/containers\.long\.test\.ts -->.*?\n## /gs) ?? [])
  .join("\n");

/** Runs the block of the guide that contains `text`. */
function followGuide(text: string): Promise<string> {
  const blocks = guide.match(/(?<=```sh\n)[^`]+/g)?.filter((block) => block.includes(text));
  expect(blocks).toHaveLength(1);
  return shell(String(blocks));
}

/** Unlike Docker, Podman gives a read-only container a writable `/tmp`. */
async function protectTemporaryDirectory(): Promise<void> {
  await shell(`sed -i '/read_only: true/a\\  tmpfs: /tmp:ro,notmpcopyup' compose.yaml`);
}

async function createApp(template: string, ...flags: string[]): Promise<void> {
  // Compose names the image after the folder, and builds it only if it is missing. A new name keeps
  // it from running an image that an earlier run left in OCTOPII_TEST_IMAGES.
  project = join(root, `${template}-${process.pid}`);
  await runCreateApp(project, `--template=${template}`, ...flags);
  await followGuide("certs secret --cluster app");
  await protectTemporaryDirectory();
  // The project belongs to another user than the containers', and is private.
  await shell("find . -name node_modules -prune -o -exec chmod go= {} +");
  // The engine has no network, so Compose must find the layers that need one in the cache.
  await images.build(`${template}-layers`, project);
}

async function expectReadOnlyRoot(node: string): Promise<void> {
  expect(await runIn(node, "id -u")).toBe("1000\n");
  await expect(runIn(node, "touch /tmp/file")).rejects.toThrow("Read-only file system");
}

async function expectPrivateSecret(): Promise<void> {
  const search = `sh -c 'grep -rlF --exclude-dir=node_modules "$OCTOPII_SECRET" /app; echo $?'`;
  expect(await runIn("app-0", search)).toBe("1\n");
  await shell("touch today.backup new.secret");
  const files = await shell("git init --quiet; git ls-files --others --exclude-standard");
  expect(files).toContain("compose.yaml");
  expect(files).not.toMatch(/secret\.env|today\.backup|new\.secret/);
}

async function removeCluster(): Promise<void> {
  if (skipReason === undefined) await shell("docker compose down --volumes --remove-orphans");
}

beforeAll(async () => {
  if (skipReason !== undefined) return;
  images = new ImageStore();
  podman = await startPodman(images, join(root, "engine"));
});
beforeEach(({ skip }) => skip(skipReason !== undefined, skipReason));
afterEach(async ({ task }) => {
  if (task.result?.state === "fail") console.log(await shell("docker compose logs --tail 20"));
});
afterAll(async () => {
  await podman?.close();
  images?.close();
});

describe("deploy/compose.yaml", () => {
  afterAll(removeCluster);

  it("forms a cluster from the secret, and keeps a write made while a node is down", async () => {
    await images.buildOctopii();
    project = join(root, "deploy");
    cpSync(join(repositoryRoot, "deploy/compose.yaml"), join(project, "compose.yaml"));
    await protectTemporaryDirectory();
    await shell(`node "${cli}" certs secret --cluster shop --env --out secret.env`);
    await shell("docker compose up --wait");
    await expectReadOnlyRoot("octopii-0");
    await shell("docker compose kill octopii-0");
    await runIn("octopii-1", "octopii kv put colour green --timeout 60");
    await shell("docker compose down; docker compose up --wait");
    expect(await runIn("octopii-0", "octopii kv get colour")).toContain("green");
    await curl("127.0.0.1:7702/readyz");
  });

  it.each([
    "backup today.backup",
    "backup verify today.backup",
    "data export all.jsonl",
    "certs issue --client laptop",
    "certs revoke laptop.pem",
    "members list",
    "snapshot",
  ])("runs octopii %s", async (command) => {
    await runIn("octopii-0", `octopii ${command}`);
  });

  it("has the packages for a backup in S3 and for a large restore", async () => {
    const load = `node -e 'import("@aws-sdk/client-s3"); import("@octopii/store-lmdb")'`;
    await runIn("--workdir /opt/octopii octopii-0", load);
  });
});

describe("the starter's compose.yaml", () => {
  const octopii = (command: string) => runIn("app-0", `octopii ${command}`);
  const deposit = (amount: number) =>
    curl(
      `127.0.0.1:3001/deposits -H 'Idempotency-Key: ${amount}' -d '{"account":"ann","amount":${amount}}'`,
    );
  const readBalance = async () => JSON.parse(await curl("127.0.0.1:3003/accounts/ann")).balance;
  const readRelease = async (node: string) =>
    Number(await runIn(node, "cut -d= -f2 /app/release.env"));
  const editStore = (from: string, to: string) => shell(`sed -i 's/${from}/${to}/' src/store.ts`);
  afterAll(removeCluster);

  it("builds and starts three nodes with one command", async () => {
    await createApp("starter");
    await shell("docker compose up --wait");
    await deposit(1);
    expect(await readBalance()).toBe(1);
    expect(await curl("127.0.0.1:7701/ops/metrics")).toContain("octopii_node_has_leader");
    await expectReadOnlyRoot("app-0");
    await expectPrivateSecret();
    await waitUntilHealthy("app-1");
  });

  it("gives changed code one higher release on all nodes, and keeps the data", async () => {
    const previous = await readRelease("app-0");
    await editStore("return { balance }", "return { balance, build: 2 }");
    await shell("docker compose up --build --wait");
    expect(JSON.parse(await deposit(2))).toEqual({ balance: 3, build: 2 });
    const release = await readRelease("app-0");
    expect(release).toBeGreaterThan(previous);
    for (const node of ["app-1", "app-2"]) expect(await readRelease(node)).toBe(release);
  });

  it("checks a change and deploys it one node at a time, with a continuous backup", async () => {
    const override = String(guide.match(/(?<=```yaml\n)[^`]+/));
    writeFileSync(join(project, "compose.override.yaml"), override);
    await editStore("build: 2", "build: 3");
    expect(await followGuide("schema check")).toContain("Safe to deploy");
    expect(JSON.parse(await deposit(4))).toEqual({ balance: 7, build: 3 });
  });

  it("reverts a deletion", async () => {
    await octopii("data delete accounts ann");
    const history = await octopii("data history accounts --deletes --json");
    const revision = Number(/"revision": ?(\d+)/.exec(history)?.[1]);
    for (const command of ["scan", "diff"])
      expect(await octopii(`data ${command} accounts --at-revision ${revision - 1}`)).toMatch(
        "ann",
      );
    await octopii(`data revert accounts --from ${revision}`);
    expect(await readBalance()).toBe(7);
  });

  it("imports from a pipe and exports to one", async () => {
    const row = { table: "accounts", key: "bob", value: { deposited: 5, balance: 5 } };
    await octopii(`data import - <<< '${JSON.stringify(row)}'`);
    expect(await octopii("data export -")).toContain('"bob"');
  });

  it("restores the continuous backup, and claims it", async () => {
    await octopii("backup verify /mnt/backups");
    await followGuide("restore /mnt/backups");
    expect(await readBalance()).toBe(7);
    await waitUntilHealthy("app-0");
  });

  it("replaces a node's volume", async () => {
    await followGuide("stop app-2");
    expect(await readBalance()).toBe(7);
    await waitUntilHealthy("app-2");
  });

  it("recovers from one node", async () => {
    await followGuide("recover ||");
    await followGuide("recover --yes");
    expect(await readBalance()).toBe(7);
  });

  it("restores a backup file", async () => {
    await followGuide("> new.backup");
    await deposit(8);
    await followGuide("restore in.backup");
    expect(await readBalance()).toBe(7);
  });
});

describe("the Next.js template's compose.yaml, in a project of pnpm", () => {
  afterAll(removeCluster);

  it("shares a session and its notes between three nodes", async () => {
    await createApp("nextjs", "--pnpm");
    await shell("docker compose up --wait");
    const account = '{"user":"ann","password":"long enough"}';
    const response = await curl(`-i 127.0.0.1:3001/api/trpc/signIn --json '${account}'`);
    const cookie = `--cookie ${/session=[^;]+/.exec(response)}`;
    await curl(`${cookie} 127.0.0.1:3002/api/trpc/addNote --json '"Buy tea"'`);
    expect(await curl(`${cookie} 127.0.0.1:3003`)).toContain("Buy tea");
    expect(await curl("127.0.0.1:7701/ops/metrics")).toContain("octopii_node_has_leader");
    await expectReadOnlyRoot("app-0");
    await expectPrivateSecret();
  });

  it("runs the seed and the CLI beside the server", async () => {
    expect(await runIn("--workdir /app app-0", "node --import tsx scripts/seed.ts")).toContain(
      "Added 3 notes",
    );
    await runIn("app-1", "octopii backup today.backup");
    expect(await runIn("app-1", "octopii data history notes")).toContain("Buy tea");
    expect(await runIn("app-2", "octopii schema check /app/lib/notebook.ts")).toContain(
      "Safe to deploy",
    );
    await waitUntilHealthy("app-0");
  });

  it("exits with 0 when it is stopped", async () => {
    await shell("docker compose stop");
    expect(await shell("docker compose ps --all --format '{{.ExitCode}}'")).toBe("0\n0\n0\n");
  });
});
