// Compares `toFileResponse` with nginx, and serves curl and Chromium with it.

import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { type IncomingMessage, request as sendRequest } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished, vi } from "vitest";
import { type FileResponseOptions, sendResponse, toFileResponse } from "../../src/index.ts";
import { requireProgram } from "../metrics/programs.ts";
import { listen, startNode, waitLimit, watchFiles } from "./support.ts";

const files = watchFiles((await startNode()).files);

async function serveFiles(options: Record<string, FileResponseOptions> = {}) {
  const log: { range: string | undefined; status: number }[] = [];
  const url = await listen((request, response) => {
    const name = String(request.url).slice(1);
    const result = toFileResponse(files, name, request, { prefix: "", ...options[name] });
    void result.then(({ status }) => log.push({ range: request.headers.range, status }));
    void sendResponse(response, result);
  });
  return { url, log };
}

async function startNginx(program: string, root: string): Promise<string> {
  const [port] = await reservePorts(1);
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  const config = `daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}
    http { access_log off; ${paths.join(" ")} server { listen 127.0.0.1:${port}; root .; } }`;
  writeFileSync(join(root, "nginx.conf"), config);
  const nginx = spawn(program, ["-p", root, "-c", "nginx.conf"], { stdio: "ignore" });
  const closed = once(nginx, "close");
  onTestFinished(async () => {
    nginx.kill();
    await closed;
  });
  const url = `http://127.0.0.1:${port}`;
  await vi.waitFor(async () => (await fetch(url)).text(), waitLimit);
  return url;
}

/** `TAG`, `DATE`, `EARLIER` and `LATER` in a header stand for the server's own validators. */
type Case = { method: string; name: string; headers: Record<string, string> };

/** Returns what must be equal between two servers. Their error pages and entity tags differ. */
async function observe(origin: string, { method, name, headers }: Case) {
  const url = `${origin}/${name}`;
  const current = (await fetch(url, { method: "HEAD" })).headers;
  const shift = (ms: number) =>
    new Date(Date.parse(current.get("last-modified") ?? "") + ms).toUTCString();
  const words = {
    TAG: current.get("etag"),
    DATE: shift(0),
    EARLIER: shift(-1e3),
    LATER: shift(1e3),
  };
  const fill = (value: string) =>
    value.replace(/TAG|DATE|EARLIER|LATER/g, (word) => String(words[word as keyof typeof words]));
  const filled = Object.entries(headers).map(([header, value]) => [header, fill(value)]);
  const request = sendRequest(url, { method, headers: Object.fromEntries(filled) }).end();
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const { statusCode: status = 0, headers: received } = response;
  const body = await text(response);
  return {
    status,
    range: received["content-range"],
    ...(status < 400 && { hasTag: received.etag === words.TAG, date: received["last-modified"] }),
    ...(status < 300 && { body, length: received["content-length"] }),
  };
}

const conditions: Record<string, string>[] = [
  {},
  ...["TAG", "W/TAG", '"other"', '"a,b", TAG', "*", "junk"].flatMap((tag) => [
    { "if-match": tag },
    { "if-none-match": tag },
    { "if-range": tag },
  ]),
  ...["DATE", "EARLIER", "LATER", "junk", "1"].flatMap((date) => [
    { "if-modified-since": date },
    { "if-unmodified-since": date },
    { "if-range": date },
  ]),
  { "if-unmodified-since": "Sunday, 06-Nov-94 08:49:37 GMT" },
  { "if-unmodified-since": "Sun Nov  6 08:49:37 1994" },
  { "if-match": "TAG", "if-unmodified-since": "DATE" },
  { "if-match": "TAG", "if-unmodified-since": "EARLIER" },
  { "if-match": '"other"', "if-none-match": "TAG" },
  { "if-match": "TAG", "if-none-match": "TAG" },
  { "if-none-match": "TAG", "if-modified-since": "DATE" },
  { "if-none-match": "TAG", "if-modified-since": "EARLIER" },
  { "if-none-match": '"other"', "if-modified-since": "DATE" },
];
const ranges = [
  ...[
    "0-",
    "0-0",
    "2-5",
    "9-",
    "9-9",
    "5-99",
    "10-",
    "10-20",
    "-1",
    "-10",
    "-99",
    "-0",
    "5-2",
    "-",
  ],
  ...["", "a-b", "1.5-3", " 2-5", "2-5,20-", "20-,30-", "0-1,4-5", "0-,0-", `${"9".repeat(30)}-`],
]
  .map((range) => `bytes=${range}`)
  .concat("BYTES=2-5", "lines=2-5", "junk");
