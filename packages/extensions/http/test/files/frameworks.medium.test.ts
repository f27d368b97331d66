// The same two routes in each framework: PUT stores a photo, and GET serves it.

import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, type RequestListener, request as sendRequest } from "node:http";
import { json } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import multipart from "@fastify/multipart";
import { getRequestListener } from "@hono/node-server";
import type { Files } from "@octopii/core";
import express, { type ErrorRequestHandler } from "express";
import Fastify from "fastify";
import { Hono } from "hono";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type FileResponseOptions,
  sendResponse,
  toErrorResponse,
  toFileResponse,
} from "../../src/index.ts";
import { album, listen, startNode, waitLimit, watchFiles } from "./support.ts";

interface Backend {
  readonly files: Files;
  readonly client: Pick<ReturnType<typeof album.client>, "setPhoto" | "getPhoto">;
  readonly options?: FileResponseOptions | undefined;
}

const maxBytes = 4_000_000;
const type = "image/jpeg";
const toLimits = (checksum: unknown) => ({
  maxBytes,
  ...(typeof checksum === "string" && { checksum }),
});

function createNodeListener({ files, client, options = { type } }: Backend): RequestListener {
  async function route(request: IncomingMessage): Promise<Response> {
    const id = String(request.url).slice(1);
    if (request.method !== "PUT") {
      const photo = await client.getPhoto(id);
      if (!photo) return new Response(null, { status: 404 });
      return toFileResponse(files, photo, request, options);
    }
    const photo = await files.upload(request, toLimits(request.headers.checksum));
    await client.setPhoto({ id, photo });
    return Response.json({ photo });
  }
  return (request, response) => void sendResponse(response, route(request));
}

function createExpress({ files, client, options = { type } }: Backend): RequestListener {
  const onError: ErrorRequestHandler = (error, _request, response, _next) =>
    sendResponse(response, toErrorResponse(error));
  return express()
    .put("/:id", async (request, response) => {
      const photo = await files.upload(request, toLimits(request.headers.checksum));
      await client.setPhoto({ id: request.params.id, photo });
      response.json({ photo });
    })
    .get("/:id", async (request, response) => {
      const photo = await client.getPhoto(request.params.id);
      if (!photo) return void response.sendStatus(404);
      await sendResponse(response, toFileResponse(files, photo, request, options));
    })
    .use(onError);
}

function createHono({ files, client, options = { type } }: Backend) {
  return new Hono()
    .onError((error) => toErrorResponse(error))
    .put("/:id", async (c) => {
      const photo = await files.upload(c.req.raw, toLimits(c.req.header("checksum")));
      await client.setPhoto({ id: c.req.param("id"), photo });
      return c.json({ photo });
    })
    .get("/:id", async (c) => {
      const photo = await client.getPhoto(c.req.param("id"));
      return photo ? toFileResponse(files, photo, c.req.raw, options) : c.notFound();
    });
}

function createFastify({ files, client, options = { type } }: Backend) {
  type ById = { Params: { id: string } };
  const app = Fastify().setErrorHandler((error) => toErrorResponse(error));
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request, _body, done) => done(null));
  app.register(multipart);
  app.put<ById>("/:id", async ({ raw, params, headers }) => {
    const photo = await files.upload(raw, toLimits(headers.checksum));
    await client.setPhoto({ id: params.id, photo });
    return { photo };
  });
  app.post<ById>("/:id", async (request, reply) => {
    const part = await request.file();
    if (!part) return reply.code(400).send();
    const photo = await files.upload(part.file);
    await client.setPhoto({ id: request.params.id, photo });
    return { photo };
  });
  app.get<ById>("/:id", async (request, reply) => {
    const photo = await client.getPhoto(request.params.id);
    return photo ? toFileResponse(files, photo, request, options) : reply.code(404).send();
  });
  return app;
}

