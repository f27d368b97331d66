import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { type FileResponseOptions, toFileResponse } from "../../src/index.ts";
import { startNode, waitLimit, watchFiles } from "./support.ts";

const { files } = await startNode();
const put = (name: string, text: string) => files.put(name, Buffer.from(text), { replace: true });
const get = (headers: Record<string, string> = {}, init: RequestInit = {}) =>
  new Request("http://localhost/", { headers, ...init });
const serve: typeof toFileResponse = (source, name, request, options) =>
  toFileResponse(source, name, request, { prefix: "", ...options });
const readTag = async (name: string, options?: FileResponseOptions) =>
  (await serve(files, name, get({}, { method: "HEAD" }), options)).headers.get("etag") as string;
const small = await put("small", "0123456789");
const smallTag = await readTag("small");
const largeBytes = randomBytes(8 << 20);
await files.put("large", largeBytes);

describe("a file that changes", () => {
  it.for([
    { range: undefined, next: "new and longer", status: 200, text: "new and longer" },
    { range: "bytes=2-", next: "new and longer", status: 206, text: "w and longer" },
    { range: "bytes=-2", next: "new and longer", status: 206, text: "er" },
    { range: "bytes=0-1", next: "new and longer", status: 206, text: "ne" },
    { range: "bytes=5-", next: "new", status: 416, text: "" },
  ])("describes the opened version for $range of '$next'", async ({ range, next, ...expected }) => {
    await put("raced", "old content");
    const watched = watchFiles(files, () => put("raced", next));
    const response = await serve(watched, "raced", get(range ? { range } : {}));
    expect({ status: response.status, text: await response.text() }).toEqual(expected);
    expect(response.headers.get("content-length")).toBe(`${expected.text.length}`);
    if (response.ok) expect(response.headers.get("etag")).toBe(await readTag("raced"));
    if (range) expect(response.headers.get("content-range")).toMatch(`/${next.length}`);
    expect(watched.countOpen()).toBe(0);
  });

  it.for([
    ["if-match", 412, ""],
    ["if-range", 200, "new content"],
  ] as const)("evaluates %s for the opened version", async ([header, status, text]) => {
    await put("raced", "old content");
    const watched = watchFiles(files, () => put("raced", "new content"));
    const request = get({ range: "bytes=2-", [header]: await readTag("raced") });
    const response = await serve(watched, "raced", request);
    expect([response.status, await response.text()]).toEqual([status, text]);
    expect(watched.countOpen()).toBe(0);
  });

  it("sends the whole of a file that is replaced before every open", async () => {
    let text = "growing";
    await put("raced", text);
    const watched = watchFiles(files, () => {
      text += "!";
      return put("raced", text);
    });
    const response = await serve(watched, "raced", get({ range: "bytes=-2" }));
    expect([response.status, await response.text()]).toEqual([200, text]);
    expect(watched.countOpen()).toBe(0);
  });

  it("responds with 404 and without the name if the file is missing or just deleted", async () => {
    await put("secret", "old");
    const watched = watchFiles(files, () => files.delete("secret"));
    for (const name of ["secret", "missing"]) {
      const response = await serve(watched, name, get());
      expect(response.status).toBe(404);
      expect(await response.json()).toEqual({ code: "OCTOPII_CORE_FILE_NOT_FOUND" });
    }
  });

  it("finishes a started body with the old version", async () => {
    await files.put("started", largeBytes);
    const { body } = await serve(files, "started", get());
    const chunks: Uint8Array[] = [];
    for await (const chunk of body ?? []) if (chunks.push(chunk) === 1) await put("started", "new");
    expect(Buffer.concat(chunks).equals(largeBytes)).toBe(true);
  });

  it("fails a late read instead of sending another version", async () => {
    await files.put("late", largeBytes);
    const watched = watchFiles(files);
    const response = await serve(watched, "late", get());
    await expect.poll(watched.countOpen, waitLimit).toBe(0);
    await put("late", "new");
    await expect(response.text()).rejects.toMatchObject({ code: "OCTOPII_HTTP_FILE_REPLACED" });
    expect(watched.countOpen()).toBe(0);
  });
});

