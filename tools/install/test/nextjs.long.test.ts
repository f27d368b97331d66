// Creates examples/nextjs from the packed packages, and uses it in Chromium behind nginx.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { type Browser, type BrowserContext, chromium, type Page } from "playwright-core";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  type TestContext,
  vi,
} from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { isRegistryReachable } from "../../shared/registry.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { createToolEnvironment, runStep } from "../../shared/run.ts";
import { expectBodyLimit, expectPrivateOps } from "./exposure.ts";
import { addProbe, sampleSource } from "./nextjs-probe.ts";
import { editFile, runCreateApp } from "./template-project.ts";

const timeout = 240_000;
/** Vitest sets `NODE_ENV`, which Next.js must choose itself. */
const env = { NODE_ENV: undefined, NEXT_TELEMETRY_DISABLED: "1" };
const executablePath = findProgram("chromium");
const nginx = findProgram("nginx");
const skipReason = await findSkipReason();
if (skipReason !== null) console.warn(`Skipped the browser test of Next.js: ${skipReason}`);

const [proxyPort, serverPort, devPort, dashboardPort, opsPort] = await reservePorts(5);
const url = `http://127.0.0.1:${proxyPort}`;
const serverUrl = `http://127.0.0.1:${serverPort}`;
const root = createSuiteDirectory();
const project = join(root, "project");
const data = join(root, "data");
const children = new Set<ChildProcess>();
let browser: Browser | undefined;
let release = "";
let server: ChildProcess | undefined;

async function findSkipReason(): Promise<string | null> {
  if (executablePath === null) return "Chromium is not installed. Run .ci/install-tools.";
  if (nginx === null) return "nginx is not installed. Run .ci/install-tools.";
  return (await isRegistryReachable())
    ? null
    : "The npm registry is unreachable, so Next.js cannot be installed.";
}

const runNpm = (args: string[], added = {}) =>
  runStep({ cwd: project, env: { ...env, ...added }, timeoutMs: 600_000 }, "npm", ...args);

/** Starts a process group, and waits for `address`. Vitest prints the output if a test fails. */
async function start(address: string, command: string, args: string[], added = {}) {
  const child = spawn(command, args, {
    cwd: project,
    env: { ...createToolEnvironment(), ...env, ...added },
    detached: true,
  });
  children.add(child);
  child.once("exit", () => children.delete(child));
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => console.log(String(chunk).trimEnd()));
  await vi.waitFor(async () => (await fetch(address)).text(), { timeout, interval: 200 });
  return child;
}

async function stop(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child === undefined || !children.has(child)) return;
  const exited = once(child, "exit");
  process.kill(-(child.pid as number), signal);
  await exited;
}

function startProxy(): Promise<ChildProcess> {
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const config = `daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}
    http {
      access_log off;
      ${folders.map((name) => `${name}_temp_path ${name};`).join(" ")}
      server {
        listen 127.0.0.1:${proxyPort};
        location / { proxy_pass http://127.0.0.1:${serverPort}; }
      }
    }`;
  writeFileSync(join(root, "nginx.conf"), config);
  return start(url, nginx as string, ["-p", root, "-c", "nginx.conf"]);
}

/** Replaces the release's folder with a new copy of the build, outside the project. */
function installRelease(): void {
  if (release !== "") rmSync(release, { recursive: true });
  release = mkdtempSync(join(root, "release-"));
  cpSync(join(project, ".next/standalone"), release, { recursive: true, verbatimSymlinks: true });
}

async function startServer(variables = {}): Promise<void> {
  if (server !== undefined && children.has(server)) return;
  const added = {
    HOSTNAME: "127.0.0.1",
    PORT: String(serverPort),
    OCTOPII_DIRECTORY: data,
    OCTOPII_HTTP: String(opsPort),
    ...variables,
  };
  server = await start(serverUrl, process.execPath, [join(release, "server.js")], added);
}

/** Opens a browser profile, whose tabs share cookies. An uncaught error in one fails the test. */
async function openProfile({ onTestFinished }: TestContext, baseURL = url) {
  const profile = await (browser as Browser).newContext({ baseURL });
  profile.setDefaultTimeout(timeout);
  const errors: Error[] = [];
  profile.on("weberror", (error) => errors.push(error.error()));
  onTestFinished(async () => {
    await profile.close();
    expect(errors).toEqual([]);
  });
  return profile;
}

async function openTab(profile: BrowserContext, path: string): Promise<Page> {
  const page = await profile.newPage();
  await page.goto(path);
  return page;
}

/** Writes from inside the page, so that the request competes for the browser's connections. */
const increment = (page: Page) =>
  page.evaluate<{ count: number; handlerEdition: string; routeEdition: string }>(
    `fetch("/api/increment", { method: "POST" }).then((response) => response.json())`,
  );

/** Waits until all 50 counters of the probe show `text`. */
const waitForCounters = (page: Page, text: string | RegExp) =>
  page.getByRole("list").getByText(text, { exact: true }).nth(49).waitFor();

