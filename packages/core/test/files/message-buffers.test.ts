import { randomBytes } from "node:crypto";
import { createRpc } from "@octopii/rpc";
import { createTcpTransport } from "@octopii/transport-tcp";
import { expect, it, onTestFinished } from "vitest";
import { createCluster } from "../../../internal/transport-common/test/support/cluster.ts";
import { createPairConnector } from "../../../internal/transport-common/test/support/nodes.ts";
import {
  freeMessage,
  handOver,
  openFileMethod,
  putFileMethod,
} from "../../src/protocol/file-methods.ts";

const sizes = [1, 8_191, 8_192, 9_000, 9_000, 16_384, 65_536, 65_537, 262_144, 5, 1_048_576];

async function connect() {
  const pair = await createPairConnector(createTcpTransport)(await createCluster());
  onTestFinished(() => pair.close());
  const server = createRpc();
  server.serve(pair.acceptor);
  return { router: server.router, client: createRpc().client(pair.dialer) };
}

/** Copies each message and frees it, as the writer of a file does. */
async function copyAndFree(messages: AsyncIterable<unknown>): Promise<Buffer> {
  const copies: Buffer[] = [];
  for await (const message of messages as AsyncIterable<Uint8Array>) {
    const copy = Buffer.from(message);
    copies.push(copy);
    freeMessage(message);
    expect(message.length).toBe(copy.length < 8_192 ? copy.length : 0);
  }
  return Buffer.concat(copies);
}

it("frees a buffer that is handed over only after all of its messages are sent", async () => {
  const { router, client } = await connect();
  const blocks = sizes.map((size) => new Uint8Array(randomBytes(2 * size + 4)));
  const expected = Buffer.concat(blocks.map((block) => block.subarray(0, -4)));
  router.handleStream<unknown, unknown>(openFileMethod, async function* () {
    for (const [index, block] of blocks.entries()) {
      yield block.subarray(0, sizes[index]);
      yield handOver(block.subarray(sizes[index], -4));
    }
  });
  const received = await copyAndFree(client.stream(openFileMethod, []));
  expect(received.equals(expected)).toBe(true);
  const large = blocks.filter((_, index) => (sizes[index] ?? 0) >= 16_384);
  await expect.poll(() => large.map(({ length }) => length)).toEqual(large.map(() => 0));
});

it("leaves the bytes of a put to their owner, who may reuse them", async () => {
  const { router, client } = await connect();
  const received = Promise.withResolvers<Buffer>();
  router.handleStream(putFileMethod, async function* (requests) {
    received.resolve(await copyAndFree(requests));
    yield* [];
  });
  const buffer = new Uint8Array(1_048_576);
  function* source() {
    for (const [index, size] of sizes.entries()) yield buffer.fill(index).subarray(0, size);
  }
  await Array.fromAsync(client.stream(putFileMethod, source()));
  const expected = Buffer.concat(sizes.map((size, index) => Buffer.alloc(size, index)));
  expect((await received.promise).equals(expected)).toBe(true);
  expect(buffer.length).toBe(1_048_576);
});