const frameworks = {
  "node:http": createNodeListener,
  Express: createExpress,
  Hono(backend: Backend): RequestListener {
    const listener = getRequestListener(createHono(backend).fetch, {
      overrideGlobalObjects: false,
    });
    return (request, response) => void listener(request, response);
  },
  async Fastify(backend: Backend): Promise<RequestListener> {
    const app = createFastify(backend);
    await app.ready();
    return (request, response) => app.routing(request, response);
  },
};

const node = await startNode();

function muteStderr(): void {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
}

/** Serves the routes on the node, and records how each upload ends. */
async function serve(framework: keyof typeof frameworks, options?: FileResponseOptions) {
  const watched = watchFiles(node.files);
  const upload = vi.fn(node.files.upload);
  const backend = { files: { ...watched, upload }, client: album.client(node), options };
  const url = `${await listen(await frameworks[framework](backend))}/${crypto.randomUUID()}`;
  const countFiles = () => node.status().files?.count ?? 0;
  const countBefore = countFiles();
  async function expectNothingPublished(): Promise<void> {
    await vi.waitUntil(() => upload.mock.settledResults[0]?.type !== "incomplete", waitLimit);
    expect(upload.mock.settledResults).toMatchObject([{ type: "rejected" }]);
    expect((await fetch(url)).status).toBe(404);
    expect(countFiles()).toBe(countBefore);
  }
  /** Sends the start of a body, and disconnects once the route has started the upload. */
  async function disconnect(method: string, headers: Record<string, string>, start: Buffer) {
    // The route has no client left to respond to, and prints the connection's error.
    muteStderr();
    const request = sendRequest(url, { method, headers }).on("error", () => undefined);
    request.write(start);
    await vi.waitUntil(() => upload.mock.calls.length > 0, waitLimit);
    request.destroy();
  }
  return { url, watched, expectNothingPublished, disconnect };
}

/** Uses node:http, which sends a body in chunks unless `headers` has its length. */
async function put(url: string, bytes: Buffer, headers: Record<string, string>) {
  const request = sendRequest(url, {
    method: "PUT",
    headers: { "content-type": type, ...headers },
  });
  // A server may close the connection after an early response.
  request.on("error", () => undefined).write(bytes);
  const [response] = (await once(request.end(), "response")) as [IncomingMessage];
  return { status: response.statusCode, ...((await json(response)) as object) };
}

const framings = {
  "with a length": (size: number) => ({ "content-length": `${size}` }),
  "in chunks": () => ({}),
};

