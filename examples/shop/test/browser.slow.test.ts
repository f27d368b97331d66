// Runs a copy of the shop on three nodes. Saves screenshots to `.cache/screenshots`.

import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { cache, cli, example, executablePath, startShop, waitLimit } from "./start-shop.js";

/** Opens a shop in the page. From then on, collects every request that fails. */
async function signUp(page: Page, url: string): Promise<string[]> {
  await page.goto(url);
  await page.fill("#sign-up [name=name]", "Tea & Sympathy");
  await page.fill("#sign-up [name=email]", "ada@example.com");
  await page.fill("#sign-up [name=password]", "correct horse");
  await page.click("#sign-up button");
  await page.locator("#live", { hasText: "live" }).waitFor();
  const failures: string[] = [];
  page.on("pageerror", (error) => failures.push(error.message));
  page.on("response", (reply) => reply.ok() || failures.push(`${reply.status()} ${reply.url()}`));
  page.on("requestfailed", (request) => {
    // The page itself closes its event stream when it shows other orders.
    const reason = request.failure()?.errorText;
    if (!request.url().endsWith("/api/live") || reason !== "net::ERR_ABORTED")
      failures.push(`${reason} ${request.url()}`);
  });
  return failures;
}

async function placeOrder(page: Page, customer: string): Promise<void> {
  await page.fill("#order [name=customer]", customer);
  await page.click("#order button");
  await page.locator("#orders tr:first-child", { hasText: customer }).waitFor();
  // The row can appear before the response, which a reload would then abort.
  await page.locator("#order button:enabled").waitFor();
}

/** Reads the customer of every order, oldest first, by paging through the table. */
async function listCustomers(page: Page): Promise<string[]> {
  const customers: string[] = [];
  for (;;) {
    const shown = await page.locator("#orders td:nth-child(2)").allTextContents();
    customers.push(...shown);
    if (await page.isDisabled("#older")) return customers.reverse();
    await page.click("#older");
    await page.getByText(shown[0] ?? "", { exact: true }).waitFor({ state: "detached" });
  }
}

test("loses no order and fails no request while the leader is killed and release 2 is deployed", {
  timeout: 600_000,
}, async ({ skip }) => {
  if (executablePath === undefined) {
    console.warn("Skipped the browser test of the shop: Chromium is not installed.");
    return skip("Chromium is not installed");
  }
  skip(spawnSync("git", ["--version"]).status !== 0, "git is not installed.");
  const { cwd, type } = startShop();
  const url = await type("help", /application is at (\S+).*show this help/s);
  const browser = await chromium.launch({ executablePath });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1000, height: 800 } });
  page.setDefaultTimeout(waitLimit.timeout);
  const failures = await signUp(page, url);

  const placed = ["<img src=x onerror=alert(1)>"];
  await placeOrder(page, placed[0] ?? "");
  /** Places orders until `event` has ended, and one more. */
  async function orderDuring(event: Promise<unknown>): Promise<void> {
    let hasEnded = false;
    const ended = event.finally(() => {
      hasEnded = true;
    });
    for (let isLast = false; !isLast; await page.waitForTimeout(200)) {
      isLast = hasEnded;
      placed.push(`Customer ${placed.length}`);
      await placeOrder(page, placed.at(-1) ?? "");
    }
    await ended;
  }

  // On a busy machine, another node can become the leader just before the kill.
  for (;;) {
    const leader = await type("status", /(\d) +leader/);
    const killed = page
      .waitForRequest("**/api/orders")
      .then(() => type(`kill ${leader}`, /(, the leader)?, pid \d+, was killed/));
    await orderDuring(killed);
    if (await killed) break;
    await type(`restart ${leader}`, /is up/);
  }

  // A release that cannot start takes down no other node.
  const server = join(cwd, "src/server.ts");
  const working = readFileSync(server);
  writeFileSync(server, 'throw new Error("A broken release");');
  await orderDuring(type("deploy", /failed to start: Error: A broken release.*has stopped/s));
  writeFileSync(server, working);

  execFileSync("git", ["apply", "-p3", join(example, "release-2.patch")], { cwd });
  await orderDuring(type("deploy", /deployed to all nodes/));

  await page.reload();
  await page.check("#order [name=express]");
  await placeOrder(page, "Grace Hopper");
  await page.getByText("Ship", { exact: true }).nth(1).click();
  await page.locator("#orders .shipped").waitFor();
  await page.screenshot({ path: join(cache, "screenshots/shop.png"), fullPage: true });
  expect(await listCustomers(page)).toEqual([...placed, "Grace Hopper"]);
  await page.selectOption("#filter", "Express");
  await expect
    .poll(() => page.locator("#orders td:nth-child(2)").allTextContents())
    .toEqual(["Grace Hopper"]);
  expect(failures).toEqual([]);
  const tables = execFileSync(process.execPath, [cli, "data"], { cwd, encoding: "utf8" });
  expect(tables).toMatch(new RegExp(`orders +express +${placed.length + 1} `));
});
