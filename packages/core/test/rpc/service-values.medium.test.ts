import { PassThrough } from "node:stream";
import { buffer } from "node:stream/consumers";
import {
  bytesCodec,
  clientStream,
  createServiceClient,
  defineOneWay,
  defineService,
  serverStream,
  unary,
} from "@octopii/rpc";
import {
  byteValues,
  failingSources,
  type OpenSource,
  readableSources,
  readWithPipeline,
} from "@octopii/test-helpers/node-values";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import { connect, createNode, keyValueStore, type Node } from "../../src/index.ts";

const raw = { request: bytesCodec, response: bytesCodec };
const files = defineService("files", {
  label: unary(raw),
  upload: clientStream(raw),
  download: serverStream({ response: bytesCodec }),
});
const note = defineOneWay("files.note", bytesCodec);

/** Starts two nodes that serve `files`, and returns each way to call one. */
async function start() {
  const cluster = await createRealCluster({ size: 2 });
  const nodes = await cluster.start((options) =>
    createNode({ ...options, tickMs: 20 }, { stateMachine: keyValueStore() }),
  );
  const state = { open: (() => undefined) as unknown as OpenSource };
  for (const node of nodes)
    node.serve(
      files,
      {
        label: (bytes, { metadata }) => Uint8Array.of(...bytes, Number(metadata.label)),
        upload: (chunks) => buffer(chunks),
        download: () => state.open(),
      },
      { callers: "read-only" },
    );
  const [one, two] = nodes as [Node, Node];
  const credentials = await cluster.issueClient();
  const client = await connect({ addresses: cluster.addresses, credentials, transport: "tcp" });
  onTestFinished(() => client.close());
  const callers = Object.entries({
    "another member": one.service(files, 2),
    "the node itself": one.service(files, 1),
    "a client": createServiceClient(client, files),
  });
  return { directory: cluster.root, state, one, two, callers };
}

it("sends the sources of Node.js in both directions as pipeline() does", async () => {
  const { directory, state, callers } = await start();
  // The tests of `@octopii/rpc` cover the other sources.
  const selected = Object.entries(readableSources).filter(([name]) =>
    /empty|listener|readline|fetch/.test(name),
  );
  for (const [source, prepare] of selected) {
    const expected = await readWithPipeline(prepare, directory);
    for (const [way, caller] of callers) {
      const open = await prepare(directory);
      expect(expected.equals(await caller.upload(open())), `${source} to ${way}`).toBe(true);
      state.open = await prepare(directory);
      expect(expected.equals(await buffer(caller.download())), `${source} from ${way}`).toBe(true);
    }
  }
  const code = expect.stringMatching(/^OCTOPII_(INVALID_ARGUMENT|RPC_CANCELLED)$/);
  for (const [source, prepare] of Object.entries(failingSources))
    for (const [way, caller] of callers) {
      const open = await prepare(directory);
      await expect(caller.upload(open()), `${source} to ${way}`).rejects.toMatchObject({ code });
    }
});

it("sends bytes and metadata as they were at the call, and closes unsent requests", async () => {
  const { one, two, callers } = await start();
  const notes = new PassThrough({ objectMode: true });
  two.onNotify(note, (bytes) => void notes.write(bytes));
  const received = notes[Symbol.asyncIterator]();
  for (const create of Object.values(byteValues)) {
    for (const [way, caller] of callers) {
      const bytes = create();
      const metadata = { label: "4" };
      const labeled = caller.label(bytes, { metadata });
      bytes.fill(0);
      metadata.label = "5";
      expect(await labeled, way).toStrictEqual(Uint8Array.of(1, 2, 3, 4));
    }
    const bytes = create();
    expect(one.notify(2, note, bytes)).toBe(true);
    bytes.fill(0);
    expect((await received.next()).value).toStrictEqual(Uint8Array.of(1, 2, 3));
  }
  const requests = new PassThrough();
  const upload = one.service(files, 9).upload(requests, { timeoutMs: 1 });
  await expect(upload).rejects.toMatchObject({ outcome: "failed" });
  expect(requests.destroyed).toBe(true);
});

it("applies the limits of a service to both nodes", async () => {
  const { one, two } = await start();
  const trees = defineService("trees", { echo: unary<unknown, unknown>() });
  const limits = { maxDepth: 100 };
  const tree: unknown = JSON.parse("[".repeat(80) + "]".repeat(80));
  two.serve(trees, { echo: (value) => value }, { limits });
  expect(await one.service(trees, 2, { limits }).echo(tree)).toEqual(tree);
  await expect(one.service(trees, 2).echo(tree)).rejects.toThrow("maxDepth");
});
