// What Chromium does with uploads, on a site whose middleware replaces their sandbox.

import { getRequestListener } from "@hono/node-server";
import { Hono } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { toFileResponse } from "../../src/index.ts";
import { requireProgram } from "../metrics/programs.ts";
import { album, listen } from "./support.ts";

async function openSite(context: TestContext) {
  const browser = await chromium.launch({ executablePath: requireProgram("chromium", context) });
  onTestFinished(() => browser.close());
  const { files } = album.testClient();
  const records = new Map<string, { ref: string; type: string }>();
  const statuses: number[] = [];
  const app = new Hono()
    .use(secureHeaders({ contentSecurityPolicy: { defaultSrc: ["'self'"] } }))
    .get("/", (c) => c.html('<link rel="stylesheet" href="/theme"><img src="/image"><p>Text'))
    .get("/:name", async (c) => {
      const record = records.get(c.req.param("name"));
      if (record === undefined) return c.notFound();
      const response = await toFileResponse(files, record.ref, c.req.raw, { type: record.type });
      // The control: the same file, shown as a page.
      if (c.req.query("inline")) response.headers.delete("content-disposition");
      statuses.push(response.status);
      return response;
    });
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const url = await listen((request, response) => void listener(request, response));
  const upload = async (name: string, type: string, text: string) =>
    records.set(name, { ref: await files.upload(Buffer.from(text)), type });
  return { page: await browser.newPage(), url, upload, statuses };
}

it("saves a file that could run a script, and still shows an SVG in <img>", async (context) => {
  const { page, url, upload } = await openSite(context);
  const svg = 'xmlns="http://www.w3.org/2000/svg" width="7" height="7"';
  await upload("script", "text/javascript", "localStorage.runs = +(localStorage.runs ?? 0) + 1");
  await upload("page", "text/html", '<script src="/script"></script>');
  await upload("image", "image/svg+xml", `<svg ${svg}><script href="/script"/></svg>`);
  await upload("xml", "text/xml", '<script xmlns="http://www.w3.org/1999/xhtml" src="/script"/>');
  const names = ["page", "image", "xml"];

  await page.goto(url);
  expect(await page.evaluate("document.images[0].naturalWidth")).toBe(7);
  for (const name of names) {
    const download = page.waitForEvent("download");
    await page.evaluate(`location.href = "/${name}"`);
    expect((await download).url()).toBe(`${url}/${name}`);
  }
  expect(await page.evaluate("localStorage.runs")).toBeUndefined();

  for (const name of names) await page.goto(`${url}/${name}?inline=1`);
  expect(await page.evaluate("localStorage.runs")).toBe("3");
});

it("shows a text without a charset as UTF-8", async (context) => {
  const { page, url, upload } = await openSite(context);
  await upload("note", "text/plain", "Grüße aus Köln, 5 €");
  await page.goto(`${url}/note`);
  expect(await page.evaluate("document.body.innerText")).toBe("Grüße aus Köln, 5 €");
});

it("revalidates a cached file, and gets its corrected type", async (context) => {
  const { page, url, upload, statuses } = await openSite(context);
  async function visit(number: number) {
    await page.goto(`${url}/?visit=${number}`);
    return page.evaluate('getComputedStyle(document.querySelector("p")).color');
  }
  await upload("theme", "text/plain", "p { color: red }");
  expect(await visit(1)).toBe("rgb(0, 0, 0)");
  await upload("theme", "text/css", "p { color: red }");
  expect(await visit(2)).toBe("rgb(255, 0, 0)");
  statuses.length = 0;
  expect(await visit(3)).toBe("rgb(255, 0, 0)");
  expect(new Set(statuses)).toEqual(new Set([304]));
});
