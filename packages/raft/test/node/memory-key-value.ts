import type { SnapshotSource } from "../../src/index.ts";
import type { StateMachine } from "../../src/interfaces.ts";
import type { Entry } from "../../src/types.ts";

/** A command for {@link createMemoryKeyValue}. A null `value` removes the key. */
export interface KeyValueCommand {
  readonly key: string;
  /** Omit it to read the current value without changing it. */
  readonly value?: string | null;
}

const encoder = new TextEncoder();
/** Lines in one chunk of a snapshot. */
const linesPerChunk = 1_000;

/** Encodes a command for `propose`. */
export function encodeKeyValueCommand({ key, value }: KeyValueCommand): Uint8Array {
  return encoder.encode(JSON.stringify(value === undefined ? [key] : [key, value]));
}

/**
 * An example in-memory key-value state machine. Each command returns the key's previous value, or
 * null.
 */
export interface MemoryKeyValue extends StateMachine<string | null> {
  get(key: string): string | null;
  apply(commands: readonly Entry[]): readonly (string | null)[];
  snapshot(): SnapshotSource;
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

class KeyValue implements MemoryKeyValue {
  #values = new Map<string, string>();

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  apply(commands: readonly Entry[]): readonly (string | null)[] {
    return commands.map(({ data }) => {
      const command = parse(new TextDecoder().decode(data));
      if (command === null) return null;
      const [key, value] = command;
      const before = this.get(key);
      if (value === null) this.#values.delete(key);
      else if (value !== undefined) this.#values.set(key, value);
      return before;
    });
  }

  /** Copies the state now. A generator's body would not run until the first read. */
  snapshot(): SnapshotSource {
    return { chunks: encodeLines([...this.#values]) };
  }

  /** Chunks may split a line anywhere, even within a character. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const values = new Map<string, string>();
    const decoder = new TextDecoder("utf-8", { fatal: true });
    let rest = "";
    for await (const chunk of chunks) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const [key, value] = parse(line) ?? [""];
        if (typeof value !== "string")
          throw new Error("Invalid snapshot: a line is not a key-value pair.");
        values.set(key, value);
      }
    }
    if (rest + decoder.decode() !== "")
      throw new Error("Invalid snapshot: the last line is truncated.");
    this.#values = values;
  }
}

async function* encodeLines(
  values: readonly [string, string][],
): AsyncGenerator<Uint8Array, void, void> {
  for (let at = 0; at < values.length; at += linesPerChunk) {
    const lines = values.slice(at, at + linesPerChunk).map((pair) => `${JSON.stringify(pair)}\n`);
    yield encoder.encode(lines.join(""));
  }
}

/**
 * Returns null for an invalid command. Any bytes can be proposed, and they must not stop the nodes.
 */
function parse(text: string): [key: string, value?: string | null] | null {
  try {
    const [key, value] = JSON.parse(text) as unknown[];
    if (
      typeof key !== "string" ||
      !(value === undefined || value === null || typeof value === "string")
    )
      return null;
    return value === undefined ? [key] : [key, value];
  } catch {
    return null;
  }
}

/** Creates an empty key-value state machine. */
export function createMemoryKeyValue(): MemoryKeyValue {
  return new KeyValue();
}
