import { once } from "node:events";
import { type IncomingMessage, type RequestListener, request as sendRequest } from "node:http";
import { Readable } from "node:stream";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { getRequestListener } from "@hono/node-server";
import { topic } from "@octopii/coordination";
import type { Files } from "@octopii/core";
import { defineStore, table } from "@octopii/store";
import { testStore } from "@octopii/store/testing";
import express from "express";
import Fastify from "fastify";
import { Hono } from "hono";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type FormUpload,
  readForm,
  sendResponse,
  toErrorResponse,
  toEventStream,
} from "../../src/index.ts";
import { album, listen, startNode, waitLimit } from "./support.ts";

const headers = { "content-type": "multipart/form-data; boundary=edge" };
const head = (parameters: string) =>
  `--edge\r\nContent-Disposition: form-data${parameters}\r\n\r\n`;
const field = (name: string, value: string) => `${head(`; name="${name}"`)}${value}\r\n`;
const fileHead = (name: string) => head(`; name="file"; filename="${name}"`);
const file = (name: string, content: string) => `${fileHead(name)}${content}\r\n`;
const end = "--edge--\r\n";

function toRequest(body: string, chunkBytes = Infinity): Request {
  const bytes = Buffer.from(body);
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    chunks.push(bytes.subarray(at, at + chunkBytes));
  const init = { method: "POST", headers, body: ReadableStream.from(chunks), duplex: "half" };
  return new Request("http://localhost/", init as RequestInit);
}

describe("readForm", () => {
  const { files } = album.testClient();
  const whole = [field("a", "1"), file("x/ü.txt", "é\r\n--ed"), file("", ""), file("empty", "")]
    .concat(field("a", "€"), file("", "nameless"), end)
    .join("");

  it.for([1, 2, 7, 64, Infinity])("reads a form in chunks of %d bytes", async (chunkBytes) => {
    const request = toRequest(`preamble\r\n${whole}epilogue`, chunkBytes);
    const { fields, uploads } = await readForm(files, request, { maxFiles: 3 });
    expect(fields.getAll("a")).toEqual(["1", "€"]);
    const read = uploads.map(async (one) => [one.name, await text(await files.open(one.file))]);
    expect(await Promise.all(read)).toEqual([
      ["ü.txt", "é\r\n--ed"],
      ["empty", ""],
      ["", "nameless"],
    ]);
  });

  it("restores the quotes in names", async () => {
    const body = new FormData();
    body.append('size["disk"]', "%22");
    body.append('a"b', new File(["x"], '5" disk.jpg'));
    const request = new Request("http://localhost/", { method: "POST", body });
    const { fields, uploads } = await readForm(files, request);
    expect([...fields]).toEqual([['size["disk"]', "%22"]]);
    expect(uploads).toMatchObject([{ field: 'a"b', name: '5" disk.jpg' }]);
  });

  it("reads an empty form", async () => {
    const request = new Request("http://localhost/", { method: "POST", body: new FormData() });
    expect(await readForm(files, request)).toEqual({ fields: new URLSearchParams(), uploads: [] });
  });

  it.for([5, Infinity])("refuses a form that is cut anywhere, in chunks of %d", async (size) => {
    for (let length = 0; length < whole.length - 2; length++) {
      const form = readForm(files, toRequest(whole.slice(0, length), size));
      await expect(form, `at ${length}`).rejects.toMatchObject({ code: "OCTOPII_INVALID_INPUT" });
    }
  });

  it.for([
    "--edge\r\n\r\nno headers\r\n",
    "--edge\r\nnot a header\r\n\r\nx\r\n",
    "--edge\r\nContent-Disposition: form-data\r\n",
    `${head("")}no name\r\n`,
    `${head('; filename="a"')}no name\r\n`,
    `${head('; name="a"; name="b"')}x\r\n`,
  ])("refuses a form with the part %j, instead of omitting it", async (part) => {
    const form = readForm(files, toRequest(field("a", "1") + part + end));
    await expect(form).rejects.toThrow("A part of the form has malformed headers");
  });

  it.for([
    ["10 files", file("a", "x"), 10],
    ["1000 fields", field("a", "x"), 1_000],
    ["1010 parts", file("", ""), 1_010],
    ["1 MiB of text", field("a", "x".repeat(2 ** 19 - 1)), 2],
  ] as const)("accepts %s, and no more", async ([limit, part, count]) => {
    await readForm(files, toRequest(part.repeat(count) + end, 4_096));
    await expect(readForm(files, toRequest(part.repeat(count + 1) + end))).rejects.toMatchObject({
      code: "OCTOPII_TOO_LARGE",
      message: expect.stringContaining(`more than ${limit}`),
    });
  });

  it("fails with the error of an upload, and for a body that has been read", async () => {
    const error = new Error("No quorum");
    const request = toRequest(whole, 7);
    await expect(readForm({ upload: () => Promise.reject(error) }, request)).rejects.toBe(error);
    await expect(readForm(files, request)).rejects.toThrow("body has been used");
  });
});

