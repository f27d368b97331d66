import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";

const cache = fileURLToPath(new URL("../../../../../.cache/", import.meta.url));
export const executablePath = [
  ...(process.env.PATH ?? "").split(delimiter),
  join(cache, "tools/bin"),
]
  .flatMap((folder) =>
    ["chromium", "chromium-browser", "google-chrome"].map((name) => join(folder, name)),
  )
  .find((path) => existsSync(path));
const viewport = { width: 1200, height: 720 };
let browser: Browser | undefined;
let sharedPage: Page | undefined;

export async function closeBrowser(): Promise<void> {
  await browser?.close();
  browser = undefined;
  sharedPage = undefined;
}

/** Lends the only page to the test, because a new one costs two seconds of CPU time. */
export async function borrowPage(): Promise<Page> {
  browser ??= await chromium.launch({ executablePath: executablePath ?? "" });
  sharedPage ??= await browser.newPage({ viewport });
  const page = sharedPage;
  page.setDefaultTimeout(60_000);
  onTestFinished(async () => {
    for (const event of ["pageerror", "console", "request"]) page.removeAllListeners(event);
    await page.goto("about:blank");
  });
  return page;
}

/** Opens a URL, and fails the test if the page throws, violates its policy or leaves its origin. */
export async function open(url: string): Promise<Page> {
  const page = await borrowPage();
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("console", (message) => {
    if (!message.text().startsWith("Failed to load resource")) problems.push(message.text());
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(url)) problems.push(request.url());
  });
  onTestFinished(() => expect(problems).toEqual([]));
  await page.goto(url);
  return page;
}

export const waitFor = (page: Page, selector: string, hasText: RegExp | string): Promise<void> =>
  page.locator(selector, { hasText }).first().waitFor();

/** Returns the elements that a parent or their own box clips, as their text. */
const listClipped = (page: Page, selector: string): Promise<string[]> =>
  page.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})].filter((one) => {
    const { right } = one.getBoundingClientRect();
    for (let box = one; box !== null; box = box.parentElement)
      if (right > box.getBoundingClientRect().right + 1) return true;
    return one.scrollWidth > one.clientWidth + 1;
  }).map((one) => one.textContent)`);

/** Checks that a window of 960 pixels shows each key, and each column except a table's fields. */
export async function expectFit(page: Page, name: string): Promise<void> {
  await page.setViewportSize({ width: 960, height: 720 });
  await page.screenshot({ path: join(cache, "screenshots", `${name}-960.png`) });
  const selector = "html, td .key, nav a span, .scroll:not(:has(.data))";
  expect(await listClipped(page, selector)).toEqual([]);
  await page.setViewportSize(viewport);
}

/** Saves the page in both themes, and checks that it fits a small window and a phone. */
export async function saveScreenshots(page: Page, name: string): Promise<void> {
  const images: Buffer[] = [];
  for (const colorScheme of ["light", "dark"] as const) {
    await page.emulateMedia({ colorScheme });
    const path = join(cache, "screenshots", `${name}-${colorScheme}.png`);
    images.push(await page.screenshot({ path, fullPage: true }));
  }
  expect(images[0]?.equals(images[1] as Buffer)).toBe(false);
  await expectFit(page, name);
  await page.setViewportSize({ width: 390, height: 780 });
  await page.screenshot({ path: join(cache, "screenshots", `${name}-phone.png`), fullPage: true });
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
  const hidden = `[...document.querySelectorAll("td.state, td.actions button")]
    .filter((one) => one.getBoundingClientRect().right > 390).length`;
  expect(await page.evaluate(hidden)).toBe(0);
  await page.setViewportSize(viewport);
}
