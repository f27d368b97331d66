import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { expect, it, onTestFinished } from "vitest";
import {
  bidiStream,
  bytesCodec,
  createServiceClient,
  defineService,
  registerService,
} from "../../src/index.ts";
import { createHarness } from "../support/harness.ts";

const tunnel = defineService("tunnel", {
  forward: bidiStream({ request: bytesCodec, response: bytesCodec }),
});

/** Forwards an idle socket, and returns once the call has ended with its last response unread. */
async function forwardSocket(finish: () => void) {
  const listener = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void listener.close());
  await once(listener, "listening");
  const peer = connect((listener.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(() => void peer.destroy());
  const [socket] = (await once(listener, "connection")) as [Socket];

  const { server, client, time } = createHarness();
  registerService(server.router, tunnel, {
    async *forward() {
      yield Buffer.from("first");
      yield Buffer.from("last");
      finish();
    },
  });
  const responses = createServiceClient(client, tunnel).forward(socket);
  const first = responses[Symbol.asyncIterator]().next();
  await time.settle();
  await first;
  return { peer, socket, responses };
}

it("keeps a socket open for the responses of a call that has succeeded", async () => {
  const { peer, socket, responses } = await forwardSocket(() => undefined);
  await pipeline(responses, socket);
  expect(await text(peer)).toBe("last");
});

it("destroys that socket when it receives more data", async () => {
  const { peer, socket } = await forwardSocket(() => undefined);
  expect(socket.destroyed).toBe(false);
  peer.write("more");
  await once(socket, "close");
});

it("destroys the socket of a call that has failed", async () => {
  const { socket } = await forwardSocket(() => {
    throw new Error("The upstream server failed");
  });
  expect(socket.destroyed).toBe(true);
});
