// Saves screenshots to `.cache/screenshots`.

import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { createCoordinator } from "@octopii/coordination";
import { createHttpHandler, serveHttp } from "@octopii/http";
import { type JobTypeStatus, startNode } from "@octopii/store";
import type { AdminClient } from "@octopii/store/admin";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { connectAdminClient, readClientConfig } from "../../src/config/client-config.ts";
import { serveDashboard } from "../../src/dev/dashboard.ts";
import {
  borrowPage,
  closeBrowser,
  executablePath,
  expectFit,
  open,
  saveScreenshots,
  waitFor,
} from "../support/browser.ts";
import { markup, shop } from "../support/dashboard-store.ts";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, type Run, start } from "../support/program.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
const runs: Run[] = [];
let node: Awaited<ReturnType<typeof startNode<typeof shop>>>;
let admin: AdminClient;
let url: string;
/** The dashboard of a certificate with the role read-write. */
let readerUrl: string;

beforeAll(async () => {
  checkBuild();
  const cluster = "shop";
  const address = `127.0.0.1:${await reservePort()}`;
  const authority = await createAuthority({ cluster });
  const save = (name: string, pair: { certificate: string; privateKey: string }) => {
    const write = (suffix: string, content: string) => {
      writeFileSync(join(root, name + suffix), content, { mode: 0o600 });
      return join(root, name + suffix);
    };
    return {
      certificate: write(".pem", pair.certificate),
      privateKey: write(".key", pair.privateKey),
      authorities: write(".ca", authority.certificate),
    };
  };
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const options = { cluster, id: 1, members: [{ id: 1, address }], directory: join(root, "data") };
  node = await startNode(shop, {
    ...options,
    tuning: { reconnectMaxMs: 10 },
    certificates: save("node", own),
  });
  const serve = async (role: "admin" | "read-write") => {
    const files = save(
      role,
      await issueClientCertificate(authority, { cluster, name: role, role }),
    );
    const config = join(root, `${role}.json`);
    writeFileSync(config, JSON.stringify({ cluster, addresses: [address], ...files }));
    const run = start(["dashboard", "--config", config, "--http", "0"]);
    runs.push(run);
    await run.seen(role === "admin" ? /can change data/ : /are read-only/);
    await run.seen(/dashboard is at/);
    return /http:\S+/.exec(run.output.stdout)?.[0] ?? "";
  };
  [url, readerUrl] = await Promise.all([serve("admin"), serve("read-write")]);
  admin = await connectAdminClient(await readClientConfig(join(root, "admin.json")));
  await admin.command("seed", undefined);
});

afterAll(async () => {
  await closeBrowser();
  for (const run of runs) run.child.kill("SIGTERM");
  const ended = await Promise.all(runs.map((run) => run.ended));
  await admin?.close();
  await node?.close();
  expect(ended.map(({ code }) => code)).toEqual([0, 0]);
});

/** Posts as the page does. `fetch` cannot set the `Host` header. */
async function post(base: string, name: string, input: unknown, headers = {}) {
  const all = Object.entries({ origin: new URL(base).origin, ...headers });
  const given = Object.fromEntries(all.filter(([, value]) => value !== undefined));
  const sent = request(`${base}api/${name}`, { method: "POST", headers: given, agent: false });
  onTestFinished(() => void sent.destroy());
  const [response] = await once(sent.end(JSON.stringify(input)), "response");
  return response as IncomingMessage;
}

const joined = "❤\ufe0f 👩🏽\u200d💻 🏳\ufe0f\u200d🌈 1\ufe0f\u20e3 ⭐\ufe0f";
const emoji = `${joined} a\u200db\ufe0f 😀\u202e\u{e0061}`;
const shownEmoji = `${joined} a\\u200db\\ufe0f 😀\\u202e\\udb40\\udc61`;
const forged = { table: "notes", key: '["forged",1]', text: "1" };
const getForged = () => admin.get("notes", ["forged", 1]);
const click = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).last().click();
const goTo = (page: Page, name: string | RegExp) =>
  page.getByRole("link", { name, exact: true }).click();
const expectKeys = (page: Page, keys: readonly string[]) =>
  expect.poll(() => page.locator("#rows td:first-child").allTextContents()).toEqual(keys);

/** Waits until the markup is shown as text, and checks that it created no element. */
async function expectEscaped(page: Page, selector: string): Promise<void> {
  await waitFor(page, selector, "<img src=x onerror=alert(1)>");
  expect(await page.locator("img").count()).toBe(0);
}