describe("the leader's confirmation", () => {
  /** Counts the linearizable calls. The stale ones get what `readStale` returns. */
  function countConfirmations(readStale: typeof files.open = files.open) {
    const counted = {
      count: 0,
      stat(name: string) {
        counted.count++;
        return files.stat(name);
      },
      open(...[name, options]: Parameters<typeof files.open>) {
        if (options?.consistency === "stale") return readStale(name, options);
        counted.count++;
        return files.open(name, options);
      },
    };
    return counted;
  }

  it.for([
    [200, {}],
    [200, { "if-none-match": '"other"' }],
    [206, { range: "bytes=2-4" }],
    [304, { "if-none-match": "*" }],
  ] as const)("is needed once for a %i to %o", async ([status, headers]) => {
    for (const name of ["small", "large"]) {
      const counted = countConfirmations();
      const response = await serve(counted, name, get(headers));
      await response.bytes();
      expect([response.status, counted.count]).toEqual([status, 1]);
    }
  });

  it.for(["older", "absent"])("is repeated if a lagging node's version is %s", async (stale) => {
    await put("older", "erased text");
    const counted = countConfirmations((_name, options) => files.open(stale, options));
    const response = await serve(counted, "small", get({ range: "bytes=2-4" }));
    expect([await response.text(), counted.count]).toEqual(["234", 2]);
  });
});

describe("the file's stream", () => {
  it.for([
    [200, get({}, { method: "HEAD" })],
    [304, get({ "if-none-match": smallTag })],
    [405, get({}, { method: "POST" })],
    [412, get({ "if-match": '"other"' })],
    [416, get({ range: "bytes=10-" })],
  ] as const)("is not opened for a %i without a body", async ([status, request]) => {
    const watched = watchFiles(files);
    const response = await serve(watched, "small", request);
    expect([response.status, response.body, watched.streams]).toEqual([status, null, []]);
    expect(response.headers.get("x-content-type-options")).toBe("nosniff");
  });

  it("is closed while the body is unread, and opened again by a late read", async () => {
    const watched = watchFiles(files);
    const response = await serve(watched, "large", get({ range: "bytes=2-400000" }));
    await expect.poll(watched.countOpen, waitLimit).toBe(0);
    expect(largeBytes.subarray(2, 400_001).equals(await response.bytes())).toBe(true);
    expect([watched.streams.length, watched.countOpen()]).toEqual([2, 0]);
  });

  it("is read before the response if the body is small, so a late read needs no file", async () => {
    await put("early", "old");
    const watched = watchFiles(files);
    const response = await serve(watched, "early", get());
    await files.delete("early");
    expect([await response.text(), watched.streams.length, watched.countOpen()]).toEqual([
      "old",
      1,
      0,
    ]);
  });

  it.for(["cancel", "abort"])("is closed by a %s at any moment", async (how) => {
    for (const moment of ["unread", "opening again", "reading", "paused"]) {
      const watched = watchFiles(files);
      const client = new AbortController();
      const { body } = await serve(watched, "large", get({}, { signal: client.signal }));
      const reader = (body as ReadableStream).getReader();
      if (moment === "opening again") await expect.poll(watched.countOpen, waitLimit).toBe(0);
      const read = moment === "unread" ? undefined : reader.read().catch(() => undefined);
      if (moment === "paused") await read;
      if (how === "cancel") await reader.cancel();
      else client.abort();
      const count = moment === "opening again" ? 2 : 1;
      await expect
        .poll(() => [watched.streams.length, watched.countOpen()], waitLimit)
        .toEqual([count, 0]);
      if (how === "abort") await expect(reader.read()).rejects.toBe(client.signal.reason);
    }
  });

  it("is closed if the request was aborted before the call", async () => {
    const watched = watchFiles(files);
    const response = await serve(watched, "large", get({}, { signal: AbortSignal.abort() }));
    await expect(response.bytes()).rejects.toMatchObject({ name: "AbortError" });
    expect(watched.countOpen()).toBe(0);
  });

  it("holds one chunk while the reader pauses, and reports an error of that time", async () => {
    const watched = watchFiles(files);
    const reader = (await serve(watched, "large", get())).body?.getReader();
    const first = (await reader?.read())?.value as Uint8Array;
    const [stream] = watched.streams;
    await expect.poll(() => stream?.readableLength, waitLimit).toBeGreaterThan(0);
    await files.stat("large");
    expect(stream?.readableLength).toBeLessThanOrEqual(1 << 20);
    expect(first.length).toBeLessThanOrEqual(1 << 20);

    // A chunk that the body had taken from the stream would come before this error.
    stream?.destroy(new Error("lost"));
    await nextTurn();
    await expect(reader?.read()).rejects.toThrow("lost");
  });

  it("rejects before any header is sent if the file cannot be opened", async () => {
    const watched = watchFiles(files, () => Promise.reject(new Error("lost")));
    await expect(serve(watched, "small", get())).rejects.toThrow("lost");
  });
});