/** Checks that writes continue from `last` and reach the page, and that no counter went back. */
async function expectRecovery(page: Page, last: number): Promise<void> {
  const { count } = await increment(page);
  expect(count).toBeGreaterThan(last);
  await waitForCounters(page, `first ${count}`);
  for (const counts of await page.evaluate<number[][]>("shown"))
    expect(counts).toEqual(counts.toSorted((a, b) => a - b));
}

/** Signals the server during a series of writes. Returns the last acknowledged count. */
async function stopDuringWrites(page: Page, signal: NodeJS.Signals): Promise<number> {
  let { count } = await increment(page);
  await waitForCounters(page, `first ${count}`);
  for (let i = 0; i < 10; i++) ({ count } = await increment(page));
  const stopped = stop(server, signal);
  for (;;) {
    const reply = await increment(page).catch(() => null);
    if (reply === null) break;
    count = reply.count;
  }
  await stopped;
  await waitForCounters(page, "offline");
  return count;
}

async function signIn(page: Page, password: string, user = "ada"): Promise<void> {
  await page.getByLabel("Name").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", { name: "Sign in" }).click();
}

beforeAll(async () => {
  if (skipReason !== null) return;
  await runCreateApp(project, "--template", "nextjs");
  addProbe(project);
  await runNpm(["run", "build"], { OCTOPII_DIRECTORY: data });
  installRelease();
  await startProxy();
  browser = await chromium.launch({ executablePath: executablePath as string, timeout });
}, 1_200_000);

afterAll(async () => {
  await browser?.close();
  await Promise.all([...children].map((child) => stop(child, "SIGKILL")));
}, timeout);

beforeEach(({ skip }) => skip(skipReason !== null, skipReason ?? ""));

