// Saves screenshots to `.cache/screenshots`. The README's picture is a copy of `demo.png`.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, request as sendRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { example, hash, startShop, waitLimit } from "./start-shop.js";

const cache = join(example, "../../.cache");
const executablePath = [...(process.env.PATH ?? "").split(delimiter), join(cache, "tools/bin")]
  .flatMap((folder) =>
    ["chromium", "chromium-browser", "google-chrome"].map((name) => join(folder, name)),
  )
  .find((path) => existsSync(path));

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

/** Returns the picture of a product as a PNG of some megabytes, with the grain of a photo. */
async function takePhoto(page: Page, product: string): Promise<Buffer> {
  const url = await page.evaluate<string>(`{
    const canvas = Object.assign(document.createElement("canvas"), { width: 2400, height: 975 });
    const context = canvas.getContext("2d");
    context.drawImage(document.querySelector("#product-${product} img"), 0, 0, 2400, 975);
    const image = context.getImageData(0, 0, 2400, 975);
    image.data.forEach((value, at) => (image.data[at] = value + 16 * Math.random()));
    context.putImageData(image, 0, 0);
    canvas.toDataURL();
  }`);
  return Buffer.from(url.slice(url.indexOf(",") + 1), "base64");
}

test("takes orders and photos in a browser, and only its own page stops and starts the nodes", {
  timeout: 600_000,
}, async ({ skip }) => {
  if (executablePath === undefined) {
    console.warn("Skipped the browser test of the shop: Chromium is not installed.");
    return skip("Chromium is not installed");
  }
  const shop = await startShop();
  onTestFinished(() => shop.close());
  const browser = await chromium.launch({ executablePath });
  onTestFinished(() => browser.close());
  const context = await browser.newContext({ viewport: { width: 960, height: 880 } });
  context.setDefaultTimeout(waitLimit.timeout);
  const page = await context.newPage();
  const pageErrors: Error[] = [];
  page.on("pageerror", (error) => pageErrors.push(error));
  const click = (name: string) => page.getByRole("button", { name }).click();
  const waitForText = (text: string) => page.getByText(text).first().waitFor();
  const waitForOrders = (count: number) =>
    expect.poll(() => page.locator("#orders tr").count(), waitLimit).toBe(count);
  const waitForPictures = () =>
    expect
      .poll(() => page.evaluate("[...document.images].every((one) => one.naturalWidth)"), waitLimit)
      .toBe(true);
  const readApplied = async (id: number) => Number(await page.textContent(`#node-${id} .applied`));
  const upload = (buffer: Buffer) =>
    page.setInputFiles("#product-tea input", { name: "a.png", mimeType: "image/png", buffer });

  await page.goto(shop.url);
  await waitForOrders(3);
  await waitForPictures();
  await page
    .locator(".links", { hasText: /Links: (QUIC|TCP)/ })
    .nth(2)
    .waitFor();
  await expectControlsToBeLocal(shop.url, await context.newPage());

  const opened = context.waitForEvent("page");
  await page.getByRole("link", { name: "Dashboard" }).click();
  const dashboard = await opened;
  await dashboard.getByText("follower").first().waitFor();
  await dashboard.close();

  // The second click of this double click follows the response to the first.
  await click("Place order");
  await waitForText("Order 4 is placed.");
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await waitForText("Order 4 arrived twice, and was placed once.");
  await page.locator("#orders tr:first-child", { hasText: "shipped by node" }).waitFor();

  await upload(Buffer.alloc(10_000_001));
  await waitForText("The file is too large.");
  await upload(Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>'));
  await waitForText("The file is not a PNG, JPEG or WebP image.");

  // On a busy machine, the leader can change before the click. No step below depends on that.
  const leaderName = await page.textContent("[data-role=leader] strong");
  const first = Number(leaderName?.replace("Node ", ""));
  const second = (first % 3) + 1;
  const third = (second % 3) + 1;
  await click(`Stop node ${first}`);
  await waitForText("2 of 3 nodes up, and node");
  const appliedAtStop = await readApplied(first);
  await click("Place order");
  await waitForOrders(5);
  await expect.poll(() => readApplied(second), waitLimit).toBeGreaterThan(appliedAtStop);

  const photo = await takePhoto(page, "tea");
  await upload(photo);
  await page.locator('progress[value^="0."]').first().waitFor();
  await page.screenshot({ path: join(cache, "screenshots/demo.png") });
  await waitForText("and on a second node.");
  await page.locator(`#product-tea img[src$="${hash(photo)}"]`).waitFor();
  await waitForPictures();

  // The response to this order is lost, so the page sends it again.
  await page.route(
    "**/api/orders",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
  const markup = "<img src=x onerror=alert(1)>";
  await page.fill("#order [name=customer]", markup);
  await click("Place order");
  await waitForText("Order 6 arrived twice, and was placed once.");
  await page.locator("#orders tr:first-child", { hasText: markup }).waitFor();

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
  await waitForOrders(6);
  await waitForPictures();
  await page.locator("#live", { hasText: "live" }).waitFor();
  await page.locator(`#node-${first} progress[value="1"]`).waitFor();
  await expect.poll(() => readApplied(first), waitLimit).toBeGreaterThan(appliedAtStop);

  await page.check("#keep-ordering");
  await waitForText("Order 8 is placed.");
  expect(pageErrors).toEqual([]);
});