const cases: Case[] = [
  ...["GET", "HEAD"].flatMap((method) =>
    conditions.flatMap((condition) =>
      [{}, { range: "bytes=2-5" }, { range: "bytes=10-" }].map((range) => ({
        method,
        name: "digits",
        headers: { ...condition, ...range },
      })),
    ),
  ),
  ...ranges.flatMap((range) =>
    ["digits", "empty"].map((name) => ({ method: "GET", name, headers: { range } })),
  ),
  ...["GET", "HEAD"].flatMap((method) =>
    ["empty", "missing"].map((name) => ({ method, name, headers: {} })),
  ),
  ...["POST", "PUT", "DELETE", "OPTIONS"].map((method) => ({
    method,
    name: "digits",
    headers: {},
  })),
];

/** Each deliberate difference: we respond as nginx does to the request without that header. */
const differences: [reason: string, ignored: string, applies: (one: Case) => boolean][] = [
  ["only GET has ranges (RFC 9110, 14.2)", "range", ({ method }) => method === "HEAD"],
  [
    "several ranges get the whole file, not a multipart body",
    "range",
    ({ headers }) => headers.range === "bytes=0-1,4-5",
  ],
  ["an empty file has no ranges", "range", ({ name }) => name === "empty"],
  [
    "a date cannot tell two versions of one second apart, so it selects no range",
    "range",
    ({ headers }) =>
      headers["if-range"] === "DATE" ||
      (/DATE|LATER/.test(headers["if-unmodified-since"] ?? "") && !("if-match" in headers)),
  ],
  [
    "an invalid date is ignored, and If-Match overrides a valid one (RFC 9110, 13.1.4)",
    "if-unmodified-since",
    ({ headers }) =>
      "if-match" in headers || /^(junk|1)$/.test(headers["if-unmodified-since"] ?? ""),
  ],
  [
    "If-None-Match overrides If-Modified-Since (RFC 9110, 13.1.3)",
    "if-modified-since",
    ({ headers }) => "if-none-match" in headers,
  ],
];

it("responds as nginx does, except for the deliberate differences", async (context) => {
  const program = requireProgram("nginx", context);
  const contents = { digits: "0123456789", empty: "" };
  const root = createTestDirectory(contents);
  for (const [name, content] of Object.entries(contents)) {
    const { createdAt } = await files.put(name, Buffer.from(content));
    utimesSync(join(root, name), new Date(createdAt), new Date(createdAt));
  }
  const nginx = await startNginx(program, root);
  const { url } = await serveFiles();
  for (const one of cases) {
    const headers = { ...one.headers };
    for (const [, ignored, applies] of differences) if (applies(one)) delete headers[ignored];
    const expected = await observe(nginx, { ...one, headers });
    expect.soft(await observe(url, one), JSON.stringify(one)).toEqual(expected);
  }
  expect(files.countOpen()).toBe(0);
});

it("lets curl resume a download, but not with another version", async (context) => {
  const program = requireProgram("curl", context);
  const bytes = randomBytes(3_000_000);
  await files.put("setup.bin", bytes);
  const path = join(createTestDirectory(), "setup.bin");
  const { url, log } = await serveFiles();
  const curl = (...args: string[]) =>
    promisify(execFile)(program, [
      "-qsf",
      "--noproxy",
      "*",
      "-o",
      path,
      ...args,
      `${url}/setup.bin`,
    ]);

  const tag = (await fetch(`${url}/setup.bin`, { method: "HEAD" })).headers.get("etag");
  await curl("--range", "0-1234566");
  await curl("--continue-at", "-");
  expect(log.at(-1)).toEqual({ range: "bytes=1234567-", status: 206 });
  expect(readFileSync(path).equals(bytes)).toBe(true);

  await curl("--range", "0-1234566");
  await files.put("setup.bin", randomBytes(3_000_000), { replace: true });
  for (const header of ["If-Match", "If-Range"]) {
    await expect(curl("--continue-at", "-", "-H", `${header}: ${tag}`)).rejects.toThrow();
    expect(statSync(path).size).toBe(1_234_567);
  }
  expect(log.slice(-2).map(({ status }) => status)).toEqual([412, 200]);
});