describe.for(Object.keys(frameworks) as (keyof typeof frameworks)[])("in %s", (framework) => {
  describe.for(Object.entries(framings))("an upload %s", ([, frame]) => {
    it.for([0, 3_000_000])("of %i bytes is stored and served", async (size) => {
      const { url, watched } = await serve(framework);
      const bytes = randomBytes(size);
      const checksum = hash("sha256", bytes);
      expect(await put(url, bytes, { ...frame(size), checksum })).toMatchObject({ status: 200 });
      const response = await fetch(url);
      expect(response.headers.get("content-type")).toBe(type);
      expect(response.headers.get("etag")).toContain(checksum);
      expect(bytes.equals(await response.bytes())).toBe(true);
      expect((await fetch(url, { method: "HEAD" })).headers.get("content-length")).toBe(`${size}`);
      expect((await fetch(url, { headers: { "if-none-match": "*" } })).status).toBe(304);
      expect((await fetch(url, { headers: { "if-match": '"other"' } })).status).toBe(412);
      const end = await fetch(url, { headers: { range: "bytes=-5" } });
      expect(bytes.subarray(-5).equals(await end.bytes())).toBe(true);
      await expect.poll(watched.countOpen, waitLimit).toBe(0);
    });

    it.for([maxBytes + 1, 5 * maxBytes])("of %i bytes gets 413", async (size) => {
      const { url, expectNothingPublished } = await serve(framework);
      const result = await put(url, Buffer.alloc(size), frame(size));
      expect(result).toMatchObject({ status: 413, code: "OCTOPII_TOO_LARGE" });
      await expectNothingPublished();
    });

    it("with another checksum gets 400", async () => {
      const { url, expectNothingPublished } = await serve(framework);
      const result = await put(url, randomBytes(2e6), { ...frame(2e6), checksum: "0".repeat(64) });
      expect(result).toMatchObject({ status: 400, code: "OCTOPII_INVALID_INPUT" });
      await expectNothingPublished();
    });

    it("that is cut publishes nothing", async () => {
      const { disconnect, expectNothingPublished } = await serve(framework);
      await disconnect("PUT", { "content-type": type, ...frame(3e6) }, randomBytes(1_500_000));
      await expectNothingPublished();
    });
  });

  it.for([
    ["the tail of a file", Buffer.from("tail"), { "content-range": "bytes 6-9/10" }],
    ["a gzipped file", gzipSync("content"), { "content-encoding": "gzip" }],
    ["a gzipped transfer", gzipSync("content"), { "transfer-encoding": "gzip, chunked" }],
  ] as const)("responds to %s with 400", async ([, body, headers]) => {
    const { url, expectNothingPublished } = await serve(framework);
    const result = await put(url, body, headers);
    expect(result).toMatchObject({ status: 400, code: "OCTOPII_INVALID_INPUT" });
    await expectNothingPublished();
  });

  it("sends a page as a private attachment in UTF-8, and again after its type changes", async () => {
    const options = { type: "text/html" };
    const { url } = await serve(framework, options);
    await put(url, Buffer.from("Grüße"), {});
    const { headers } = await fetch(url, { method: "HEAD" });
    expect(Object.fromEntries(headers)).toMatchObject({
      "cache-control": "private, no-cache, no-transform",
      "content-disposition": "attachment",
      "content-security-policy": "sandbox",
      "content-type": "text/html;charset=utf-8",
    });
    const revalidate = () => fetch(url, { headers: { "if-none-match": `${headers.get("etag")}` } });
    expect((await revalidate()).status).toBe(304);
    options.type = "text/plain";
    expect(await (await revalidate()).text()).toBe("Grüße");
  });

  it("responds with 400 if a record has the name of a file in place of a reference", async () => {
    const { url } = await serve(framework);
    await node.files.put("exports/salaries.csv", Buffer.from("Ada,100"));
    const id = new URL(url).pathname.slice(1);
    await album.client(node).setPhoto({ id, photo: "exports/salaries.csv" });
    const response = await fetch(url);
    expect(response.status).toBe(400);
    expect(await response.text()).not.toMatch(/Ada|salaries/);
  });

  it("closes the file of a download whose client leaves", async () => {
    const { url, watched } = await serve(framework);
    const photo = await node.files.upload(Buffer.alloc(32 << 20));
    await album.client(node).setPhoto({ id: new URL(url).pathname.slice(1), photo });
    const [response] = await once(sendRequest(url).end(), "response");
    expect(watched.countOpen()).toBe(1);
    const log = vi.spyOn(console, "error");
    onTestFinished(() => log.mockRestore());
    response.destroy();
    await expect.poll(watched.countOpen, waitLimit).toBe(0);
    expect(log).not.toHaveBeenCalled();
  });
});

describe("the application's Cache-Control", () => {
  const policy = "private, no-store";
  async function respond(request: IncomingMessage | Request, ownPolicy?: string) {
    const ref = await node.files.upload(Buffer.from("Salary: 1,000"));
    const response = await toFileResponse(node.files, ref, request);
    if (ownPolicy) response.headers.set("cache-control", ownPolicy);
    return response;
  }
  async function readPolicy(listener: RequestListener) {
    const response = await fetch(await listen(listener));
    expect(await response.text()).toBe("Salary: 1,000");
    return response.headers.get("cache-control");
  }

  it("is kept in node:http and Express, where it gains no-transform", async () => {
    const plain: RequestListener = (request, response) =>
      void sendResponse(response.setHeader("Cache-Control", policy), respond(request));
    const app = express()
      .use((_request, response, next) => {
        response.set("Cache-Control", policy);
        next();
      })
      .get("/", (request, response) => sendResponse(response, respond(request)));
    for (const listener of [plain, app])
      expect(await readPolicy(listener)).toBe(`${policy}, no-transform`);
  });

  it("yields to one that the route sets on the response", async () => {
    const listener: RequestListener = (request, response) =>
      void sendResponse(response.setHeader("Cache-Control", "public"), respond(request, policy));
    expect(await readPolicy(listener)).toBe(policy);
  });

  it("is sent by Hono and Fastify if the route sets it on the response", async () => {
    const hono = new Hono().get("/", (c) => respond(c.req.raw, policy));
    const listener = getRequestListener(hono.fetch, { overrideGlobalObjects: false });
    const fastify = Fastify().get("/", (request) => respond(request.raw, policy));
    await fastify.ready();
    expect(await readPolicy((request, response) => void listener(request, response))).toBe(policy);
    expect(await readPolicy((request, response) => fastify.routing(request, response))).toBe(
      policy,
    );
  });
});

