import {
  type Consistency,
  type KeyValueClient,
  type KeyValueStore,
  keyValueClient,
  keyValueStore,
  type Replicated,
} from "../../../packages/core/src/index.ts";
import {
  type StoreInput,
  type StoreOutput,
  storeModel,
} from "../../../packages/testkit/simulator/src/linearizability/index.ts";
import { hashBytes } from "../../../packages/testkit/simulator/src/oracles/entry-hash.ts";
import type {
  SimulatedService,
  Workload,
} from "../../../packages/testkit/simulator/src/service/service.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Sizes of a key-value workload. */
export interface KeyValueSizes {
  readonly keys: number;
  /** Padding added to each value. */
  readonly valueBytes: number;
}

/**
 * Creates the default service: core's key-value store, and clients that get, put and delete a few
 * keys with unique values.
 */
export function keyValueService({
  keys,
  valueBytes,
}: KeyValueSizes): SimulatedService<StoreInput, StoreOutput> {
  const names = Array.from({ length: keys }, (_, i) => `key ${i}`);
  const padding = "-".repeat(valueBytes);
  return {
    source: keyValueStore,
    comparesSnapshots: true,
    workload: workload(names, padding),
    digest: (machine) =>
      (machine as KeyValueStore)
        .entries()
        .map(([key, value]) => `${key}=${hashBytes(value)}`)
        .join("\n"),
  };
}

function workload(names: readonly string[], padding: string): Workload<StoreInput, StoreOutput> {
  return {
    next: ({ random, number }) => {
      const key = random.pick(names);
      const draw = random.below(10);
      if (draw < 5) return { kind: "put", key, value: `${padding}v${number}` };
      return draw < 9 ? { kind: "get", key } : { kind: "delete", key };
    },
    call,
    model: storeModel(),
    finalReads: () => names.map((key) => ({ kind: "get", key })),
    getInputWriteId: (input) => (input.kind === "put" ? findWriteId(input.value) : null),
    getCommandWriteId: (command) => findWriteId(readTrailingId(command)),
  };
}

/** Each value ends with `v` and a unique number, which is its write ID. */
const findWriteId = (text: string): string | null => /v\d+$/.exec(text.slice(-20))?.[0] ?? null;

/** Returns the trailing digits and the byte before them, without decoding the whole value. */
function readTrailingId(bytes: Uint8Array): string {
  let tail = "";
  for (let at = bytes.length - 1; at >= 0; at--) {
    const character = String.fromCharCode(bytes[at] as number);
    tail = character + tail;
    if (character < "0" || character > "9") break;
  }
  return tail;
}

async function call(
  cluster: Replicated,
  input: StoreInput,
  consistency: Consistency,
): Promise<StoreOutput> {
  const kv: KeyValueClient = keyValueClient(cluster);
  switch (input.kind) {
    case "put":
      await kv.put(input.key, encoder.encode(input.value));
      return { kind: "put" };
    case "delete":
      return { kind: "delete", existed: await kv.delete(input.key) };
    case "get": {
      const value = await kv.get(input.key, { consistency });
      return { kind: "get", value: value === null ? null : decoder.decode(value) };
    }
    case "compare-and-set":
      throw new Error("the key-value store has no compare-and-set");
  }
}
