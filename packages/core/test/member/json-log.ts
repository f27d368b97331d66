import { hashFnv1a } from "@octopii/common";
import type { BatchOperation, FileSystem, WriteAheadLog } from "@octopii/interfaces";
import type { OpenLog } from "@octopii/raft-server";
import type { SimulatedProcess } from "@octopii/testing";

interface Topic {
  first: number;
  /** One character for each byte. */
  entries: string[];
}

interface Contents {
  readonly logId: string;
  readonly topics: Record<string, Topic>;
}

/**
 * Opens a write-ahead log that shares no code with Walrus. It keeps its entries in memory, and
 * replaces one JSON file in a subfolder after each batch. It takes no lock.
 */
export function createJsonLog({ fileSystem, random, clock }: SimulatedProcess): OpenLog {
  return async ({ directory }): Promise<WriteAheadLog> => {
    const folder = `${directory}/json`;
    await fileSystem.makeDirectory(folder);
    await fileSystem.syncDirectory(directory);
    const empty: Contents = { logId: `${random.uint32()} ${clock.wallTime()}`, topics: {} };
    const contents = (await load(fileSystem, folder)) ?? empty;
    let written = save(fileSystem, folder, JSON.stringify(contents));
    await written;
    const getTopic = (name: string): Topic => contents.topics[name] ?? { first: 1, entries: [] };
    return {
      appendBatch(operations) {
        for (const one of operations) contents.topics[one.topic] = apply(getTopic(one.topic), one);
        const text = JSON.stringify(contents);
        written = written.then(() => save(fileSystem, folder, text));
        return written;
      },
      async read(name, from) {
        const { first, entries } = getTopic(name);
        const entry = entries[from - first];
        return entry === undefined ? [] : [{ index: from, payload: Buffer.from(entry, "latin1") }];
      },
      bounds(name) {
        const { first, entries } = getTopic(name);
        return { first, next: first + entries.length };
      },
      status: () => ({ logId: contents.logId, liveBytes: JSON.stringify(contents).length }),
      close: () => written,
    };
  };
}

function apply({ first, entries }: Topic, operation: BatchOperation): Topic {
  if ("truncateBack" in operation)
    return { first, entries: entries.slice(0, operation.truncateBack - first) };
  if ("truncateFront" in operation) {
    const dropped = Math.max(0, operation.truncateFront - first);
    return { first: first + dropped, entries: entries.slice(dropped) };
  }
  const added = operation.append.map((parts) => Buffer.concat([parts].flat()).toString("latin1"));
  return { first, entries: [...entries, ...added] };
}

async function load(fileSystem: FileSystem, folder: string): Promise<Contents | null> {
  if (!(await fileSystem.readDirectory(folder)).includes("log")) return null;
  const file = await fileSystem.open(`${folder}/log`, { mode: "read" });
  const bytes = Buffer.alloc(await file.size());
  await file.read(bytes, 0);
  await file.close();
  const [checksum, text = ""] = bytes.toString().split("\n");
  if (Number(checksum) === hashFnv1a(text)) return JSON.parse(text);
  throw Object.assign(new Error(`${folder}/log is corrupt.`), { code: "OCTOPII_WALRUS_CORRUPT" });
}

async function save(fileSystem: FileSystem, folder: string, text: string): Promise<void> {
  const temporary = `${folder}/new`;
  if ((await fileSystem.readDirectory(folder)).includes("new")) await fileSystem.remove(temporary);
  const file = await fileSystem.open(temporary, { mode: "create", durableWrites: true });
  await file.write([Buffer.from(`${hashFnv1a(text)}\n${text}`)], 0);
  await file.close();
  await fileSystem.rename(temporary, `${folder}/log`);
  await fileSystem.syncDirectory(folder);
}
