// Saves screenshots to `.cache/screenshots`. The README's picture is a copy of `demo.png`.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, request as sendRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { chromium, type Page, type Route } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import {
  example,
  hash,
  hashPhoto,
  nodeIds,
  postOrder,
  readPage,
  startShop,
  waitLimit,
} from "./start-shop.ts";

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

/** Expects all of each element to be on the screen, and the page to need no sideways scrolling. */
async function expectOnScreen(page: Page, ...selectors: string[]): Promise<void> {
  const { width = 0, height = 0 } = page.viewportSize() ?? {};
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(width);
  for (const selector of selectors) {
    // Each update replaces the rows of orders, so one script must both find and measure a row.
    const boxes = await page.evaluate<Record<"x" | "y" | "width" | "height", number>[]>(
      `[...document.querySelectorAll(${JSON.stringify(selector)})]
        .map((element) => element.getBoundingClientRect().toJSON())`,
    );
    expect(boxes, selector).toHaveLength(1);
    const [box] = boxes;
    if (!box?.width || !box.height) expect.fail(`${selector} is hidden.`);
    expect(Math.min(box.x, box.y), selector).toBeGreaterThanOrEqual(0);
    expect(box.x + box.width, selector).toBeLessThanOrEqual(width);
    expect(box.y + box.height, selector).toBeLessThanOrEqual(height);
  }
}

