import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { clientStream, connect, defineService, serve, unary } from "../../src/index.ts";

const service = defineService("app", {
  echo: unary<number, number>(),
  download: unary<number, Uint8Array>({ idempotent: true }),
  upload: clientStream<Uint8Array, number>(),
});
/** Only the deadline differs from the defaults, because the machine may be busy. */
const patient = { timeoutMs: 120_000 };
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);

describe.each([
  ["TCP", "tcp"],
  ["QUIC", "quic"],
] as const)("a burst on %s", { timeout: 180_000 }, (_, transport) => {
  async function start() {
    const certificates = mkdtempSync(join(tmpdir(), "octopii-rpc-"));
    onTestFinished(() => rm(certificates, { recursive: true, maxRetries: 5 }));
    const options = { dev: true, certificates, transport };
    const lastStarted = Promise.withResolvers<void>();
    async function download(id: number): Promise<Uint8Array> {
      if (id === 49) lastStarted.resolve();
      await lastStarted.promise;
      return new Uint8Array(2 * 1024 * 1024).fill(id);
    }
    const lastUploadStarted = Promise.withResolvers<void>();
    let uploads = 0;
    async function upload(chunks: AsyncIterable<Uint8Array>): Promise<number> {
      uploads += 1;
      if (uploads === 400) lastUploadStarted.resolve();
      await lastUploadStarted.promise;
      let bytes = 0;
      for await (const chunk of chunks) bytes += chunk.length;
      return bytes;
    }
    const handlers = { echo: (value: number) => value, download, upload };
    const server = await serve(service, handlers, { ...options, address: "127.0.0.1:0" });
    onTestFinished(() => server.close());
    const client = await connect(service, { ...options, addresses: [server.address] });
    onTestFinished(() => client.close());
    return client;
  }

  it("completes 20,000 calls", async () => {
    const client = await start();
    const values = numbers(20_000);
    expect(await Promise.all(values.map((value) => client.echo(value, patient)))).toEqual(values);
  });

  it("completes 400 uploads of 1 MiB whose handlers wait", async () => {
    const client = await start();
    const chunks = Array<Uint8Array>(16).fill(new Uint8Array(64 * 1024));
    const sizes = await Promise.all(numbers(400).map(() => client.upload(chunks, patient)));
    expect(sizes).toEqual(Array(400).fill(1024 * 1024));
  });

  it("completes 50 idempotent downloads of 2 MiB", async () => {
    const client = await start();
    const documents = await Promise.all(numbers(50).map((id) => client.download(id, patient)));
    expect(documents.map((bytes) => bytes.at(-1))).toEqual(numbers(50));
  });
});
