import { ChunkReader, concatBytes } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { getStageIndex } from "../../protocol/file-entry.ts";
import { type PackList, packsMethod } from "../../protocol/file-methods.ts";
import { minPackMembers, type PackMember } from "../disk/pack-store.ts";
import { readSmallFiles } from "../disk/read-small-files.ts";
import type { FilesHost } from "../files-host.ts";
import type { CopyReader } from "./copy-reader.ts";
import type { FileFetcher } from "./file-fetcher.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { MissingFile, MissingFiles } from "./missing-files.ts";
import type { Packer } from "./packer.ts";

/** The IDs in one request, which must fit in the smallest frame. */
const maxRequestedFiles = 1_024;
/** The missing files that the search for those IDs checks in one turn. */
const maxCheckedFiles = 8_192;
/**
 * The received bytes that may wait for the disk. Each file counts with its memory in the packer.
 */
const maxUnsavedBytes = 8 * 1024 * 1024;
const queuedFileBytes = 1_024;

interface PackFetcherParts {
  readonly local: Pick<LocalCopies, "copies" | "packs" | "missing" | "closed" | "load">;
  readonly packer: Pick<Packer, "add">;
  readonly reader: Pick<CopyReader, "stream">;
  readonly fetcher: Pick<FileFetcher, "mayPack">;
}

/**
 * Copies small files between members a pack at a time, because a call for each costs far more than
 * its bytes. A snapshot lists the files by name, and a pack has them in the order of their puts. A
 * member therefore responds with whole packs, so that later requests do not need them again.
 *
 * This only saves work. The repairer fetches on its own each file that is still missing afterwards,
 * which also reports damage and losses. That covers a member whose release lacks `packsMethod`.
 */
export class PackFetcher {
  readonly #host: FilesHost;
  readonly #parts: PackFetcherParts;
  readonly #missing: MissingFiles;
  readonly #requested = new WeakSet<MissingFile>();
  /** The missing files that no search has reached yet. */
  #unchecked: Iterator<MissingFile, undefined> | null = null;
  #running: Promise<void> | null = null;

  constructor(host: FilesHost, parts: PackFetcherParts) {
    this.#host = host;
    this.#parts = parts;
    this.#missing = parts.local.missing;
  }

  /** Tries once to fetch a small file together with other missing ones. Never rejects. */
  async prefetch(first: MissingFile): Promise<void> {
    const { compactedIndex } = this.#host.group.raft.status();
    // A file whose entry is still in the log needs no other member.
    const isWanted = (one: MissingFile): boolean =>
      !this.#requested.has(one) &&
      getStageIndex(one.file.id) <= compactedIndex &&
      this.#parts.fetcher.mayPack(one.file);
    if (!this.#parts.fetcher.mayPack(first.file)) return;
    while (this.#running !== null) await this.#running;
    if (!isWanted(first)) return;
    const wanted = new Set([first]);
    this.#unchecked ??= this.#missing.values();
    for (let count = 0; count < maxCheckedFiles && wanted.size < maxRequestedFiles; count++) {
      const { value } = this.#unchecked.next();
      if (value === undefined) {
        this.#unchecked = null;
        break;
      }
      if (isWanted(value)) wanted.add(value);
    }
    for (const one of wanted) this.#requested.add(one);
    this.#running = this.#fetch([...wanted].map(({ file }) => file.id));
    await this.#running;
    this.#running = null;
  }

  /** Handles `packsMethod`. */
  async *readPacks(ids: readonly string[]): AsyncGenerator<PackList | Uint8Array, void, void> {
    const catalog = this.#host.group.stateMachine.files;
    const { local } = this.#parts;
    await local.load();
    const wanted = new Set([...ids, ...local.packs.listNeighbors(ids)]);
    const files = wanted.values().flatMap((id) => {
      const file = catalog.get(id);
      return file === undefined ? [] : [file];
    });
    for await (const members of readSmallFiles(local, files)) {
      yield [members.map(({ id }) => id), members.map(({ bytes }) => bytes.length)];
      yield concatBytes(members.map(({ bytes }) => bytes));
    }
  }

  async #fetch(ids: readonly string[]): Promise<void> {
    const { config, group, logger } = this.#host;
    for (const member of listMembers(group.raft.status().configuration)) {
      const remaining = ids.filter((id) => this.#missing.has(id));
      if (remaining.length < minPackMembers) return;
      if (member === config.id) continue;
      await this.#fetchFrom(member, remaining).catch((error: unknown) =>
        logger.debug({ member, error }, "Failed to fetch packs of small files"),
      );
    }
  }

  async #fetchFrom(member: NodeId, ids: readonly string[]): Promise<void> {
    const { reader } = this.#parts;
    const { closed } = this.#parts.local;
    const saves: { readonly bytes: number; readonly isSaved: Promise<boolean> }[] = [];
    let unsavedBytes = 0;
    try {
      for await (const members of decodePacks(reader.stream(member, packsMethod, ids, closed))) {
        const bytes = members.reduce((sum, one) => sum + queuedFileBytes + one.bytes.length, 0);
        saves.push({ bytes, isSaved: this.#save(members) });
        unsavedBytes += bytes;
        while (unsavedBytes > maxUnsavedBytes) {
          const oldest = saves.shift() as (typeof saves)[number];
          unsavedBytes -= oldest.bytes;
          if (!(await oldest.isSaved)) return;
        }
      }
    } finally {
      await Promise.all(saves.map(({ isSaved }) => isSaved));
    }
  }

  /**
   * The packer verifies each file's SHA-256. Resolves with false if it has refused all of them, as
   * it does on a full disk.
   */
  async #save(members: readonly PackMember[]): Promise<boolean> {
    const { fetcher, packer } = this.#parts;
    const saves = members.flatMap(({ id, bytes }) => {
      const file = this.#missing.get(id)?.file;
      return file && fetcher.mayPack(file) ? packer.add(file, bytes, "later") : [];
    });
    const results = await Promise.allSettled(saves);
    return results.length === 0 || results.some(({ status }) => status === "fulfilled");
  }
}

async function* decodePacks(
  messages: AsyncGenerator<PackList | Uint8Array, void, void>,
): AsyncGenerator<PackMember[], void, void> {
  // The reader takes the messages that follow a list, until it has the bytes of all members.
  const reader = new ChunkReader(messages as AsyncIterable<Uint8Array>);
  for await (const list of messages) {
    const [ids, sizes] = list as PackList;
    const bytes = await reader.expect(sizes.reduce((sum, size) => sum + size, 0));
    let end = 0;
    yield ids.map((id, at) => {
      const start = end;
      end += sizes[at] as number;
      return { id, bytes: bytes.subarray(start, end) };
    });
  }
}
