import { buffer } from "node:stream/consumers";
import { createNode, defineStateMachine, type Node, type NodeOptions } from "@octopii/core";

export const keyBytes = 12;
export const valueBytes = 256;
/** The items in one command of a fill, and in one chunk of a hand-written snapshot. */
export const pageItems = 1_000;

export type Item = [key: string, value: string];

/** A node that replicates a map of ASCII strings. */
interface ReplicatedMap {
  readonly node: Node;
  put(item: Item): Promise<unknown>;
  putAll(items: Item[]): Promise<unknown>;
}

const slow = { timeoutMs: 120_000 };

export function createTypedMap(options: NodeOptions): ReplicatedMap {
  const definition = defineStateMachine({
    name: "map",
    state: { map: new Map<string, string>() },
    commands: {
      put({ map }, [key, value]: Item) {
        map.set(key, value);
        // `runRound` counts a result of undefined as a failure.
        return null;
      },
      putAll({ map }, items: Item[]) {
        for (const [key, value] of items) map.set(key, value);
      },
    },
    queries: {},
  });
  const node = createNode(options, { stateMachine: definition.create() });
  const client = definition.client(node);
  return { node, put: (item) => client.put(item), putAll: (items) => client.putAll(items, slow) };
}

const encode = (items: Item[]): Uint8Array => Buffer.from(items.flat().join(""), "latin1");

function* encodePages(items: Item[]): Iterable<Uint8Array> {
  for (let at = 0; at < items.length; at += pageItems)
    yield encode(items.slice(at, at + pageItems));
}

/** Has the commands and snapshots of `peers/libraries/items.go`. */
export function createHandWrittenMap(options: NodeOptions): ReplicatedMap {
  const map = new Map<string, string>();
  const empty = new Uint8Array();
  const apply = (records: Uint8Array): Uint8Array => {
    const bytes = Buffer.from(records.buffer, records.byteOffset, records.length);
    for (let at = 0; at < bytes.length; at += keyBytes + valueBytes) {
      const valueAt = at + keyBytes;
      const key = bytes.toString("latin1", at, valueAt);
      map.set(key, bytes.toString("latin1", valueAt, valueAt + valueBytes));
    }
    return empty;
  };
  const node = createNode(options, {
    stateMachine: {
      apply,
      query: () => empty,
      snapshot: () => ({ chunks: encodePages([...map]) }),
      async restore(chunks) {
        const records = await buffer(chunks);
        map.clear();
        apply(records);
      },
    },
  });
  return {
    node,
    put: ([key, value]) => node.propose(Buffer.from(key + value, "latin1")),
    putAll: (items) => node.propose(encode(items), slow),
  };
}
