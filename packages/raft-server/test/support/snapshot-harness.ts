import { crc32 } from "node:zlib";
import type { File, FileSystem, Logger } from "@octopii/interfaces";
import type { GroupId, SnapshotMetadata, SnapshotStorage, SnapshotWriter } from "@octopii/raft";
import {
  createSimulation,
  type PowerLossOptions,
  type SimulatedDisk,
  type SimulatedProcess,
  type World,
} from "@octopii/testing";
import { FileSnapshotStorage } from "../../src/storage/file-snapshot-storage.ts";

export const directory = "/data/snapshots";

export function createMetadata(index: number, term = 1): SnapshotMetadata {
  return {
    index,
    term,
    configuration: {
      voters: [1, 2, 3],
      votersOutgoing: [],
      learners: [4],
      learnersNext: [],
      autoLeave: false,
    },
  };
}

/** Returns pseudo-random bytes determined by `seed`. */
export function createContent(length: number, seed = 1): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0, state = seed * 2_654_435_761; at < length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    bytes[at] = state >>> 24;
  }
  return bytes;
}

/** Returns a string that is cheap to compare: the length and CRC, or the bytes if there are few. */
export function digest(bytes: Uint8Array): string {
  return `${bytes.length}:${bytes.length < 20 ? bytes.join() : crc32(bytes).toString(16)}`;
}

export async function* splitIntoChunks(
  bytes: Uint8Array,
  chunkBytes: number,
): AsyncGenerator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.slice(at, at + chunkBytes);
}

/** Returns the {@link digest} of `before` followed by all `chunks`. */
export async function digestChunks(
  chunks: AsyncIterable<Uint8Array>,
  before: readonly Uint8Array[] = [],
): Promise<string> {
  const parts = [...before];
  for await (const chunk of chunks) parts.push(chunk);
  return digest(Buffer.concat(parts));
}

/** Writes and commits a snapshot. */
export async function store(
  storage: SnapshotStorage,
  group: GroupId,
  metadata: SnapshotMetadata,
  bytes: Uint8Array,
  chunkBytes = 100_000,
): Promise<void> {
  const writer = await storage.create(group, metadata);
  for await (const chunk of splitIntoChunks(bytes, chunkBytes)) await writer.write(chunk);
  await writer.commit();
}

/** Creates a logger that appends warning and error messages to `warnings`. */
export function createWarningLogger(warnings: string[]): Logger {
  const noop = (): void => undefined;
  const note = (_fields: object, message: string): number => warnings.push(message);
  return { trace: noop, debug: noop, info: noop, warn: note, error: note } as Logger;
}

/** A {@link FileSnapshotStorage} on a simulated disk. */
export class SnapshotHarness {
  readonly world: World;
  readonly warnings: string[] = [];
  process: SimulatedProcess;
  storage: FileSnapshotStorage;

  constructor(seed: number | string = 1) {
    this.world = createSimulation({ seed });
    this.process = this.world.process("n");
    this.storage = this.#open();
  }

  get disk(): SimulatedDisk {
    return this.process.disk;
  }

  /** The file names in the snapshot directory, including unsynced ones. */
  get names(): Promise<string[]> {
    return this.wait(this.process.fileSystem.readDirectory(directory));
  }

  wait<Value>(work: Promise<Value>): Promise<Value> {
    return this.world.runUntilSettled(work);
  }

  store(group: GroupId, metadata: SnapshotMetadata, bytes: Uint8Array): Promise<void> {
    return this.wait(store(this.storage, group, metadata, bytes));
  }

  async list(group = 0): Promise<number[]> {
    return (await this.wait(this.storage.list(group))).map(({ index }) => index);
  }

  /** Returns the {@link digest} of a snapshot's data. */
  read(group: GroupId, index: number): Promise<string> {
    return this.wait(digestChunks(this.storage.read(group, index)));
  }

  create(group: GroupId, metadata: SnapshotMetadata): Promise<SnapshotWriter> {
    return this.wait(this.storage.create(group, metadata));
  }

  /** Simulates a power failure, or only kills the process if `powerLoss` is null, then restarts. */
  restart(powerLoss: PowerLossOptions | null): void {
    if (powerLoss === null) this.process.kill();
    else this.process.crash(powerLoss);
    this.process = this.process.restart();
    this.storage = this.#open();
  }

  #open(): FileSnapshotStorage {
    return new FileSnapshotStorage(
      directory,
      this.process.fileSystem,
      createWarningLogger(this.warnings),
    );
  }
}

/** Wraps a file system and reports each read, write and fsync to `onOperation`. */
export function spyOnFileSystem(
  fileSystem: FileSystem,
  onOperation: (operation: "read" | "write" | "sync", bytes: number) => void,
): FileSystem {
  const watch = (file: File): File => ({
    write: (buffers, position) => {
      for (const buffer of buffers) onOperation("write", buffer.length);
      return file.write(buffers, position);
    },
    read: (buffer, position) => {
      onOperation("read", buffer.length);
      return file.read(buffer, position);
    },
    sync: () => {
      onOperation("sync", 0);
      return file.sync();
    },
    truncate: (size) => file.truncate(size),
    size: () => file.size(),
    stat: () => file.stat(),
    setAttributes: (attributes) => file.setAttributes(attributes),
    close: () => file.close(),
  });
  return {
    open: async (path, options) => watch(await fileSystem.open(path, options)),
    stat: (path) => fileSystem.stat(path),
    readDirectory: (path) => fileSystem.readDirectory(path),
    rename: (from, to) => fileSystem.rename(from, to),
    remove: (path) => fileSystem.remove(path),
    makeDirectory: (path) => fileSystem.makeDirectory(path),
    syncDirectory: (path) => fileSystem.syncDirectory(path),
    lock: (path) => fileSystem.lock(path),
  };
}
