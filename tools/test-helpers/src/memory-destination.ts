import { crc32 } from "node:zlib";
import type { BackupDestination } from "../../../packages/extensions/backup/src/index.ts";

/** An object store in memory that all simulated nodes share. The head is the object `head`. */
export class MemoryDestination implements BackupDestination {
  readonly objects = new Map<string, Uint8Array>();
  /** The name of every object that was stored, in order, except for the head. */
  readonly puts: string[] = [];
  /** Runs before each operation, and may delay or fail it. */
  before: (operation: keyof BackupDestination, name: string) => Promise<void> | void = () =>
    undefined;

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.before("put", name);
    this.objects.set(name, new Uint8Array(bytes));
    this.puts.push(name);
  }

  async get(name: string): Promise<Uint8Array | null> {
    await this.before("get", name);
    return this.objects.get(name) ?? null;
  }

  async *list(folder: string, after = ""): AsyncGenerator<string> {
    await this.before("list", folder);
    const start = folder && `${folder}/`;
    const paths = this.find(start).filter((path) => path.startsWith(start));
    const names = new Set(paths.map((path) => path.slice(start.length).replace(/\/.*/, "/")));
    for (const name of names) if (name > after) yield name;
  }

  async delete(name: string): Promise<void> {
    await this.before("delete", name);
    this.objects.delete(name);
  }

  async getHead(): Promise<{ bytes: Uint8Array; version: string } | null> {
    await this.before("getHead", "head");
    const bytes = this.objects.get("head");
    return bytes === undefined ? null : { bytes, version: getVersion(bytes) };
  }

  async putHead(bytes: Uint8Array, version: string | null): Promise<string | null> {
    await this.before("putHead", "head");
    const current = this.objects.get("head");
    if ((current === undefined ? null : getVersion(current)) !== version) return null;
    this.objects.set("head", new Uint8Array(bytes));
    return getVersion(bytes);
  }

  /** Returns the names that contain `part`, in order. */
  find(part: string): string[] {
    return [...this.objects.keys()].filter((name) => name.includes(part)).sort();
  }
}

/** Depends only on the bytes, as an ETag does. */
const getVersion = (bytes: Uint8Array): string => `${bytes.length}-${crc32(bytes)}`;

/** Returns a view that passes each request to `send`, which may delay or fail it. */
export function sendThrough(
  stored: BackupDestination,
  send: <Result>(request: () => Promise<Result>) => Promise<Result>,
): BackupDestination {
  return {
    put: (name, bytes) => send(() => stored.put(name, bytes)),
    get: (name) => send(() => stored.get(name)),
    delete: (name) => send(() => stored.delete(name)),
    getHead: () => send(() => stored.getHead()),
    putHead: (bytes, version) => send(() => stored.putHead(bytes, version)),
    async *list(folder, after) {
      yield* await send(async () => {
        const entries = [];
        for await (const entry of stored.list(folder, after)) entries.push(entry);
        return entries;
      });
    },
  };
}
