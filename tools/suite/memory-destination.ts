import type { BackupDestination } from "../../packages/extensions/backup/src/index.js";

/** An object store in memory that all simulated nodes share. */
export class MemoryDestination implements BackupDestination {
  readonly objects = new Map<string, Uint8Array>();
  /** The name of every object that was stored, in order. */
  readonly puts: string[] = [];
  /** Runs before each operation, and may delay or fail it. */
  before: () => Promise<void> | void = () => undefined;

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.before();
    this.objects.set(name, bytes.slice());
    this.puts.push(name);
  }

  async get(name: string): Promise<Uint8Array | null> {
    await this.before();
    return this.objects.get(name) ?? null;
  }

  async *list(folder: string, after = ""): AsyncGenerator<string> {
    await this.before();
    for (const name of this.find(`${folder}/`))
      if (name.startsWith(folder) && name.slice(folder.length + 1) > after)
        yield name.slice(folder.length + 1);
  }

  async delete(name: string): Promise<void> {
    await this.before();
    this.objects.delete(name);
  }

  /** Returns the names that contain `part`, in order. */
  find(part: string): string[] {
    return [...this.objects.keys()].filter((name) => name.includes(part)).sort();
  }
}
