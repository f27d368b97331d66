/** The ways in which Node.js programs write and read a snapshot, for the table tests. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { PassThrough, Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setImmediate } from "node:timers/promises";
import {
  failingSources,
  nonByteValues,
  type OpenSource,
  type PrepareSource,
  readableSources,
  readWithPipeline,
} from "./node-values.ts";
import { createTestDirectory } from "./temporary-directory.ts";

const createSourceOf = (getChunk: () => unknown): PrepareSource => {
  return () => () => Readable.from([Buffer.from("row"), getChunk()]);
};

/** Sources for which a snapshot must fail. */
const invalidSources: Readonly<Record<string, PrepareSource>> = {
  ...failingSources,
  ...Object.fromEntries(
    Object.entries(nonByteValues).map(([name, get]) => [`${name} as a chunk`, createSourceOf(get)]),
  ),
  "Readable.from() of a Uint8Array": () => () => Readable.from(Uint8Array.of(1, 2)),
  "an empty Buffer": () => () => Buffer.alloc(0) as never,
  "no chunks at all": () => () => undefined as never,
};

/** One source of chunks, which `snapshot()` returns directly or in a view. */
export interface SnapshotCase {
  readonly name: string;
  /** `expected` is what `pipeline()` reads from the source, or null if the snapshot must fail. */
  prepare(): Promise<{
    readonly snapshot: () => ReturnType<OpenSource> | { chunks: ReturnType<OpenSource> };
    readonly expected: string | null;
  }>;
}

function createCase(name: string, prepareSource: PrepareSource, isView: boolean): SnapshotCase {
  return {
    name: isView ? `a view of ${name}` : name,
    async prepare() {
      const directory = createTestDirectory();
      const isValid = name in readableSources;
      const expected = isValid ? String(await readWithPipeline(prepareSource, directory)) : null;
      const open = await prepareSource(directory);
      return { snapshot: () => (isView ? { chunks: open() } : open()), expected };
    },
  };
}

/** Each source of Node.js, as the live state and as a view. */
export const snapshotCases: readonly SnapshotCase[] = Object.entries({
  ...readableSources,
  ...invalidSources,
}).flatMap(([name, prepare]) => [false, true].map((isView) => createCase(name, prepare, isView)));

/**
 * Calls `step` until `work` settles, and lets real I/O run in between. A simulation alone would
 * reach its timeouts before a file or a process has delivered anything.
 * @returns the error of `work`, or null.
 */
export async function settleWithIo(work: Promise<unknown>, step: () => unknown): Promise<unknown> {
  let outcome: { error: unknown } | undefined;
  work.then(
    () => (outcome = { error: null }),
    (error: unknown) => (outcome = { error }),
  );
  while (outcome === undefined) {
    await step();
    await setImmediate();
  }
  return outcome.error;
}

/** Reads a snapshot of `size` bytes of lines, and passes the text to `add`. */
export type RestoreStyle = (
  chunks: AsyncIterable<Uint8Array>,
  add: (content: string) => void,
  size: number,
) => Promise<void>;

const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

function listenForLines(input: Readable, add: (content: string) => void) {
  return createInterface({ input }).on("line", (line) => add(`${line}\n`));
}

/** A state that fits into one chunk of a snapshot file, and one that does not. */
export const stateSizes: Readonly<Record<string, Buffer>> = {
  small: Buffer.from("row\n"),
  large: Buffer.from(`${"row".repeat(40_000)}\n`.repeat(10)),
};

/** Styles that have restored everything when they resolve. */
export const completeRestores: Readonly<Record<string, RestoreStyle>> = {
  "uses text()": async (chunks, add) => add(await text(chunks)),
  "keeps all chunks": async (chunks, add) => add(decode(await buffer(chunks))),
  "awaits pipeline()": (chunks, add) =>
    pipeline(chunks, async (source) => add(await text(source as AsyncIterable<Uint8Array>))),
  "awaits the end of readline": async (chunks, add) => {
    await once(listenForLines(Readable.from(chunks), add), "close");
  },
  "calls next() while done is false": async (chunks, add) => {
    const iterator = chunks[Symbol.asyncIterator]();
    for (let step = await iterator.next(); step.done === false; step = await iterator.next())
      add(decode(step.value));
  },
  "reads exactly its bytes": async (chunks, add, size) => {
    let missing = size;
    if (missing === 0) return;
    for await (const chunk of chunks) {
      add(decode(chunk));
      missing -= chunk.length;
      if (missing === 0) return;
    }
  },
};

/** Styles that resolve too early. A node must refuse each, at any size of the snapshot. */
export const earlyRestores: Readonly<Record<string, RestoreStyle>> = {
  "reads nothing": async () => undefined,
  "does not await its read": async (chunks, add) => void text(chunks).then(add),
  "only listens for lines": async (chunks, add) => void listenForLines(Readable.from(chunks), add),
  "awaits the result of pipe()": async (chunks, add) => {
    const sink = new PassThrough();
    listenForLines(sink, add);
    await Promise.resolve(Readable.from(chunks).pipe(sink));
  },
};
