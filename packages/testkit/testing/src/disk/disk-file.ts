import { Slab } from "@octopii/common";
import type { File, FileAttributes, FileStats } from "@octopii/interfaces";
import type { DiskAccess } from "./disk-access.ts";
import type { DiskOperation } from "./faults.ts";
import { firstSector, sectorBytes } from "./mutation.ts";
import type { FileNode } from "./nodes.ts";
import { createSystemError } from "./system-error.ts";

const writes = new Slab(16 * 1024);

function join(buffers: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const buffer of buffers) length += buffer.length;
  const joined = writes.allocate(length);
  let position = 0;
  for (const buffer of buffers) {
    joined.set(buffer, position);
    position += buffer.length;
  }
  return joined;
}

/** An open file handle. */
export class DiskFile implements File {
  readonly #access: DiskAccess;
  readonly #node: FileNode;
  readonly #path: string;
  readonly #writable: boolean;
  readonly #durableWrites: boolean;
  #open = true;

  constructor(
    access: DiskAccess,
    node: FileNode,
    path: string,
    writable: boolean,
    durableWrites: boolean,
  ) {
    this.#access = access;
    this.#node = node;
    this.#path = path;
    this.#writable = writable;
    this.#durableWrites = durableWrites;
  }

  /** Copies the bytes at the time of the call, so later changes to the buffers have no effect. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const { failures } = this.#access.disk;
    const bytes = join(buffers);
    const execute = (): void => {
      if (bytes.length === 0) return;
      this.#reserve(position + bytes.length, "write");
      const reached = this.#resolvePosition(position);
      if (this.#durableWrites && this.#access.disk.isSyncEffective)
        this.#node.writeThrough(reached, bytes);
      else this.#node.change({ kind: "write", position: reached, bytes });
    };
    const onFault = (): void => {
      this.#node.failWrite(position, bytes, failures);
      if (this.#durableWrites)
        this.#node.failSync(this.#node.version, failures.chance(1, 2), failures);
    };
    return this.#run("write", execute, {
      position,
      durable: this.#durableWrites,
      writes: true,
      onFault,
    });
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    const execute = (): number => {
      const length = this.#node.cached.read(buffer, position);
      const { silentFaults, corruption } = this.#access.disk;
      if (length > 0 && silentFaults.trigger("rotOnRead", this.#path) !== null) {
        const at = corruption.below(length);
        buffer[at] = (buffer[at] as number) ^ (1 << corruption.below(8));
      }
      return length;
    };
    return this.#run("read", execute, { position });
  }

  /** Covers the writes that completed before this call. A write still in flight may be missed. */
  sync(): Promise<void> {
    const { failures } = this.#access.disk;
    const covered = this.#node.version;
    const onFault = (): void => this.#node.failSync(covered, failures.chance(1, 2), failures);
    return this.#run("sync", () => this.#sync(covered), { durable: true, onFault });
  }

  truncate(size: number): Promise<void> {
    const execute = (): void => {
      this.#reserve(size, "truncate");
      this.#node.change({ kind: "truncate", size });
    };
    return this.#run("truncate", execute, { position: size, writes: true });
  }

  size(): Promise<number> {
    return this.#run("size", () => this.#node.cached.size);
  }

  stat(): Promise<FileStats> {
    return this.#run("stat", () => this.#node.stat());
  }

  setAttributes({ permissions, modifiedAtMs }: Partial<FileAttributes>): Promise<void> {
    return this.#run("setAttributes", () => {
      if (permissions !== undefined) this.#node.permissions = permissions & 0o777;
      if (modifiedAtMs !== undefined) this.#node.modifiedAtMs = modifiedAtMs;
      this.#node.revision += 1;
    });
  }

  close(): Promise<void> {
    if (this.#open) {
      this.#open = false;
      this.#access.closeHandle();
    }
    return this.#access.run("close", this.#path, () => undefined);
  }

  #run<T>(
    operation: DiskOperation,
    execute: () => T,
    options: { position?: number; durable?: boolean; writes?: boolean; onFault?: () => void } = {},
  ): Promise<T> {
    const { position = 0, durable = false, writes = false, onFault } = options;
    if (!this.#open || (writes && !this.#writable)) return this.#reject("EBADF", operation);
    if (!Number.isSafeInteger(position) || position < 0) return this.#reject("EINVAL", operation);
    return this.#access.run(operation, this.#path, execute, durable, onFault);
  }

  #reject(code: string, operation: DiskOperation): Promise<never> {
    return this.#access.run(operation, this.#path, () => {
      throw createSystemError(code, operation, this.#path);
    });
  }

  /** Returns the offset at which a write lands. A misdirected one starts at a sector boundary. */
  #resolvePosition(position: number): number {
    const { silentFaults, corruption } = this.#access.disk;
    if (silentFaults.trigger("misdirect", this.#path) === null) return position;
    const elsewhere = corruption.below(firstSector(this.#node.cached.size) + 1) * sectorBytes;
    return elsewhere === position ? position + sectorBytes : elsewhere;
  }

  /** The file grows in the page cache first, so a full disk is reported immediately. */
  #reserve(end: number, syscall: string): void {
    const growth = end - this.#node.cached.size;
    if (growth > 0 && !this.#access.disk.reserve(growth))
      throw createSystemError("ENOSPC", syscall, this.#path);
  }

  /** An ordered journal commits the changes to a file in order, so an fsync persists a prefix. */
  #sync(version: number): void {
    if (this.#access.disk.isSyncEffective) this.#node.sync(version);
  }
}