describe("a form in Fastify, with the default limit of 1 MiB", () => {
  const headers = { "content-type": "multipart/form-data; boundary=edge" };
  const partStart = '--edge\r\nContent-Disposition: form-data; name="a"; filename="a.jpg"\r\n\r\n';
  const unfinished = Buffer.concat([Buffer.from(partStart), Buffer.alloc(500_000)]);
  function post(url: string, bytes: Buffer<ArrayBuffer>) {
    const body = new FormData();
    body.set("photo", new File([bytes], "a.jpg"));
    return fetch(url, { method: "POST", body });
  }

  it("is stored below the limit", async () => {
    const { url } = await serve("Fastify");
    const bytes = randomBytes(1_000_000);
    expect((await post(url, bytes)).status).toBe(200);
    expect(bytes.equals(await (await fetch(url)).bytes())).toBe(true);
  });

  it("gets 400 above the limit", async () => {
    const { url, expectNothingPublished } = await serve("Fastify");
    const response = await post(url, randomBytes(3_000_000));
    expect(response.status).toBe(400);
    expect(await response.json()).toMatchObject({ message: expect.stringContaining("truncated") });
    await expectNothingPublished();
  });

  it("publishes nothing if its client disconnects", async () => {
    const { disconnect, expectNothingPublished } = await serve("Fastify");
    await disconnect("POST", headers, unfinished);
    await expectNothingPublished();
  });

  it("publishes nothing if it lacks its last boundary", async () => {
    const { url, expectNothingPublished } = await serve("Fastify");
    muteStderr();
    // The parser's error has no code or status by which `toErrorResponse` could recognize it.
    expect((await fetch(url, { method: "POST", headers, body: unfinished })).ok).toBe(false);
    await expectNothingPublished();
  });
});

describe("on testClient(), without a node or a port", () => {
  function createBackend(): Backend {
    const client = album.testClient();
    return { client, files: client.files };
  }

  it("runs the routes of Hono", async () => {
    const app = createHono(createBackend());
    const upload = (body: string | Buffer<ArrayBuffer>, headers = {}) =>
      app.request("/tea", { method: "PUT", body, headers });
    expect((await upload("0123456789")).status).toBe(200);
    expect((await upload(Buffer.alloc(maxBytes + 1))).status).toBe(413);
    expect((await upload("other", { checksum: "0".repeat(64) })).status).toBe(400);
    const response = await app.request("/tea", { headers: { range: "bytes=2-4" } });
    expect([response.status, await response.text()]).toEqual([206, "234"]);
  });

  it("runs the routes of Fastify", async () => {
    const app = createFastify(createBackend());
    const upload = (body: string | Buffer) =>
      app.inject({ method: "PUT", url: "/tea", body, headers: { "content-type": type } });
    expect((await upload("0123456789")).statusCode).toBe(200);
    expect((await upload(Buffer.alloc(maxBytes + 1))).statusCode).toBe(413);
    const response = await app.inject({ url: "/tea", headers: { range: "bytes=2-4" } });
    expect([response.statusCode, response.body]).toEqual([206, "234"]);
  });
});