const countCutCells = `[...document.querySelectorAll("td")]
  .filter((cell) => cell.scrollWidth > cell.clientWidth).length`;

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
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
  context.setDefaultTimeout(waitLimit.timeout);
  const page = await context.newPage();
  const pageErrors: Error[] = [];
  page.on("pageerror", (error) => pageErrors.push(error));
  const click = (name: string) => page.getByRole("button", { name }).click();
  const waitForText = (text: string) => page.getByText(text).first().waitFor();
  const waitForOrders = (count: number) =>
    page.locator("#count", { hasText: new RegExp(`^${count} in total`) }).waitFor();
  const waitForMessage = (parent: string, hasText: string | RegExp) =>
    page.locator(`${parent} .message`, { hasText }).waitFor();
  const readFocus = () =>
    page.evaluate("document.activeElement.ariaLabel ?? document.activeElement.textContent");
  const screenshot = (name: string, fullPage = false) =>
    page.screenshot({ path: join(cache, `screenshots/${name}.png`), fullPage });
  const waitForPictures = () =>
    expect
      .poll(() => page.evaluate("[...document.images].every((one) => one.naturalWidth)"), waitLimit)
      .toBe(true);
  const readApplied = async (id: number) => Number(await page.textContent(`#node-${id} .applied`));
  const upload = (buffer: Buffer, product = "tea") =>
    page.setInputFiles(`#product-${product} input`, {
      name: "a.png",
      mimeType: "image/png",
      buffer,
    });

  // The page tells a double Enter from a later one by `Date`, which the test therefore controls.
  await page.clock.setFixedTime(10_000);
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
  const clickAgain = async () => {
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  };
  await click("Place order");
  await waitForMessage("#order", "Order 4 is placed.");
  await clickAgain();
  await waitForMessage("#order", "Order 4 was sent twice, and placed once.");
  await page.locator("#orders tr:first-child", { hasText: "shipped by node" }).waitFor();

  // A later Enter is a new order, but a second one right after it is not.
  await page.clock.setFixedTime(20_000);
  await page.keyboard.press("Enter");
  await waitForMessage("#order", "Order 5 is placed.");
  expect(await readFocus()).toBe("Place order");
  await page.press("#order [name=customer]", "Enter");
  await waitForMessage("#order", "Order 5 was sent twice, and placed once.");

  // The response to this order is lost, so the page sends it again.
  await page.route(
    "**/api/orders",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
  const longName = "<img src=x onerror=alert(1)>".padEnd(80, "W");
  await page.fill("#order [name=customer]", longName);
  await click("Place order");
  await waitForMessage("#order", "Order 6 is placed.");
  await page.locator("#orders tr:first-child", { hasText: longName }).waitFor();
  await expectOnScreen(page, "#nodes", "#order", "#orders tr:first-child .badge");
  expect(await page.evaluate(countCutCells)).toBe(0);
  await page.fill("#order [name=customer]", "   ");
  await click("Place order");
  await waitForMessage("#order", "Enter the customer's name.");
  await page.fill("#order [name=customer]", "Ada");

  await page.setViewportSize({ width: 390, height: 740 });
  await expectOnScreen(page, "#nodes", "#robot");
  await upload(Buffer.alloc(10_000_001));
  await waitForMessage("#product-tea", "The file is too large.");
  await expectOnScreen(page, "#product-tea button", "#product-tea .message");
  await upload(Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>'));
  await waitForMessage("#product-tea", "The file is not a PNG, JPEG or WebP image.");
  await page.selectOption("#order select", "cocoa");
  await page.fill("#order [name=quantity]", "4");
  await click("Place order");
  await waitForMessage("#order", "Not enough is left in stock.");
  await expectOnScreen(page, "#order button", "#order .message");
  await screenshot("phone", true);
  await page.setViewportSize({ width: 1280, height: 800 });

  // Seven tabs share one event stream, and another takes it over when the first tab leaves.
  const tabs = await Promise.all(Array.from({ length: 6 }, () => context.newPage()));
  for (const tab of tabs) await tab.goto(shop.url);
  for (const tab of tabs) await tab.getByText("6 in total").waitFor();
  await page.reload();
  const customer = "Margaret Hamilton-Jones";
  await Promise.all(Array.from({ length: 50 }, () => postOrder(shop.url, { customer })));
  for (const tab of [page, ...tabs]) await tab.getByText("56 in total, newest 50 shown").waitFor();
  for (const tab of tabs) await tab.close();

  // Every node has the first photo, so every bar is full before a node stops.
  await upload(await page.locator("#product-cocoa img").screenshot(), "cocoa");
  await waitForMessage("#product-cocoa", "The photo is on at least two nodes.");
  await page.locator('progress[value="1"]').nth(2).waitFor();

  // The robot's orders continue in view while the leader stops, and leave the visitor's error.
  await page.selectOption("#order select", "cocoa");
  await page.fill("#order [name=quantity]", "4");
  await click("Place order");
  await waitForMessage("#order", "Not enough is left in stock.");
  await page.check("#keep-ordering");
  await waitForMessage("#robot", "is placed.");
  // On a busy machine, the leader can change before the click. No step below depends on that.
  const leaderName = await page.textContent("[data-role=leader] strong");
  const first = Number(leaderName?.replace("Node ", ""));
  const second = (first % 3) + 1;
  const third = (second % 3) + 1;
  const controls: string[] = [];
  page.on("request", (request) => controls.push(...(request.url().match(/\d\/st\w+$/) ?? [])));
  const waitForButton = (name: string) =>
    page.getByRole("button", { name, disabled: false }).waitFor();
  await click(`Stop node ${first}`);
  await waitForButton(`Start node ${first}`);
  await page.keyboard.press("Enter");
  expect(await readFocus()).toBe(`Start node ${first}`);
  await waitForText("2 of 3 nodes up, and node");
  const appliedAtStop = await readApplied(first);
  const readCount = async () => Number.parseInt(String(await page.textContent("#count")), 10);
  await expect.poll(readCount, waitLimit).toBeGreaterThan(await readCount());
  await expect.poll(() => readApplied(second), waitLimit).toBeGreaterThan(appliedAtStop);
  await expectOnScreen(page, "#nodes", "#count", "#orders tr:nth-child(8)");
  expect(await page.textContent("#order .message")).toBe("Not enough is left in stock.");

  await page.fill("#order [name=quantity]", "1");
  await click("Place order");
  await waitForMessage("#order", "is placed.");
  // On a busy machine, a whole copy can fall between two polls of the page, so repeat the upload.
  const partialBar = page
    .locator('progress[value^="0."]')
    .first()
    .waitFor()
    .then(() => true);
  for (let isSeen = false; !isSeen;) {
    await page.evaluate(`document.querySelector("#product-tea .message").replaceChildren()`);
    await upload(await takePhoto(page, "tea"));
    const saved = waitForMessage("#product-tea", "The photo is on at least two nodes.");
    isSeen = await Promise.race([partialBar, saved.then(() => false)]);
  }
  await page.locator('progress[value="1"]').first().waitFor();
  await screenshot("demo");
  await page.uncheck("#keep-ordering");
  await waitForMessage("#product-tea", "The photo is on at least two nodes.");
  const { photo } = (await readPage(shop.url)).products.tea ?? {};
  await page.locator(`#product-tea img[src$="${photo?.file}"]`).waitFor();
  await waitForPictures();
  expect(await page.textContent(`#node-${first} .copies`)).toBe("Photos unknown");

  // Another tab takes over the event stream, and so has a result from before the outage.
  const otherTab = await context.newPage();
  await otherTab.goto(shop.url);
  await page.reload();
  await waitForText("in total");
  await otherTab.getByText("in total").waitFor();

  // An order that waits for a quorum replaces the confirmation of the one before it.
  await click(`Stop node ${second}`);
  await page.locator("#outage", { hasText: "no quorum" }).waitFor();
  expect(await page.isVisible("#live")).toBe(false);
  await click("Place order");
  expect(await page.textContent("#order .message")).toMatch(/^Waiting|^Not confirmed/);
  await page.fill("#order [name=customer]", "Bob");
  await page.keyboard.press("Enter");
  await waitForText("The order for Bob was not sent.");
  await screenshot("no-quorum");

  // A reload keeps the waiting order, and takes no products from the other tab. The test posts to
  // the tabs' channel from that tab, so its message follows any answer to the reloaded page.
  await otherTab.evaluate(`{
    const tabs = (window.tabs = new BroadcastChannel("/api/live"));
    tabs.onmessage = ({ data }) => data === "hello" && tabs.postMessage({ isLast: true });
  }`);
  await page.addInitScript(`{
    const tabs = (window.tabs = new BroadcastChannel("/api/live"));
    tabs.onmessage = ({ data }) => (window.hasAnswer ||= data.isLast);
  }`);
  await page.reload();
  await page.waitForFunction("window.hasAnswer");
  await otherTab.close();
  await waitForText("The products are unknown");
  expect(await page.locator(".product").count()).toBe(0);
  await waitForMessage("#order", /^(Waiting|Not confirmed).*\(Ada, 1 × tea\)$/);

  // The page loads without any node, and the orders return with the quorum.
  await click(`Stop node ${third}`);
  await waitForText("No quorum: 0 of 3");
  await page.reload();
  await waitForText("The products are unknown");
  await waitForText("The orders are unknown");
  await page.locator(`#node-${third}`, { hasText: "Photos unknown" }).waitFor();
  await page.setViewportSize({ width: 390, height: 740 });
  await screenshot("phone-unknown", true);
  await click(`Start node ${second}`);
  await click(`Start node ${first}`);
  await waitForButton(`Stop node ${first}`);
  await clickAgain();
  await page.locator("#live", { hasText: "live" }).waitFor();
  await waitForPictures();
  expect(await page.locator(".unknown").count()).toBe(0);
  await page.locator(`#node-${first} progress[value="1"]`).waitFor();
  await expect.poll(() => readApplied(first), waitLimit).toBeGreaterThan(appliedAtStop);

  // The order that waited through two reloads is placed once.
  await waitForMessage("#order", /^Order \d+ is placed. \(Ada, 1 × tea\)$/);
  const { orders } = await readPage(shop.url);
  expect(orders.filter((one) => one.customer === "Ada" && one.product === "tea")).toHaveLength(1);

  // Neither the second Enter on Stop nor the second click on Start has sent a request.
  const stops = [first, second, third].map((id) => `${id}/stop`);
  expect(controls).toEqual([...stops, `${second}/start`, `${first}/start`]);
  expect(pageErrors).toEqual([]);
});

