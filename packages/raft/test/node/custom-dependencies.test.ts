import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import type {
  LogStorage,
  PeerNetwork,
  SnapshotStorage,
  SnapshotWriter,
  StoredLog,
} from "../../src/index.ts";
import { createRecordingLogger, Group } from "./group.ts";

/** Returns `target` with some of its methods replaced, by any value. */
function override<Target extends object>(target: Target, methods: object): Target {
  const get = (_target: Target, name: string) =>
    Reflect.get(methods, name) ?? (Reflect.get(target, name) as () => unknown)?.bind(target);
  return new Proxy(target, { get });
}

describe("a log storage", () => {
  const changeEntries = (change: object) => (log: LogStorage) => ({
    read: async (...all: Parameters<LogStorage["read"]>) =>
      (await log.read(...all)).map((entry) => ({ ...entry, ...change })),
  });
  const readOneMore = (log: LogStorage) => ({
    async read(group: number, from: number, to: number) {
      const entries = await log.read(group, from, to, Infinity);
      return [...entries, { ...entries.at(-1), index: to + 1 }];
    },
  });
  const changeLog = (change: (stored: StoredLog) => object) => (log: LogStorage) => ({
    async load(group: number) {
      const stored = await log.load(group);
      return { ...stored, ...change(stored) };
    },
  });

  it.each<[string, (log: LogStorage) => object]>([
    ["an entry's kind must be", changeEntries({ kind: undefined })],
    ["an entry's term must be", changeEntries({ term: "1" })],
    ["an entry's index must be", changeEntries({ index: "1" })],
    ["an entry's data must be", changeEntries({ data: new ArrayBuffer(1) })],
    ["entry 1 in place of entry 2", changeEntries({ index: 1 })],
    ["the requested range ends at entry", readOneMore],
    ["lastIndex must be", changeLog(({ lastIndex }) => ({ lastIndex: BigInt(lastIndex) }))],
    ["terms[].term must be", changeLog(() => ({ terms: [{ firstIndex: 0, term: "0" }] }))],
    [
      "hardState.currentTerm must be",
      changeLog(({ hardState }) => ({ hardState: { ...hardState, currentTerm: "1" } })),
    ],
    ["append(): its result must be a Promise", () => ({ append: () => ({ changes: 1 }) })],
  ])("fails the node with: %s", async (message, change) => {
    const group = await Group.open({ voters: [1] });
    await group.write(await group.elect(1), 2);
    await group.member(1).crash();
    const run = async (): Promise<void> => {
      const { node } = await group.start(1, {}, ({ storage }) => ({
        storage: override(storage, change(storage)),
      }));
      await group.until(() => node.stoppedBy !== null);
      throw node.stoppedBy;
    };
    await expect(run()).rejects.toThrow(message);
  });
});

describe("a snapshot storage", () => {
  type Change = (storage: SnapshotStorage) => object;

  async function* reuseBuffer(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
    const reused = Buffer.alloc(1);
    for (const byte of bytes) yield reused.fill(byte);
  }
  const changeRead =
    (convert: (bytes: Buffer) => AsyncIterable<unknown>): Change =>
    (storage) => ({
      async *read(group: number, index: number) {
        yield* convert(await buffer(storage.read(group, index)));
      },
    });
  const changeWriter =
    (change: (writer: SnapshotWriter) => object): Change =>
    (storage) => ({
      async create(...all: Parameters<SnapshotStorage["create"]>) {
        const writer = await storage.create(...all);
        return override(writer, change(writer));
      },
    });
  function writeAtCommit(writer: SnapshotWriter): object {
    const kept: Uint8Array[] = [];
    const commit = () => writer.write(Buffer.concat(kept)).then(() => writer.commit());
    return { write: (chunk: Uint8Array) => kept.push(chunk), commit };
  }

  /** Takes a snapshot of "rows", and returns the state after a restart. */
  async function snapshotAndRestart(change: Change): Promise<string> {
    let restored = "";
    const group = await Group.open({
      voters: [1],
      dependencies: (_id, { snapshots }) => ({
        snapshots: override(snapshots as SnapshotStorage, change(snapshots as SnapshotStorage)),
        stateMachine: {
          apply: () => [],
          snapshot: () => ({ chunks: reuseBuffer(Buffer.from("rows")) }),
          async restore(chunks) {
            restored = String(await buffer(chunks));
          },
        },
      }),
    });
    const leader = await group.elect(1);
    await group.waitFor(leader.node.snapshot());
    await group.advance(5);
    expect(leader.node.stoppedBy).toBeNull();
    await leader.crash();
    await group.start(1);
    return restored;
  }

  it.each<[string, Change]>([
    ["reads into one buffer", changeRead(reuseBuffer)],
    ["returns a stream", (storage) => ({ read: () => Readable.from(storage.read(0, 1)) })],
    ["keeps the chunks until the commit", changeWriter(writeAtCommit)],
    ["aborts synchronously", changeWriter(() => ({ abort: () => undefined }))],
    ["removes synchronously", () => ({ removeBelow: () => undefined })],
  ])("works if it %s", async (_what, change) => {
    expect(await snapshotAndRestart(change)).toBe("rows");
  });

  it.each<[string, Change]>([
    ["read() must be a Uint8Array, got string", changeRead((all) => Readable.from(String(all)))],
    ["returned a Promise", (storage) => ({ read: async () => text(storage.read(0, 1)) })],
    ["ENOENT", () => ({ read: () => createReadStream(new URL("missing", import.meta.url)) })],
    ["was destroyed", () => ({ read: () => Readable.from([]).destroy() })],
    ["commit(): its result must be", changeWriter(() => ({ commit: () => undefined }))],
    [
      "a snapshot's index must be",
      (storage) => ({
        list: async () => (await storage.list(0)).map((one) => ({ ...one, index: "1" })),
      }),
    ],
  ])("fails with: %s", async (message, change) => {
    await expect(snapshotAndRestart(change)).rejects.toThrow(message);
  });
});

it.each<[string, (network: PeerNetwork) => Partial<PeerNetwork>]>([
  [
    "sends JSON",
    (network) => ({ send: (to, all) => network.send(to, JSON.parse(JSON.stringify(all))) }),
  ],
  [
    "passes the sender's ID as text",
    (network) => ({
      attach: (group, receiver) =>
        network.attach(group, {
          ...receiver,
          receive: (from, all) => receiver.receive(String(from) as never, all),
        }),
    }),
  ],
])("warns once if the network %s", async (_what, change) => {
  const { logger, warnings } = createRecordingLogger();
  const group = await Group.open({
    voters: [1, 2],
    dependencies: (id, { network }) => ({
      network: { ...network, ...change(network) },
      ...(id === 2 && { logger }),
    }),
  });
  group.member(1).node.campaign();
  await group.advance(500);
  expect(warnings.filter(({ message }) => message.includes("encodeMessages()"))).toHaveLength(1);
});