describe("the headers", () => {
  const readHeaders = async (options: FileResponseOptions, headers = {}) => {
    const response = await serve(files, "small", get(headers, { method: "HEAD" }), options);
    return Object.fromEntries(response.headers);
  };

  it("describe a file without a type as bytes, with its checksum in the ETag", async () => {
    expect(await readHeaders({})).toEqual({
      "accept-ranges": "bytes",
      "cache-control": "private, no-cache, no-transform",
      "content-length": "10",
      "content-type": "application/octet-stream",
      etag: expect.stringMatching(`^"${small.checksum}-[0-9a-f]{16}"$`),
      "last-modified": new Date(small.createdAt).toUTCString(),
      "x-content-type-options": "nosniff",
    });
  });

  it.for([
    ["image/png", "image/png", undefined],
    ["video/webm", "video/webm", undefined],
    ["application/pdf", "application/pdf", undefined],
    ["text/plain; charset=utf-8", "text/plain;charset=utf-8", undefined],
    ["text/plain", "text/plain;charset=utf-8", undefined],
    ["text/plain; Charset=latin1", "text/plain;charset=latin1", undefined],
    [" TEXT/Html ", "text/html;charset=utf-8", "sandbox"],
    ["image/svg+xml", "image/svg+xml", "sandbox"],
    ["text/xml", "text/xml;charset=utf-8", "sandbox"],
    ["multipart/x-mixed-replace", "multipart/x-mixed-replace", "sandbox"],
    ["image/png;a=b,text/html", 'image/png;a="b,text/html"', undefined],
    ["image/png, text/html", "application/octet-stream", undefined],
    ["image/png\r\nSet-Cookie: a=b", "application/octet-stream", undefined],
    ["", "application/octet-stream", undefined],
    [null, "application/octet-stream", undefined],
  ] as const)("send the type %j as %s with the policy %s", async ([type, sent, policy]) => {
    const headers = await readHeaders({ type });
    expect([headers["content-type"], headers["content-security-policy"]]).toEqual([sent, policy]);
    const cached = await readHeaders({ type }, { "if-none-match": "*" });
    expect(cached["content-security-policy"]).toBe(policy);
    for (const one of [headers, cached])
      expect(one["content-disposition"]).toBe(policy && "attachment");
  });

  it("have another ETag for each type and file name", async () => {
    const variants = [{}, { type: "text/css" }, { type: "text/plain" }, { fileName: "a.css" }];
    const tags = await Promise.all(variants.map((options) => readTag("small", options)));
    expect(new Set(tags).size).toBe(variants.length);
    const cached = get({ "if-none-match": smallTag });
    expect(await (await serve(files, "small", cached, { type: "text/css" })).text()).toHaveLength(
      10,
    );
  });

  it.for([
    ["a b.pdf", 'attachment; filename="a b.pdf"'],
    ['a"; x="b', String.raw`attachment; filename="a\"; x=\"b"`],
    ["a\r\nb", `attachment; filename="a??b"; filename*=UTF-8''a%0D%0Ab`],
    ["д\ud800", `attachment; filename="??"; filename*=UTF-8''%D0%B4%EF%BF%BD`],
    ["", undefined],
  ] as const)("encode the file name %j", async ([fileName, expected]) => {
    expect((await readHeaders({ fileName }))["content-disposition"]).toBe(expected);
  });
});

it("serves only uploads, or only the names with the route's prefix", async () => {
  const ref = await files.upload(Buffer.from("upload"));
  await put("public/a", "public");
  await put("exports/a", "private");
  const read = async (name: string, prefix?: string) =>
    (await toFileResponse(files, name, get(), { prefix })).text();
  const texts = [await read(ref), await read("public/a", "public/"), await read(ref, "")];
  expect(texts).toEqual(["upload", "public", "upload"]);
  const refused = [["exports/a"], [`${ref}/`], ["exports/a", "public/"], [ref, "public/"]] as const;
  for (const [name, prefix] of refused)
    await expect(read(name, prefix)).rejects.toMatchObject({
      code: "OCTOPII_INVALID_ARGUMENT",
      message: expect.not.stringContaining(name),
    });
});

it("names the argument that is wrong", async () => {
  const calls = {
    files: () => toFileResponse({} as never, "small", get()),
    "c.req.raw": () => toFileResponse(files, "small", { method: "GET" } as never),
    filename: () => toFileResponse(files, "small", get(), { filename: "a" } as never),
  };
  for (const [text, call] of Object.entries(calls)) await expect(call()).rejects.toThrow(text);
});
