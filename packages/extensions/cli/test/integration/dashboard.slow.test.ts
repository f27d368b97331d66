// Saves a screenshot of each stage, in both themes, to `.cache/screenshots`.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { keyValueStore } from "@octopii/core";
import { createDashboardHandler, serveHttp } from "@octopii/http";
import { reservePort, reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { connectStore, readClientConfig } from "../../src/config/client-config.ts";
import { getLag } from "../../src/status/status-table.ts";
import { readVersion } from "../../src/version.ts";
import {
  closeBrowser,
  executablePath,
  open,
  saveScreenshots,
  waitFor,
} from "../support/browser.ts";
import { createDevDirectory, temporaryDirectory } from "../support/directories.ts";
import { checkBuild, start } from "../support/program.ts";
import { handWrittenCounter, Service, typedCounter } from "../support/service.ts";

vi.setConfig({ testTimeout: 180_000, hookTimeout: 60_000 });
const root = temporaryDirectory();

beforeAll(checkBuild);
afterAll(closeBrowser);

/** Writes continuously until the test ends. */
async function startWriting(directory: string): Promise<void> {
  const client = await connectStore(await readClientConfig(join(directory, "client.json")));
  const value = new TextEncoder().encode("hunter2");
  const put = () => void client.commands.kvPut({ key: "hunter2", value }).catch(() => undefined);
  const timer = setInterval(put, 25);
  onTestFinished(async () => {
    clearInterval(timer);
    await client.close();
  });
}

describe("the dashboard in Chromium", () => {
  it("follows octopii dev through the kill of its leader and then of all nodes", async ({
    skip,
  }) => {
    skip(executablePath === undefined, "chromium is not on PATH");
    const directory = createDevDirectory(join(root, "dev"));
    const [basePort] = await reservePorts(3);
    const run = start(["dev", "--directory", directory, `--base-port=${basePort}`]);
    onTestFinished(async () => {
      run.child.kill("SIGTERM");
      await run.ended;
    });
    await run.seen(/^ node +role .*\n(.*\n){3}/m);
    const rows = run.output.stdout.matchAll(/ (\d+) +(?:up|unresponsive)$/gm);
    const pids = [...rows].slice(0, 3).map(([, pid]) => Number(pid));
    const url = /dashboard is at (http:\S+)/.exec(run.output.stdout)?.[1] ?? "";
    await startWriting(directory);
    const page = await open(url);
    await waitFor(page, "#health", "Healthy");
    await waitFor(page, "#throughput .figure", /[1-9]/);
    await waitFor(page, "#latency .figure", /[1-9]/);
    await waitFor(page, "#members", /iB.* free/);
    await waitFor(page, "#versions", readVersion());

    const leader = Number((await page.locator("tr.leader td").first().textContent())?.at(-1));
    process.kill(pids.splice(leader - 1, 1)[0] as number, "SIGKILL");
    await waitFor(page, "tr.down", `Node ${leader}`);
    await waitFor(page, "#summary", new RegExp(`Node [^${leader}] is the leader.*2 of 3 up`));
    await waitFor(page, "#events", `Node ${leader} is not responding`);
    await waitFor(page, "#lag .figure", new RegExp(`\\d{3}node ${leader}|Knode ${leader}`));
    expect(await page.locator("#events .accent").count()).toBeGreaterThanOrEqual(2);
    expect(await page.content()).not.toContain("hunter2");
    await saveScreenshots(page, "leader-killed");
    const file = join(root, "large");
    writeFileSync(file, new Uint8Array(20 * 2 ** 20));
    const config = ["--config", join(directory, "client.json")];
    expect(await start(["files", "put", "large", file, ...config]).ended).toMatchObject({
      code: 0,
    });
    await waitFor(page, "tr.leader td[data-label=Size]", /^[2-9]\d[.\d]* MiB/);
    await page.getByRole("link", { name: "Tables" }).click();
    await waitFor(page, "#rows", "hunter2");
    await page.getByRole("link", { name: "Cluster" }).click();

    for (const pid of pids) process.kill(pid, "SIGKILL");
    await page.reload();
    await waitFor(page, "#summary", "0 of 3 up");
    await waitFor(page, "#health", "No leader");
  });

  it("escapes all text, works below a prefix, and outlives its server", async ({ skip }) => {
    skip(executablePath === undefined, "chromium is not on PATH");
    const markup = "<img src=x onerror=alert(1)>";
    const status = {
      ...{ id: 1, cluster: markup, role: "leader", term: 3, leaderId: 1 },
      ...{ commitIndex: 9, appliedIndex: 9, halted: null, waitingFor: [] },
      commitLatency: { count: 0, totalMs: 0 },
      disk: {
        directoryBytes: 3e9,
        freeBytes: 1e8,
        totalBytes: 4e9,
        freeInodes: null,
        dataBytes: 1e9,
        maxDataBytes: 2e9,
      },
      alarms: [{ type: "logDiverged", message: markup }],
      members: [{ id: 1 }, { id: 2, connectionError: markup }],
    };
    const handler = createDashboardHandler(() => [
      { id: 1, address: markup, status: status as never },
      { id: 2, address: "db-2.example:7001", status: null },
    ]);
    const listen = (port: number | string) =>
      serveHttp((request, response) => {
        request.url = request.url?.replace(/^\/ops/, "") ?? "";
        handler(request, response);
      }, port);
    let server = await listen(await reservePort());
    onTestFinished(() => server.close());
    const { port } = new URL(server.url);
    const page = await open(`${server.url}/ops`);
    for (const selector of ["#cluster", "#alarms", "tr.leader", "tr.down", "#events"])
      await waitFor(page, selector, markup);
    expect(await page.locator("img").count()).toBe(0);
    await waitFor(page, "#events", "Time unknown");
    await saveScreenshots(page, "alarm");

    await server.close();
    await waitFor(page, "#offline", "Showing the state at");
    expect(await page.locator("#members tr").count()).toBe(2);
    const link = page.getByRole("link", { name: "Try node 2" });
    expect(await link.getAttribute("href")).toBe(`http://db-2.example:${port}/ops`);
    await saveScreenshots(page, "disconnected");
    server = await listen(port);
    await waitFor(page, "#health", "Degraded");
  });

  it("shows the entries that a member has received but not applied as its lag", async ({
    skip,
  }) => {
    skip(executablePath === undefined, "chromium is not on PATH");
    const rows = [1_544, 511].map((appliedIndex, index) => {
      const id = index + 1;
      const status = {
        ...{ id, cluster: "lag", role: id === 1 ? "leader" : "follower", term: 1, leaderId: 1 },
        ...{ commitIndex: 1_544, appliedIndex, halted: null, waitingFor: [], alarms: [] },
        commitLatency: { count: 0, totalMs: 0 },
        members: [1, 2].map((id) => ({ id, matchIndex: 1_544 })),
        files: { missingCount: 0, lostCount: 0, isComplete: id === 1 },
      };
      return { id, address: `db-${id}.example:7001`, status: status as never };
    });
    const server = await serveHttp(
      createDashboardHandler(() => rows),
      await reservePort(),
    );
    onTestFinished(() => server.close());
    const page = await open(server.url);
    await waitFor(page, "#members", "Checking files");
    expect(await page.locator("td[data-label=Lag]").allTextContents()).toEqual(["0", "1,033"]);
    expect(rows.map((row) => getLag(row as never, rows as never))).toEqual([0, 1_033]);
    await waitFor(page, "#lag .figure", "node 2");
    await waitFor(page, "#health", "Healthy");
  });

  it("labels the bar of each member with the share that it shows", async ({ skip }) => {
    skip(executablePath === undefined, "chromium is not on PATH");
    const disks = [
      { freeBytes: 300, totalBytes: 1_000, dataBytes: 10, maxDataBytes: 100 },
      { freeBytes: 300, totalBytes: 1_000, dataBytes: 90, maxDataBytes: 100 },
      { freeBytes: null, totalBytes: null, dataBytes: 120, maxDataBytes: 100 },
      { freeBytes: null, totalBytes: null, dataBytes: null, maxDataBytes: null },
    ];
    const members = disks.map((disk, index) => {
      const id = index + 1;
      const status = {
        ...{ id, cluster: "bars", role: id === 1 ? "leader" : "follower", term: 1, leaderId: 1 },
        ...{ commitIndex: 9, appliedIndex: 9, halted: null, waitingFor: [], alarms: [] },
        commitLatency: { count: 0, totalMs: 0 },
        disk: { ...disk, directoryBytes: 200, freeInodes: null },
        members: [1, 2, 3, 4].map((id) => ({ id })),
        ...{ isBackupPerNode: true, lastBackupAt: id === 2 ? Date.UTC(2030, 5, 15) : null },
      };
      return { id, address: `db-${id}.example:7001`, status: status as never };
    });
    const server = await serveHttp(
      createDashboardHandler(() => members),
      await reservePort(),
    );
    onTestFinished(() => server.close());
    const page = await open(server.url);
    await waitFor(page, "#members", "200 B");
    expect(await page.locator("td:has(.bar)").allTextContents()).toEqual([
      "70% of disk · 300 B free",
      "90% of quota · 10 B free",
      "100% of quota · 0 B free",
    ]);
    expect(await page.locator("td:has(.bar)").first().getAttribute("data-label")).toBe(
      "Space used",
    );
    const widths = "[...document.querySelectorAll('.bar div')].map((bar) => bar.style.width)";
    expect(await page.evaluate(widths)).toEqual(["70%", "90%", "100%"]);
    await waitFor(page, "#backups", /Node 1\s*–\s*Node 2\s*2030-06-1/);
  });
});

it.for([
  ["typed", typedCounter.create, ["1", "0", "1"]],
  ["hand-written", handWrittenCounter.create, ["–", "–", "–"]],
  ["key-value", keyValueStore, ["–", "–", "–"]],
] as const)("octopii dashboard shows a %s machine", async ([kind, create, versions], { skip }) => {
  skip(executablePath === undefined, "chromium is not on PATH");
  const ids = [1, 2, 3];
  const service = await Service.create({ ...typedCounter, create }, ids);
  await Promise.all(ids.map((id) => service.launch(id, {})));
  const run = start(["dashboard", "--http", "0"]);
  onTestFinished(() => void run.child.kill("SIGKILL"));
  await run.seen(/shows only the cluster/);
  await run.seen(/dashboard is at/);
  const page = await open(/http:\S+/.exec(run.output.stdout)?.[0] ?? "");
  await waitFor(page, "#summary", /is the leader.*3 of 3 up/);
  // A new cluster has a leader a moment before it has logged its initial state.
  const readCells = () => page.locator("#versions tr:first-child td").allTextContents();
  await expect.poll(readCells, { timeout: 30_000 }).toEqual(["Node 1", ...versions, "unbuilt"]);
  expect(await page.locator("#pages").count()).toBe(0);
  if (kind === "typed") await saveScreenshots(page, kind);
  run.child.kill("SIGTERM");
  expect((await run.ended).code).toBe(0);
});