/** Encodes an element of Matroska, with a size of eight bytes. A number is an unsigned integer. */
function element(id: string, ...children: (Buffer | string | number)[]): Buffer {
  const toUint64 = (value: number) => Buffer.from(value.toString(16).padStart(16, "0"), "hex");
  const content = Buffer.concat(
    children.map((child) => (typeof child === "number" ? toUint64(child) : Buffer.from(child))),
  );
  return Buffer.concat([
    Buffer.from(`${id}01`, "hex"),
    toUint64(content.length).subarray(1),
    content,
  ]);
}

/** Returns an indexed WebM video with one VP8 key frame and 1 MB of padding for each second. */
function createVideo(frames: Buffer[]): Buffer {
  const duration = Buffer.alloc(8);
  duration.writeDoubleBE(frames.length * 1_000);
  const info = element("1549a966", element("2ad7b1", 1e6), element("4489", duration));
  const size = element("e0", element("b0", 64), element("ba", 64));
  const track = [element("d7", 1), element("73c5", 1), element("83", 1), element("86", "V_VP8")];
  const tracks = element("1654ae6b", element("ae", ...track, size));
  const clusters = frames.map((frame, second) => {
    const block = element("a3", Buffer.of(0x81, 0, 0, 0x80), frame, Buffer.alloc(1e6));
    return element("1f43b675", element("e7", second * 1_000), block);
  });
  function createCues(firstOffset: number): Buffer {
    const points = clusters.map((_, second) => {
      const offset = clusters.slice(0, second).reduce((sum, one) => sum + one.length, firstOffset);
      const position = element("b7", element("f7", 1), element("f1", offset));
      return element("bb", element("b3", second * 1_000), position);
    });
    return element("1c53bb6b", ...points);
  }
  const cues = createCues(info.length + tracks.length + createCues(0).length);
  const header = element("1a45dfa3", element("4282", "webm"));
  return Buffer.concat([header, element("18538067", info, tracks, cues, ...clusters)]);
}

it("lets Chromium seek in a video", async (context) => {
  const browser = await chromium.launch({ executablePath: requireProgram("chromium", context) });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const { url, log } = await serveFiles({ "video.webm": { type: "video/webm" } });

  // A lossy WebP image contains one VP8 key frame.
  const [red, blue] = await Promise.all(
    ["red", "blue"].map(async (color) => {
      const dataUrl = await page.evaluate<string>(`{
        const canvas = Object.assign(document.createElement("canvas"), { width: 64, height: 64 });
        Object.assign(canvas.getContext("2d"), { fillStyle: "${color}" }).fillRect(0, 0, 64, 64);
        canvas.toDataURL("image/webp", 0.8);
      }`);
      const image = Buffer.from(dataUrl.slice(dataUrl.indexOf(",") + 1), "base64");
      return image.subarray(image.indexOf("VP8 ") + 8);
    }),
  );
  const frames = Array.from({ length: 60 }, (_, second) => (second < 50 ? red : blue) as Buffer);
  await files.put("video.webm", createVideo(frames));
  await page.goto(`${url}/video.webm`);
  const pixel = await page.evaluate<number[]>(`(async () => {
    document.querySelector("video").remove();
    const video = Object.assign(document.createElement("video"), { preload: "metadata" });
    const wait = (event) => new Promise((resolve, reject) => {
      video.addEventListener(event, resolve);
      video.onerror = () => reject(new Error(video.error.message));
    });
    video.src = location.href;
    await wait("loadedmetadata");
    video.currentTime = 55;
    await wait("seeked");
    const context = document.createElement("canvas").getContext("2d");
    for (; context.getImageData(0, 0, 1, 1).data[2] < 200; await new Promise(requestAnimationFrame))
      context.drawImage(video, 0, 0);
    return [...context.getImageData(0, 0, 1, 1).data];
  })()`);
  expect(pixel[0]).toBeLessThan(50);
  expect(log).toContainEqual({ range: expect.stringMatching(/^bytes=5\d{7}-/), status: 206 });
  await browser.close();
  await expect.poll(files.countOpen, waitLimit).toBe(0);
});
