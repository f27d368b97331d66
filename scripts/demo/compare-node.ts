import type { TrackedFile } from "./tracked-files.js";

/** The result of comparing the stored files with the originals. */
export interface Comparison {
  /** The number of files that were read back and compared. */
  readonly compared: number;
  /** One line per difference. */
  readonly differences: readonly string[];
}

/** Reads one node's local state, without contacting other nodes. */
export interface NodeReader {
  keys(signal: AbortSignal): Promise<string[]>;
  get(key: string, signal: AbortSignal): Promise<Uint8Array | null>;
}

const concurrency = 16;

/** Checks that one node stores exactly the given files. */
export async function compareNode(
  files: readonly TrackedFile[],
  kv: NodeReader,
  id: number,
  signal: AbortSignal,
): Promise<Comparison> {
  const differences = compareKeys(files, await kv.keys(signal), id);
  let next = 0;
  let compared = 0;
  const worker = async (): Promise<void> => {
    for (let file = files[next++]; file !== undefined; file = files[next++]) {
      const found = await kv.get(file.path, signal);
      compared += 1;
      if (found === null) differences.push(`node ${id} has no ${file.path}`);
      else if (Buffer.compare(found, file.bytes) !== 0)
        differences.push(`node ${id} has different bytes in ${file.path}`);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
  return { compared, differences };
}

/** Reports unexpected keys. Missing keys are detected when their files are read. */
function compareKeys(files: readonly TrackedFile[], keys: readonly string[], id: number): string[] {
  const expected = new Set(files.map(({ path }) => path));
  return keys
    .filter((key) => !expected.has(key))
    .map((key) => `node ${id} has ${key}, which was never stored`);
}