describe("the Next.js template", { timeout: 2 * timeout }, () => {
  it("builds without opening the production directory or a default one", () => {
    expect([data, join(project, ".octopii")].filter(existsSync)).toEqual([]);
  });

  it("keeps monitoring off the public port, and limits bodies", async () => {
    await startServer();
    await expectPrivateOps(serverUrl, `http://127.0.0.1:${opsPort}`);
    await expectBodyLimit(`${serverUrl}/api/trpc/signIn`, 64 * 1024);
  });

  it("finishes the work of after() before it closes the store", async () => {
    const post = async (path: string) => {
      await startServer();
      const response = await fetch(url + path, { method: "POST" });
      return (await response.json()) as { count: number };
    };
    const { count } = await post("/api/after");
    await stop(server, "SIGTERM");
    expect(await post("/api/increment")).toMatchObject({ count: count + 2 });
  });

  it("uploads a backup to S3 from the standalone build", async ({ onTestFinished }) => {
    const uploads: string[] = [];
    const bucket = createServer(({ method, url: path = "" }, response) => {
      if (method === "PUT") uploads.push(path);
      if (path.includes("list-type")) response.end("<ListBucketResult></ListBucketResult>");
      else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    }).listen(0, "127.0.0.1");
    onTestFinished(async () => {
      await stop(server, "SIGKILL");
      bucket.close();
    });
    await once(bucket, "listening");
    const { port } = bucket.address() as AddressInfo;
    await stop(server, "SIGTERM");
    await startServer({
      OCTOPII_DIRECTORY: join(root, "data-with-backup"),
      OCTOPII_BACKUP: `s3://bucket/app?endpoint=http://127.0.0.1:${port}`,
      AWS_ACCESS_KEY_ID: "test",
      AWS_SECRET_ACCESS_KEY: "test",
    });
    await expect.poll(() => uploads.join(), { timeout }).toContain("/bucket/app/");
  });

  it("signs in, runs a job, and ends a subscription when access is revoked", async (test) => {
    await startServer();
    const profile = await openProfile(test);
    const page = await openTab(profile, "/");
    await signIn(page, "correct horse");
    await page.getByText("No notes yet").waitFor();
    const other = await openTab(profile, "/");
    await page.getByLabel("New note").fill("Buy tea");
    await page.getByRole("button", { name: "Add" }).click();
    for (const tab of [page, other]) await tab.getByText("Mailed").waitFor();
    await page.screenshot({ path: join(repositoryRoot, ".cache/screenshots/nextjs.png") });

    // The browser keeps its cookie and its stream, so only the query can end the subscription.
    const cookie = `session=${(await profile.cookies())[0]?.value}`;
    const headers = { cookie, "content-type": "application/json" };
    expect((await fetch(`${url}/api/trpc/signOut`, { method: "POST", headers })).status).toBe(200);
    for (const tab of [page, other]) await tab.getByText("You are signed out").waitFor();
    expect(await other.getByRole("listitem").count()).toBe(0);

    await page.getByRole("link", { name: "Sign in again" }).click();
    await signIn(page, "wrong horse");
    await page.getByText("This name has another password.").waitFor();
    expect(await page.getByLabel("Name").inputValue()).toBe("ada");
    await signIn(page, "correct horse");
    await page.getByText("Buy tea").waitFor();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByText("You are signed out").waitFor();
  });

  it("seeds production once, only through its server, and shows it in the CLI", async (test) => {
    await startServer();
    const production = { OCTOPII_DIRECTORY: data };
    const npm = (...args: string[]) => runNpm(args, production);
    const [, password = ""] = /password (\S+)/.exec(await npm("run", "seed")) ?? [];
    expect(await npm("run", "seed")).toContain("Nothing was changed");
    const page = await openTab(await openProfile(test), "/");
    await signIn(page, password, "demo");
    await page.getByText("Open a second window").waitFor();
    expect(await page.getByRole("listitem").count()).toBe(3);

    expect(await npm("exec", "--no", "octopii", "data")).toMatch(/^notes +\d/m);
    await npm("run", "check:deploy");
    const args = ["run", "dashboard", "--", `--http=${dashboardPort}`];
    await stop(
      await start(`http://127.0.0.1:${dashboardPort}`, "npm", args, production),
      "SIGTERM",
    );

    await stop(server, "SIGTERM");
    await expect(npm("run", "seed")).rejects.toThrow("No server responds");
  });

  it("delivers values with their types, and renders a page for each request", async (test) => {
    await startServer();
    const page = await openTab(await openProfile(test), "/probe");
    const { count } = await increment(page);
    await page.waitForFunction("window.sample");
    expect(await page.textContent("time")).toBe("2001");
    // Playwright cannot return all of these types, so the page describes them.
    const describeValue = (source: string) =>
      page.evaluate<string>(`(function describe(value) {
        if (Object(value) !== value) return typeof value + " " + String(value);
        const parts = Symbol.iterator in value ? [...value] : Object.entries(value);
        return value.constructor.name + "(" + (value.toJSON?.() ?? parts.map(describe)) + ")";
      })(${source})`);
    expect(await describeValue("sample")).toBe(await describeValue(sampleSource));
    await page.reload();
    expect(await page.textContent("h2")).toBe(String(count));
  });

  it("writes with 50 live queries in each of 10 tabs, and stops with them open", async (test) => {
    await startServer();
    const profile = await openProfile(test);
    const tabs: Page[] = [];
    while (tabs.length < 10) tabs.push(await openTab(profile, "/probe"));
    for (const tab of tabs) await waitForCounters(tab, /^first/);
    const last = tabs[9] as Page;
    const protocol = "performance.getEntriesByType('navigation')[0].nextHopProtocol";
    expect(await last.evaluate(protocol)).toBe("http/1.1");
    const { count } = await increment(last);
    for (const tab of tabs) await waitForCounters(tab, `first ${count}`);
    // The streams would otherwise last for an hour.
    await stop(server, "SIGTERM");
  });

  it("recovers from a deploy, and shows no older result", async (test) => {
    await startServer();
    const page = await openTab(await openProfile(test), "/probe");
    const count = await stopDuringWrites(page, "SIGTERM");
    // The handler of Next.js would exit with 143, and leave the store open.
    expect(server?.exitCode).toBe(0);
    installRelease();
    await startServer();
    await expectRecovery(page, count);
  });

  // The other concurrent tests use the minute that this one waits.
  it.concurrent("recovers from a killed node and a minute of errors", async (test) => {
    await startServer();
    const page = await openTab(await openProfile(test), "/probe");
    const count = await stopDuringWrites(page, "SIGKILL");
    await delay(60_000);
    await page.waitForResponse((response) => response.status() === 502);
    await startServer();
    await expectRecovery(page, count);
  });

  it.concurrent("applies an edit under next dev, and keeps the data", async (test) => {
    const address = `http://127.0.0.1:${devPort}`;
    const args = ["run", "dev", "--", `--port=${devPort}`];
    expect(await runNpm(["run", "seed"])).toContain("Added 3 notes");
    const dev = await start(`${address}/probe`, "npm", args);
    test.onTestFinished(() => stop(dev, "SIGKILL"));
    // On Linux, a server that listens on all interfaces would answer at this address too.
    await expect(fetch(`http://127.0.0.2:${devPort}/probe`)).rejects.toThrow("fetch failed");
    const page = await openTab(await openProfile(test, address), "/probe");
    const write = async () => (await fetch(`${address}/api/increment`, { method: "POST" })).json();
    expect(await write()).toEqual({ count: 1, handlerEdition: "first", routeEdition: "first" });
    await waitForCounters(page, "first 1");

    editFile(join(project, "lib/probe.ts"), '"first"', '"second"');
    // The first request that Next.js serves with the new module must run the new handler.
    for (let count = 2; ; count++) {
      const reply = (await write()) as Awaited<ReturnType<typeof increment>>;
      if (reply.routeEdition === "first") continue;
      expect(reply).toEqual({ count, handlerEdition: "second", routeEdition: "second" });
      return waitForCounters(page, `second ${count}`);
    }
  });

  it.concurrent("passes its own unit tests", () =>
    runNpm(["test", "--", `--testTimeout=${timeout}`]));
});
