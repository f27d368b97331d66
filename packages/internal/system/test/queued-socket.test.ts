import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { HandshakeQueue, QueuedSocket } from "../src/index.ts";

it("ends a handshake at its size limit, even if the reader frees each chunk", async () => {
  const queue = new HandshakeQueue();
  const tcp = Object.assign(new PassThrough(), { bytesRead: 0 }).on("error", () => undefined);
  const free = ({ buffer }: Buffer<ArrayBuffer>) => structuredClone(buffer, { transfer: [buffer] });
  new QueuedSocket(tcp, queue).on("data", free);
  await new Promise(setImmediate);
  const chunk = Buffer.alloc(queue.maxBytes);
  tcp.write(chunk);
  while (chunk.length > 0) await new Promise(setImmediate);
  expect(tcp.errored?.message).toContain("the handshake exceeds 16384 bytes");
});
