import { Readable } from "node:stream";
import { describe, expect, it, vi } from "vitest";
import type { FileSource, UploadOptions } from "../../src/types/files.ts";
import { createContent, readAll, sha256, startFiles } from "./support.ts";

const invalid = { code: "OCTOPII_INVALID_INPUT", outcome: "failed" };
const tooLarge = { code: "OCTOPII_TOO_LARGE", outcome: "failed" };
const post = (body: RequestInit["body"], headers = {}): Request =>
  new Request("http://localhost/", {
    method: "POST",
    body,
    headers,
    duplex: "half",
  } as RequestInit);

async function* stream(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 30_000) yield bytes.subarray(at, at + 30_000);
}

/** Acts as a file's stream of busboy, which learns of the cut only at its end. */
function cut(bytes: Uint8Array): Readable {
  async function* read() {
    yield* stream(bytes);
    part.truncated = true;
  }
  const part = Object.assign(Readable.from(read()), { truncated: false });
  return part;
}

describe.each(["follower", "client"])("a source on a %s", (caller) => {
  async function setUp() {
    const cluster = await startFiles({ dependencies: { allowFileClients: true } });
    const { files } = caller === "client" ? cluster.connect() : cluster.follower();
    return { ...cluster, files };
  }

  it.each([100, 200_000])("is a Blob, a File or a Request of %i bytes", async (size) => {
    const { run, files } = await setUp();
    const bytes = Buffer.from(createContent(size));
    const options = { size, maxBytes: size, checksum: sha256(bytes).toUpperCase() };
    const sources = [
      bytes,
      stream(bytes),
      new Blob([bytes]),
      new File([bytes], "a.bin"),
      post(bytes, { "Content-Length": `${size}` }),
      post(bytes, { "Content-Encoding": "identity", "Transfer-Encoding": "chunked" }),
      post(bytes, { "Content-Length": `${size}`, "Content-Range": `bytes 0-${size - 1}/${size}` }),
      // A response that its HTTP client has decompressed.
      Object.assign(Readable.from([bytes]), {
        httpVersion: "1.1",
        headers: { "content-length": "1", "content-encoding": "gzip" },
      }),
    ];
    for (const [at, source] of sources.entries()) {
      await run(files.put(`${at}`, source, options));
      expect(sha256(await run(readAll(files, `${at}`)))).toBe(sha256(bytes));
    }
    expect(await run(files.put("empty", post(null)))).toMatchObject({ size: 0 });
  });

  it.each([100, 200_000])("publishes nothing of %i bytes that fail a check", async (size) => {
    const { run, files, world, countCopies } = await setUp();
    const bytes = Buffer.from(createContent(size));
    const checks: [UploadOptions, object][] = [
      [{ maxBytes: size - 1 }, tooLarge],
      [{ size: size - 1 }, invalid],
      [{ size: size + 1 }, invalid],
      [{ checksum: sha256(bytes.subarray(1)) }, invalid],
    ];
    const expectRefusal = (source: FileSource, options: UploadOptions, error: object) =>
      expect(run(files.put("f", source, options))).rejects.toMatchObject(error);
    for (const [options, error] of checks)
      for (const source of [bytes, stream(bytes), new Blob([bytes]), post(bytes)])
        await expectRefusal(source, options, error);
    await expectRefusal(cut(bytes), {}, invalid);
    await expectRefusal(post(bytes, { "Content-Length": `${size + 1}` }), {}, invalid);
    await expectRefusal(post(null), { size }, invalid);
    await world.runFor(4_000);
    expect(await run(files.list())).toEqual([]);
    expect(countCopies()).toEqual([0, 0, 0]);
  });

  it("is refused before it is read if its size is known to be too large", async () => {
    const { files } = await setUp();
    const pull = vi.fn<() => void>();
    const request = post(new ReadableStream({ pull }, { highWaterMark: 0 }), {
      "Content-Length": "11",
    });
    const silent = () => new Readable({ read: () => undefined });
    const message = Object.assign(silent(), {
      httpVersion: "1.1",
      headers: { "content-length": "11" },
    });
    const options = { maxBytes: 10 };
    await expect(files.put("f", request, options)).rejects.toMatchObject(tooLarge);
    await expect(files.put("f", message, options)).rejects.toMatchObject(tooLarge);
    await expect(files.put("f", silent(), { ...options, size: 11 })).rejects.toMatchObject(
      tooLarge,
    );
    expect(pull).not.toHaveBeenCalled();
    expect(request.bodyUsed).toBe(false);
  });

  it("is no request with a part of a file, or with an encoded one", async () => {
    const { run, files } = await setUp();
    const refused: [headers: Record<string, string>, text: string][] = [
      [{ "content-range": "bytes 6-9/10" }, "only a part"],
      [{ "content-range": "bytes 0-3/10" }, "only a part"],
      [{ "content-range": "bytes 0-3/*" }, "only a part"],
      [{ "content-range": "bytes 0-9/10" }, "only a part"],
      [{ "content-encoding": "gzip" }, '"gzip"'],
      [{ "content-encoding": "identity, br" }, '"br"'],
      [{ "transfer-encoding": "gzip, chunked" }, '"gzip"'],
    ];
    for (const [extra, text] of refused) {
      const headers = { "content-length": "4", ...extra };
      const body = Readable.from([Buffer.from("tail")]);
      const message = Object.assign(body, { httpVersion: "1.1", method: "PUT", headers });
      const error = { ...invalid, message: expect.stringContaining(text) };
      for (const request of [post("tail", headers), message])
        await expect(files.put("f", request)).rejects.toMatchObject(error);
    }
    expect(await run(files.list())).toEqual([]);
    const encoded = post("tail", { "content-encoding": "gzip" });
    expect(await run(files.put("f", encoded.body as FileSource))).toMatchObject({ size: 4 });
  });

  it("is no used body, form, response or string", async () => {
    const { files } = await setUp();
    const used = post("text");
    await used.text();
    const locked = post("text");
    locked.body?.getReader();
    const form = Object.assign(Readable.from([Buffer.from("--edge--")]), {
      httpVersion: "1.1",
      method: "POST",
      headers: { "content-type": "multipart/form-data; boundary=edge" },
    });
    for (const request of [used, locked, post(new FormData()), form])
      await expect(files.put("f", request)).rejects.toMatchObject(invalid);
    for (const source of ["photo.jpg", new Response("Not found", { status: 404 }), null])
      await expect(files.put("f", source as never)).rejects.toThrow(TypeError);
    await expect(files.put("f", post(""), { checksum: "abc" })).rejects.toThrow(TypeError);
  });
});