describe("the server of octopii dashboard", () => {
  it("listens only on loopback", async () => {
    const config = join(root, "admin.json");
    const result = await start(["dashboard", "--config", config, "--http", "0.0.0.0:0"]).ended;
    expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining("Use a loopback") });
  });

  it("serves only the cluster page if octopii dev listens on another address", async () => {
    copyFileSync(join(root, "admin.json"), join(root, "client.json"));
    const cluster = { directory: root, refresh: async () => undefined, report: () => [] };
    const server = await serveDashboard(cluster as never, "0.0.0.0:0");
    onTestFinished(() => server.close());
    const { port, pathname } = new URL(server.url);
    const base = `http://127.0.0.1:${port}${pathname}`;
    expect((await fetch(`${base}dashboard.json`)).status).toBe(200);
    expect((await post(base, "describe", null)).statusCode).toBe(404);
  });

  it("rejects a request without the token, or with another Host or Origin", async () => {
    const { origin, port, pathname } = new URL(url);
    for (const path of ["/", "/dashboard.json", new URL(readerUrl).pathname])
      expect((await fetch(origin + path)).status).toBe(403);
    expect((await post(`${origin}${pathname.slice(0, -2)}/`, "edit", forged)).statusCode).toBe(403);
    for (const headers of [
      { host: `evil.example:${port}`, origin: `http://evil.example:${port}` },
      { host: `192.0.2.1:${port}`, origin: `http://192.0.2.1:${port}` },
      { origin: new URL(readerUrl).origin },
      { origin: "null" },
      { origin: undefined },
      { "sec-fetch-site": "same-site" },
    ])
      expect((await post(url, "edit", forged, headers)).statusCode).toBe(403);
    expect(await getForged()).toBeUndefined();
    const page = await fetch(url);
    expect(page.headers.has("set-cookie")).toBe(false);
    expect((await page.text()).match(/Permission is hereby granted/g)).toHaveLength(2);
  });

  it("changes nothing without the admin role", async () => {
    const writes = {
      edit: forged,
      retryJobs: { name: "webhook" },
      controlJob: { action: "pause", target: "webhook" },
      controlTimer: { action: "cancel", target: markup },
    };
    for (const [name, input] of Object.entries(writes))
      expect(await text(await post(readerUrl, name, input))).toContain("admin role");
    expect(await admin.jobs.status()).toMatchObject([{ isPaused: false }]);
    const other = await post(url, "controlJob", { action: "enqueue", target: "webhook" });
    expect(other.statusCode).toBe(400);
  });

  it("ends its response with the rows, so that six windows do not block a browser", async () => {
    const response = await post(readerUrl, "rows", { table: "users", terms: [] });
    expect(JSON.parse(await text(response)).rows).toHaveLength(50);
  });

  it("keeps a row's expiry, and rejects a new key of another type", async () => {
    const table = "sessions";
    for (const expiresAt of [Date.now() + 3_600_000, Infinity]) {
      await admin.edit([{ table, key: "7", value: 1, expiresAt }]);
      const before = await admin.get(table, "7");
      await post(url, "edit", { table, key: '"7"', text: "2", previous: { value: 1 } });
      expect(await admin.get(table, "7")).toEqual({ ...before, value: 2 });
    }
    const add = async (key: string) => text(await post(url, "edit", { table, key, text: "3" }));
    expect(await add("8")).toContain('The key 8 has another type than "7"');
    await add('"8"');
    expect(await admin.get(table, "8")).toMatchObject({ value: 3, expiresAt: expect.any(Number) });
  });

  it("refuses a blank key, and gives no advice about a shell", async () => {
    const add = async (key: string, json: string) =>
      text(await post(url, "edit", { table: "drafts", key, text: json }));
    expect(await add(" ", "1")).toContain("Enter a key");
    expect(await add("a", "{a}")).toMatch(/in double quotes\.$/);
  });

  it("has no counterpart on the monitoring port", async () => {
    const handler = createHttpHandler(node);
    onTestFinished(() => handler.close());
    const get = (path: string, method = "GET") =>
      handler.fetch(new Request(`http://localhost${path}`, { method }));
    expect((await get("/api/describe", "POST")).status).toBe(404);
    for (const path of ["/", "/dashboard.json", "/metrics"])
      expect(await (await get(path)).text()).not.toMatch(/@example\.com|controlJob/);
  });
});

