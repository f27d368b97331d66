// Saves screenshots to `.cache/screenshots`. The README's picture is a copy of `demo.png`.

import { once } from "node:events";
import { createServer, request as sendRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { cache, executablePath, startShop, waitLimit } from "./start-shop.js";

/** Uses `node:http`, because `fetch` cannot set `Host`. */
async function readStatus(method: string, url: string, headers: Record<string, string>) {
  const request = sendRequest(url, { method, headers, agent: false }).end();
  const [response] = await once(request, "response");
  response.resume();
  return response.statusCode;
}

async function expectControlsToBeLocal(url: string, attacker: Page): Promise<void> {
  const stop = `${url}/demo/nodes/1/stop`;
  expect(await readStatus("POST", stop, {})).toBe(403);
  for (const origin of ["http://evil.example", "http://127.0.0.1:1", "null"])
    expect(await readStatus("POST", stop, { origin })).toBe(403);
  expect(await readStatus("GET", stop, { origin: url })).toBe(404);
  expect(await readStatus("POST", `${url}/demo/nodes/4/stop`, { origin: url })).toBe(404);

  // After DNS rebinding, the origin matches the host. These requests reach a node, so they also
  // show that the shop itself has no controls.
  const host = `localhost.evil.example:${new URL(url).port}`;
  expect(await readStatus("POST", stop, { host, origin: `http://${host}` })).toBe(404);
  expect(await readStatus("GET", `${url}/demo/nodes`, { host })).toBe(404);

  const site = createServer((_, response) => {
    response.setHeader("Content-Type", "text/html");
    response.end(`<iframe src="${url}"></iframe>`);
  });
  onTestFinished(() => void site.close());
  await once(site.listen(0, "127.0.0.1"), "listening");
  const { port } = site.address() as AddressInfo;
  const refusal = attacker.waitForEvent("requestfailed", (request) => request.url() === `${url}/`);
  await attacker.goto(`http://127.0.0.1:${port}`);
  expect((await refusal).failure()?.errorText).toBe("net::ERR_BLOCKED_BY_RESPONSE");
  await attacker.close();
}

test("the demonstration opens a stocked shop, and only its page stops and starts the nodes", {
  timeout: 600_000,
}, async ({ skip }) => {
  if (executablePath === undefined) {
    console.warn("Skipped the browser test of the demonstration: Chromium is not installed.");
    return skip("Chromium is not installed");
  }
  const { type } = startShop("--intercept=demo/intercept.ts");
  const url = await type("help", /application is at (\S+).*show this help/s);
  const browser = await chromium.launch({ executablePath });
  onTestFinished(() => browser.close());
  const context = await browser.newContext({ viewport: { width: 960, height: 760 } });
  context.setDefaultTimeout(waitLimit.timeout);
  const page = await context.newPage();
  const click = (name: string) => page.getByRole("button", { name }).click();
  const waitForText = (text: string) => page.getByText(text).waitFor();
  const waitForOrders = (count: number) =>
    expect.poll(() => page.locator("#orders tr").count(), waitLimit).toBe(count);
  const readApplied = async (id: number) => Number(await page.textContent(`#node-${id} .applied`));

  await page.goto(url);
  await waitForOrders(3);
  await click("Place order");
  await waitForOrders(4);
  await expectControlsToBeLocal(url, await context.newPage());

  // On a busy machine, the leader can change before the click. No step below depends on that.
  const leaderName = await page.textContent("[data-role=leader] strong");
  const first = Number(leaderName?.replace("Node ", ""));
  const second = (first % 3) + 1;
  const third = (second % 3) + 1;
  await click(`Stop node ${first}`);
  await waitForText("2 of 3 nodes up, and node");
  await click("Place order");
  await waitForOrders(5);
  const appliedAtStop = await readApplied(first);
  await expect.poll(() => readApplied(second), waitLimit).toBeGreaterThan(appliedAtStop);
  await page.locator("#order button:enabled").waitFor();
  await page.screenshot({ path: join(cache, "screenshots/demo.png") });

  await page.setViewportSize({ width: 360, height: 740 });
  await click(`Stop node ${second}`);
  await page.locator("#outage", { hasText: "no quorum" }).waitFor();
  expect(await page.isVisible("#live")).toBe(false);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(360);
  await page.screenshot({ path: join(cache, "screenshots/demo-phone.png"), fullPage: true });

  // The page loads without any node, and the orders return with the quorum.
  await click(`Stop node ${third}`);
  await waitForText("No quorum: 0 of 3");
  await page.reload();
  await click(`Start node ${first}`);
  await click(`Start node ${second}`);
  await waitForOrders(5);
  await page.locator("#live", { hasText: "live" }).waitFor();
  await expect.poll(() => readApplied(first), waitLimit).toBeGreaterThan(appliedAtStop);

  await click("Log out");
  await page.locator("#sign-up").waitFor();
});