type Route = (request: Request | IncomingMessage) => Promise<Response>;

const frameworks: Record<string, (route: Route) => RequestListener | Promise<RequestListener>> = {
  "node:http": (route) => (request, response) => void sendResponse(response, route(request)),
  Express: (route) =>
    express()
      .use(express.json())
      .post("/", (request, response) => sendResponse(response, route(request))),
  Hono(route) {
    const app = new Hono().onError((error) => toErrorResponse(error));
    app.post("/", (c) => route(c.req.raw));
    const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
    return (request, response) => void listener(request, response);
  },
  async Fastify(route) {
    const app = Fastify().setErrorHandler((error) => toErrorResponse(error));
    app.addContentTypeParser("multipart/form-data", (_request, _body, done) => done(null));
    await app.post("/", ({ raw }) => route(raw)).ready();
    return (request, response) => app.routing(request, response);
  },
};

const node = await startNode();

it("fails with the error of an upload that a node refuses midway", async () => {
  const upload: Files["upload"] = (source, options) =>
    node.files.upload(source, { ...options, maxBytes: 200_000 });
  const request = toRequest(file("a", "x".repeat(2e6)) + file("b", "y") + end, 65_536);
  await expect(readForm({ upload }, request)).rejects.toMatchObject({ code: "OCTOPII_TOO_LARGE" });
});