describe("the data pages in Chromium", () => {
  beforeEach(({ skip }) => skip(executablePath === undefined, "Chromium is not installed."));

  it("pages through a table, looks up keys and indexes, and follows changes", async () => {
    const page = await open(url);
    await goTo(page, "Tables");
    await goTo(page, /^users/);
    await waitFor(page, "#size", "60 rows");
    await waitFor(page, "#rows", "user149@");
    await click(page, "Next");
    await waitFor(page, "#rows", "user150@");
    expect(await page.locator("#rows tr").count()).toBe(10);
    await saveScreenshots(page, "tables");
    await page.getByLabel("Key").fill("107");
    await click(page, "Find");
    await expectKeys(page, ['"107"']);
    await page.getByLabel("Index").selectOption("By plan");
    await page.getByLabel("plan").fill("team");
    await page.getByLabel("joined").fill("2030-01-10");
    await page.getByLabel("Comparison").selectOption("at least");
    await expectKeys(page, ['"120"', '"140"']);
    await admin.edit([{ table: "users", key: "120" }]);
    await expectKeys(page, ['"140"']);
    await waitFor(page, "#rows", /"team".*0n/);
    await waitFor(page, "#note", "whole day in UTC");
  });

  it("finds rows whatever the last row holds, and keeps the search and the page", async () => {
    const paidAt = new Date("2030-01-10T12:00:00Z");
    const rows = Array.from({ length: 60 }, (_, at) => ({ status: "paid", paidAt, at }));
    const edits = [...rows, { status: "2030" }, { status: "pending", note: emoji }];
    await admin.edit(
      edits.map((value, at) => ({ table: "orders", key: ["acme", `order-${100 + at}`], value })),
    );
    const page = await open(url);
    await page.goto(`${url}#page=tables&table=orders`);
    await page.getByLabel("Key").fill('["acme","order-16');
    await click(page, "Find");
    await expectKeys(page, ['["acme","order-160"]', '["acme","order-161"]']);
    expect(await page.locator("#rows code").last().textContent()).toBe(`"${shownEmoji}"`);
    await page.getByLabel("Index").selectOption("By status");
    await page.getByLabel("status").fill("2030");
    await click(page, "Find");
    await expectKeys(page, ['["acme","order-160"]']);
    await page.getByLabel("status").fill("paid");
    await page.getByLabel("paidAt").fill("2030-01-10");
    await click(page, "Find");
    await click(page, "Next");
    await waitFor(page, "#rows", "order-159");
    await page.reload();
    await waitFor(page, "#rows tr:first-child", "order-150");
    expect(await page.getByLabel("paidAt").inputValue()).toBe("2030-01-10");
    expect(await page.getByLabel("Index").inputValue()).toBe("status");
    await page.setViewportSize({ width: 730, height: 720 });
    await page.getByText("System tables").click();
    const list = await page.locator(".list").boundingBox();
    const link = await page.getByRole("link", { name: /^orders/ }).boundingBox();
    expect(Number(link?.y) + Number(link?.height) - Number(list?.y)).toBeLessThan(170);
    await expectFit(page, "search");
    await page.evaluate("history.go(-2)");
    await expectKeys(page, ['["acme","order-160"]']);
    expect(await page.getByLabel("status").inputValue()).toBe("2030");
  });

  it("edits and deletes a row only if it has not changed", async () => {
    const page = await open(url);
    await page.goto(`${url}#page=tables&table=users`);
    const read = async () => (await admin.get("users", "101"))?.value as object;
    const edit = async (from: string, to: string) => {
      const editor = page.getByLabel("Value");
      await editor.fill((await editor.inputValue()).replace(from, to));
      await click(page, "Save");
    };
    await click(page, '"101"');
    await edit("user101", "user102");
    await waitFor(page, "dialog", "in the unique index email");
    const changed = { ...(await read()), plan: "changed" };
    await admin.edit([{ table: "users", key: "101", value: changed }]);
    await edit("user102", "ada");
    await waitFor(page, "dialog", "the row has changed");
    await click(page, "Close");
    await waitFor(page, "#rows", "changed");
    await click(page, '"101"');
    await edit("user101", "ada");
    await waitFor(page, "#rows", "ada@");
    expect(await read()).toEqual({ ...changed, email: "ada@example.com" });
    await click(page, '"101"');
    await click(page, "Delete");
    await click(page, "Confirm: delete");
    await expect.poll(read).toBeUndefined();
  });

  it("shows hostile keys, values, errors and names as text", async () => {
    const leadership = await createCoordinator(node).campaign(markup, markup);
    onTestFinished(() => leadership.resign());
    await admin.command("chargeCard", undefined).catch(() => undefined);
    const page = await open(readerUrl);
    await page.goto(`${readerUrl}#page=tables&table=notes`);
    for (const selector of ["th", "#rows button", "#rows code"])
      await expectEscaped(page, selector);
    await waitFor(page, "#rows", "a\\u202eb");
    await page.locator("#rows button").first().click();
    expect(JSON.parse(await page.getByLabel("Value").inputValue())[markup]).toBe(markup);
    expect(await page.getByRole("button", { name: /Save|Delete|Add row/ }).count()).toBe(0);
    const nested = `${"[".repeat(200)}${Array(2_000).fill(0)}${"]".repeat(200)}`;
    await admin.edit([{ table: "sessions", key: "nested", value: JSON.parse(nested) }]);
    await page.goto(`${readerUrl}#page=tables&table=sessions`);
    await click(page, "nested");
    expect((await page.getByLabel("Value").inputValue()).length).toBe(nested.length);
    await page.goto(`${readerUrl}#page=jobs&state=failed`);
    await expectEscaped(page, "#jobs .bad");
    await goTo(page, "Timers");
    await goTo(page, /^remind/);
    await expectEscaped(page, "#timers");
    await goTo(page, "Cron");
    await waitFor(page, "#cron", "reportcommand0 3 * * *Europe/Paris");
    await expectFit(page, "cron");
    await goTo(page, "Locks");
    await expectEscaped(page, "#locks code");
    await waitFor(page, "#locks", /electionholding\d/);
    await expectFit(page, "locks");
    await goTo(page, "Handlers");
    await waitFor(page, "#handlers tr:has(.bad)", "chargeCard");
    const timer = setInterval(() => void node.queries.countUsers(), 20);
    onTestFinished(() => clearInterval(timer));
    await waitFor(page, "#handlers", /countUsersquery[1-9]/);
    await saveScreenshots(page, "handlers");
  });

  it("shows a dead letter's stack, and controls jobs and timers", async () => {
    const page = await open(url);
    await page.goto(`${url}#page=jobs&state=failed`);
    const getStatus = async () => (await admin.jobs.status())[0];
    await click(page, "Pause");
    await waitFor(page, "#types", "paused");
    await saveScreenshots(page, "jobs");
    await page.locator("#jobs .link").click();
    await waitFor(page, "dialog pre", "deliverWebhook");
    await expectEscaped(page, "dialog pre.bad");
    await saveScreenshots(page, "job");
    await click(page, "Retry");
    await expect.poll(getStatus).toMatchObject({ counts: { failed: 0, waiting: 1 } });
    await page.goto(`${url}#page=jobs&state=delayed`);
    await waitFor(page, "#jobs", "example.com/hook");
    await click(page, "Cancel");
    await click(page, "Confirm: cancel");
    await goTo(page, /^Cancelled/);
    await click(page, "Delete");
    await click(page, "Confirm: delete");
    await expect.poll(getStatus).toMatchObject({ counts: { delayed: 0, cancelled: 0 } });
    await page.goto(`${url}#page=timers&command=remind`);
    await waitFor(page, "#timers", "Run now");
    await expectFit(page, "timers");
    await page.locator("#timers .link").click();
    await expectEscaped(page, "dialog pre");
    await click(page, "Close");
    await click(page, "Run now");
    await expect.poll(() => admin.get("notes", ["reminder", 1])).toMatchObject({ value: markup });
  });

  it("finds a job by its id, and retries each dead letter of a type once", async () => {
    const getStatus = async () => (await admin.jobs.status())[0];
    const enqueue = () => node.jobs.enqueue("webhook", { url: "dead" });
    await admin.jobs.resume("webhook");
    const [id] = await Promise.all(Array.from({ length: 60 }, enqueue));
    const isIdle = { counts: { waiting: 0, active: 0 } };
    await expect.poll(getStatus, { timeout: 60_000 }).toMatchObject(isIdle);
    const { counts, attempts } = (await getStatus()) as JobTypeStatus;
    const page = await open(url);
    await goTo(page, "Jobs");
    await page.getByLabel("Job id").fill(String(id));
    await page.keyboard.press("Enter");
    await waitFor(page, "dialog pre", "Cannot reach dead");
    await click(page, "Close");
    await click(page, "Retry all failed");
    await click(page, "Confirm: retry all failed");
    await page.locator("button:enabled", { hasText: /^Retry all failed/ }).waitFor();
    const retried = { counts, attempts: { failed: attempts.failed + counts.failed } };
    await expect.poll(getStatus, { timeout: 60_000 }).toMatchObject(retried);
  });

  it("retries only the job that was clicked, and leaves a page that has become empty", async () => {
    const countFailed = async () => (await admin.jobs.status())[0]?.counts.failed ?? 0;
    const enqueue = () => node.jobs.enqueue("webhook", { url: "dead" });
    await admin.jobs.resume("webhook");
    const wanted = Math.max(53, await countFailed());
    await Promise.all(Array.from({ length: wanted - (await countFailed()) }, enqueue));
    await expect.poll(countFailed, { timeout: 60_000 }).toBe(wanted);
    await admin.jobs.pause("webhook");
    const page = await open(url);
    await page.goto(`${url}#page=jobs&state=failed`);
    const id = String(await page.locator("#jobs .link").first().textContent());
    expect(await admin.jobs.get(id)).toMatchObject({ state: "failed" });
    // Click the button that replaces the first one, in the frame in which it has moved.
    await page.evaluate(`new MutationObserver((_, observer) => {
      if (document.querySelector("#jobs .link").textContent === "${id}") return;
      observer.disconnect();
      requestAnimationFrame(() => document.querySelector("#jobs .actions button").click());
    }).observe(document.querySelector("#jobs"), { childList: true })`);
    const retry = page.locator("#jobs .actions button").first();
    await retry.click();
    await page.getByText(id).waitFor({ state: "detached" });
    await retry.click({ trial: true });
    await retry.dispatchEvent("click", { detail: 2 });
    const refusal = { status: 400, body: "The job is gone." };
    await page.route("**/api/controlJob", (route) => route.fulfill(refusal), { times: 1 });
    await click(page, "Retry");
    const alert = await page.getByText("Retry: The job is gone.").boundingBox();
    expect(await page.evaluate("scrollY")).toBeGreaterThan(720);
    expect(alert?.y).toSatisfy((top: number) => top > 0 && top < 700);
    await click(page, "Delete");
    await expectFit(page, "failed-retry");
    await click(page, "Dismiss");
    await click(page, "Next");
    await expect.poll(() => page.locator("#jobs tr").count()).toBe(wanted - 51);
    expect(await countFailed()).toBe(wanted - 1);
    for (const last of await page.locator("#jobs .link").allTextContents())
      await admin.jobs.retry(last);
    await expect.poll(() => page.locator("#jobs tr").count()).toBe(50);
  });

  it("shows keys that differ only in spaces, accents or their ends differently", async () => {
    const long = [1, 2, "3".repeat(200)].map((end) => `customer:acme-corporation:order ${end}`);
    const keys = ["a b", "a  b", "a\u00a0b", "a b ", "\u00e9", "e\u0301", ...long];
    await admin.edit(keys.map((key) => ({ table: "labels", key, value: 1 })));
    const page = await open(url);
    await page.goto(`${url}#page=tables&table=labels`);
    await waitFor(page, "#rows .key", "order 2");
    await expectFit(page, "keys");
    await click(page, '"a \\u0020b"');
    expect(await page.locator("dialog h2").textContent()).toBe('labels · "a \\u0020b"');
    const shown = await page.locator("#rows button").allInnerTexts();
    expect(new Set(shown.map((one) => one.normalize("NFKC"))).size).toBe(keys.length);
    await page.route("**/api/edit", (route) => route.fetch().then(() => route.abort()), {
      times: 1,
    });
    await page.getByLabel("Value").fill("2");
    await click(page, "Save");
    await waitFor(page, "dialog", "may have been applied");
    await click(page, "Save");
    await page.locator("dialog").waitFor({ state: "detached" });
    expect(await admin.get("labels", "a  b")).toMatchObject({ value: 2 });
  });

  it("gives nothing to a page on another port, even if it has the token", async () => {
    const attacker = await serveHttp((_, response) => response.end("<!doctype html>"), 0);
    onTestFinished(() => attacker.close());
    const page = await borrowPage();
    await page.goto(attacker.url);
    const results = await page.evaluate(`(async () => {
      const [url, body] = ${JSON.stringify([url, JSON.stringify(forged)])};
      await fetch(url + "api/edit", { method: "POST", mode: "no-cors", body }).catch(() => {});
      const frame = Object.assign(document.createElement("iframe"), { src: url });
      await new Promise((resolve) => document.body.append(Object.assign(frame, { onload: resolve })));
      const reads = [fetch(url + "dashboard.json"), fetch(url + "api/describe", { method: "POST" })];
      return (await Promise.allSettled(reads)).map(({ status }) => status);
    })()`);
    expect(results).toEqual(["rejected", "rejected"]);
    expect(page.frames()[1]?.url()).toMatch(/^chrome-error:/);
    expect(await getForged()).toBeUndefined();
  });
});