test("keeps the newest photo, also through a reload without a quorum", {
  timeout: 600_000,
}, async ({ skip }) => {
  if (executablePath === undefined) return skip("Chromium is not installed");
  const shop = await startShop();
  onTestFinished(() => shop.close());
  const browser = await chromium.launch({ executablePath });
  onTestFinished(() => browser.close());
  const context = await browser.newContext({ viewport: { width: 730, height: 900 } });
  context.setDefaultTimeout(waitLimit.timeout);
  const [page, other] = [await context.newPage(), await context.newPage()];
  for (const tab of [page, other]) await tab.goto(shop.url);
  const upload = (tab: Page, buffer: Buffer) =>
    tab.setInputFiles("#product-tea input", { name: "a.png", mimeType: "image/png", buffer });
  const waitForMessage = (tab: Page, hasText: string) =>
    tab.locator("#product-tea .message", { hasText }).waitFor();
  const confirm = async (photo: Buffer) => {
    await page.evaluate(`document.querySelector("#product-tea .message").replaceChildren()`);
    await upload(page, photo);
    await waitForMessage(page, "The photo is on at least two nodes.");
  };
  const readAllFiles = () => Promise.all(nodeIds.map((id) => shop.readFiles(id)));
  const [tea, coffee, cocoa] = (await Array.fromAsync(["tea", "coffee", "cocoa"], (name) =>
    page.locator(`#product-${name} img`).screenshot(),
  )) as [Buffer, Buffer, Buffer];

  // The response to an upload is lost, and its retry arrives after a newer photo.
  const [stored, replaced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const loseResponse = async (route: Route) => {
    await route.fetch();
    stored.resolve();
    await replaced.promise;
    await route.abort();
  };
  await other.route("**/api/photos/tea", loseResponse, { times: 1 });
  await upload(other, tea);
  await stored.promise;
  await confirm(coffee);
  replaced.resolve();
  await waitForMessage(other, "A newer photo was uploaded meanwhile.");
  expect(await hashPhoto(shop.url, "tea")).toBe(hash(coffee));

  // A tab closes during its slow upload, which takes about four seconds. Bytes after the end of a
  // PNG are ignored.
  await upload(other, Buffer.concat([tea, Buffer.alloc(8_000_000)]));
  const hasStarted = async () =>
    (await readAllFiles()).some((one) => one && one.bytes + one.missingBytes > 1_000_000);
  await expect.poll(hasStarted, waitLimit).toBe(true);
  await other.close();
  await confirm(cocoa);
  await expect
    .poll(readAllFiles, waitLimit)
    .toMatchObject(nodeIds.map(() => ({ missingCount: 0 })));
  expect(await hashPhoto(shop.url, "tea")).toBe(hash(cocoa));

  // Every node lacks the file of an interrupted upload, and node 3 also lacks a photo.
  await page.route("**/api/nodes/*/photos", (route) => {
    const missingCount = route.request().url().includes("/3/") ? 2 : 1;
    return route.fulfill({ json: { count: 3, missingCount, missingBytes: 9, isComplete: true } });
  });
  await expect
    .poll(() => page.locator(".copies").allTextContents(), waitLimit)
    .toEqual(["Photos", "Photos", "Copying"]);
  await page.unrouteAll({ behavior: "ignoreErrors" });

  for (const id of [1, 2]) await shop.control(id, "stop");
  await page.locator("#outage", { hasText: "no quorum" }).waitFor();
  await upload(page, tea);
  await waitForMessage(page, "to a second node");
  const listOutside = `[...document.querySelectorAll(".node > *, .product button")].filter((one) =>
    one.getBoundingClientRect().right > one.parentElement.getBoundingClientRect().right + 1
  ).map((one) => one.textContent)`;
  for (const width of [1280, 960, 705, 390, 730]) {
    await page.setViewportSize({ width, height: 900 });
    expect(await page.evaluate(listOutside), `${width} pixels`).toEqual([]);
    await page.screenshot({ path: join(cache, `screenshots/waiting-photo-${width}.png`) });
  }
  await page.reload();
  await page.getByText("Your photo of tea will be sent then.").waitFor();
  await shop.control(1, "start");
  await waitForMessage(page, "The photo is on at least two nodes.");
  expect(await hashPhoto(shop.url, "tea")).toBe(hash(tea));
  expect(await page.evaluate("sessionStorage.length")).toBe(0);
});