describe.for(Object.entries(frameworks))("a form in %s", ([, createListener]) => {
  async function serve(maxBytes: number, files: Pick<Files, "upload"> = node.files) {
    const route = vi.fn<Route>(async (request) => {
      const { fields, uploads } = await readForm(files, request, { maxBytes });
      return Response.json({ text: fields.get("text"), uploads });
    });
    return { url: await listen(await createListener(route)), route };
  }

  /** Sends a file of `mebibytes` as fast as the server reads it. */
  function sendFile(url: string, mebibytes: number) {
    const progress = { mebibytes: 0 };
    const block = Buffer.alloc(2 ** 20);
    function* generate() {
      yield fileHead("video.mp4");
      for (; progress.mebibytes < mebibytes; progress.mebibytes++) yield block;
      yield `\r\n${end}`;
    }
    // The server may reset the connection after an early response.
    const request = sendRequest(url, { method: "POST", headers }).on("error", () => undefined);
    onTestFinished(() => void request.destroy());
    Readable.from(generate(), { highWaterMark: 1 }).pipe(request);
    const response = new Promise<IncomingMessage>((resolve) => request.on("response", resolve));
    return { progress, response };
  }

  it("uploads its files to a node", async () => {
    const { url } = await serve(2e6);
    const body = new FormData();
    const content = "photo".repeat(200_000);
    body.append("photo", new File([content], "Köln.jpg", { type: "image/jpeg" }));
    body.append("text", "Hello");
    const form = await (await fetch(url, { method: "POST", body })).json();
    const upload = {
      field: "photo",
      file: expect.any(String),
      name: "Köln.jpg",
      type: "image/jpeg",
    };
    expect(form).toEqual({ text: "Hello", uploads: [upload] });
    const [stored] = (form as { uploads: [FormUpload] }).uploads;
    expect(await text(await node.files.open(stored.file))).toBe(content);
  });

  it("is read only as fast as its upload", async () => {
    const mayRead = Promise.withResolvers<void>();
    const upload = vi.fn(async (source: unknown) => {
      await mayRead.promise;
      let bytes = 0;
      for await (const chunk of source as Readable) bytes += chunk.length;
      return String(bytes);
    });
    const { progress, response } = sendFile((await serve(1e9, { upload })).url, 100);
    await vi.waitFor(() => expect(upload).toHaveBeenCalled(), waitLimit);
    for (let before = -1; before !== progress.mebibytes; await sleep(100))
      before = progress.mebibytes;
    // The sockets' buffers hold several MiB.
    expect(progress.mebibytes).toBeLessThan(50);
    mayRead.resolve();
    expect(await json(await response)).toMatchObject({ uploads: [{ file: `${100 * 2 ** 20}` }] });
  });

  it("gets 413 before its end, with or without a length", async () => {
    const { url } = await serve(1e6);
    expect((await sendFile(url, Infinity).response).statusCode).toBe(413);
    const request = sendRequest(url, {
      method: "POST",
      headers: { ...headers, "content-length": 2e6 },
    });
    request.on("error", () => undefined).flushHeaders();
    expect((await once(request, "response"))[0].statusCode).toBe(413);
    request.destroy();
  });

  it("gets 400 if it is cut, malformed or not a form", async () => {
    const { url } = await serve(1e6);
    const post = async (body: string, type = headers["content-type"]) =>
      (await fetch(url, { method: "POST", body, headers: { "content-type": type } })).status;
    for (const body of ["", fileHead("a") + "x".repeat(300_000), `--edge\r\n\r\nx\r\n${end}`])
      expect(await post(body)).toBe(400);
    for (const type of ["application/json", "multipart/form-data"])
      expect(await post("{}", type)).toBe(400);
  });

  it("ends its upload when the sender disconnects", async () => {
    const upload = vi.fn(node.files.upload.bind(node.files));
    const { url, route } = await serve(1e6, { upload });
    const request = sendRequest(url, { method: "POST", headers }).on("error", () => undefined);
    request.write(fileHead("a") + "x".repeat(300_000));
    await vi.waitFor(() => expect(upload).toHaveBeenCalled(), waitLimit);
    request.destroy();
    await expect(route.mock.results[0]?.value).rejects.toThrow("before its closing boundary");
    await expect(upload.mock.results[0]?.value).rejects.toThrow();
  });
});

it("gives a store's comment its files, a job their content, and a feed the result", async () => {
  type Comment = { text: string | null; uploads: FormUpload[] };
  const activity = topic<string>("activity");
  const shrink = (content: Readable) => content.map((bytes: Buffer) => bytes.subarray(0, 1));
  const tracker = defineStore({
    name: "tracker",
    include: [activity],
    tables: { comments: table<Comment>(), thumbnails: table<string>() },
    commands: {
      addComment({ db, enqueue }, comment: Comment) {
        db.comments.set("first", comment);
        for (const { file } of comment.uploads) enqueue("shrink", file);
      },
      setThumbnail(context, thumbnail: string) {
        context.db.thumbnails.set("first", thumbnail);
        activity.append(context, thumbnail);
      },
    },
    jobs: {
      async shrink(file: string, context): Promise<void> {
        const thumbnail = await context.files.upload(shrink(await context.files.open(file)));
        await context.complete.setThumbnail(thumbnail);
      },
    },
  });
  await using store = await testStore(tracker);
  const request = toRequest(field("text", "See") + file("a.png", "photo") + end);
  request.headers.set("Last-Event-ID", "0-0");

  const { fields, uploads } = await readForm(store.files, request, { maxBytes: 25e6 });
  await store.commands.addComment({ text: fields.get("text"), uploads });
  await store.advance(2 * 86_400_000);
  const response = toEventStream(activity.events(store, request.headers.get("Last-Event-ID")));

  expect(await text(await store.files.open(uploads[0]?.file as string))).toBe("photo");
  const events = (response.body as ReadableStream).pipeThrough(new TextDecoderStream());
  const event = await Readable.from(events).find((one: string) => one.includes("data: "));
  const thumbnail = JSON.parse(String(event).split("data: ")[1] as string);
  expect(await text(await store.files.open(thumbnail))).toBe("p");
});
