import { randomBytes } from "node:crypto";
import { createRpc } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createClient, createNode, keyValueClient, keyValueStore } from "../../src/index.ts";
import { bytesMethod } from "../support/bytes-method.ts";
import { type BufferHabit, createCustomNetwork } from "../support/custom-transport.ts";

const cluster = "reef";
const identify = (nodeId: number) => ({ name: `node-${nodeId}`, cluster, nodeId });
const options = { timeoutMs: 20_000 };
const readBuffer = Buffer.alloc(64 * 1024);

function mask(bytes: Uint8Array): Uint8Array {
  for (const [at, byte] of bytes.entries()) bytes[at] = byte ^ 0x5a;
  return bytes;
}

const keep = (bytes: Uint8Array) => bytes;
const reuse = (bytes: Uint8Array) => readBuffer.subarray(0, Buffer.from(bytes).copy(readBuffer));
const transfer = (chunk: Uint8Array) =>
  structuredClone(chunk, { transfer: [chunk.buffer as ArrayBuffer] });

const habits: Record<string, BufferHabit> = {
  "returns pooled Buffers": { send: keep, receive: (bytes) => Buffer.from(bytes) },
  "reuses its read buffer": { send: keep, receive: reuse },
  "masks written chunks in place": { send: mask, receive: (bytes) => mask(Buffer.from(bytes)) },
  "transfers written chunks": { send: transfer, receive: keep },
};

const createValues = () =>
  [3, 500, 20_000, 70_000].map((size) => new Uint8Array(randomBytes(size)));

/** Also compares the class, and is much faster than `toEqual` on the bytes. */
const describeBytes = (values: readonly (Uint8Array | null | undefined)[]) =>
  values.map((bytes) => `${bytes?.constructor.name} ${Buffer.from(bytes ?? []).toString("hex")}`);

describe("a custom transport", () => {
  it.for(Object.entries(habits))("carries calls and transfers if it %s", async ([, habit]) => {
    const createTransport = createCustomNetwork(habit);
    const [rpc, lane, echo] = [createRpc(), createShippingLane(), bytesMethod("echo")];
    onTestFinished(async () => void (await Promise.all([rpc.close(), lane.close()])));
    rpc.router.handle(echo, async (bytes) => bytes);
    const received: Uint8Array[] = [];
    lane.onOffer = async (offer) => {
      const { data } = await offer.toMemory({ maxBytes: 100_000 });
      received.push(new Uint8Array(data.buffer, data.byteOffset, data.length));
    };
    await createTransport(identify(1)).listen({
      address: "server:1",
      onConnection(connection) {
        connection.onStream = (stream) =>
          rpc.acceptStream(stream, connection) || lane.acceptStream(stream, connection);
      },
    });
    const connection = await createTransport(identify(2)).connect("server:1");
    const values = createValues();
    const expected = describeBytes(values);
    const client = rpc.client(connection);
    const responses = await Promise.all(values.map((value) => client.call(echo, value, options)));
    for (const value of values) await lane.sendBytes(connection, value, { name: "value" });
    await vi.waitUntil(() => received.length === values.length, options.timeoutMs);
    for (const actual of [values, responses, received])
      expect(describeBytes(actual)).toEqual(expected);
  });

  it("replicates a client's writes to every node if it does all of that", async () => {
    const createTransport = createCustomNetwork({
      send: (chunk) => transfer(mask(chunk)),
      receive: (bytes) => mask(reuse(bytes)),
    });
    const real = await createRealCluster({ cluster });
    const nodes = await real.start(({ id, members, directory }) =>
      createNode(
        { cluster, id, members, directory, tickMs: 20 },
        { stateMachine: keyValueStore(), transport: createTransport(identify(id)) },
      ),
    );
    const transport = createTransport({ name: "ada", cluster, nodeId: null, role: "admin" });
    const client = createClient({ addresses: real.addresses }, { transport });
    onTestFinished(() => client.close());
    const values = createValues();
    const expected = describeBytes(values);
    await Promise.all(
      values.map((value, at) => keyValueClient(client).put(`${at}`, value, options)),
    );
    for (const node of nodes) {
      const reads = values.map((_, at) => keyValueClient(node).get(`${at}`, options));
      expect(describeBytes(await Promise.all(reads))).toEqual(expected);
    }
  });
});
