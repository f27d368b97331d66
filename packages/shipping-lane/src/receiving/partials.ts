import { toHex } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { systemCode } from "../facts.js";
import { digestOf } from "../hasher.js";
import { baseName, directoryOf, temporaryPrefix } from "../name.js";
import type { ShippingLaneConfig } from "../options.js";
import type { LanePorts } from "../ports.js";

/** From so many directories on, it is forgotten what is in them; looking again does no harm. */
const maxDirectories = 1_024;
/** What follows {@link temporaryPrefix}: the format's version, the key, the time, and something random. */
const namePattern = /^1-([0-9a-f]{32})-(\d+)-[0-9a-f]+$/;

/** What an interrupted transfer has left. It is never written again. */
export interface PartialFile {
  readonly path: string;
  /** Says who sent it, and what it was to be called. */
  readonly key: string;
  /** By the wall clock, the only one that outlives a process. */
  readonly leftAt: number;
  readonly size: number;
}

/**
 * The unfinished files of the directories that are received into: names them, finds them again, and keeps them within their limits. All that
 * is known of one stands in its name, so a crash leaves nothing that could disagree.
 */
export class Partials {
  readonly #ports: LanePorts;
  readonly #config: ShippingLaneConfig;
  /** The files that are being written; by name, for a directory can be spelled in many ways. */
  readonly #inUse = new Set<string>();
  /** What the last sweep of a directory has left there. Some of it may be gone since. */
  readonly #known = new Map<string, Promise<readonly PartialFile[]>>();

  constructor(ports: LanePorts, config: ShippingLaneConfig) {
    this.#ports = ports;
    this.#config = config;
  }

  /** The peer is part of the key: the digests of a partial file tell of its content, which is nobody else's business. */
  async keyOf({ cluster, name, nodeId }: PeerIdentity, path: string): Promise<string> {
    const text = JSON.stringify([cluster, name, nodeId, baseName(path)]);
    return toHex(await digestOf(this.#ports.hasher, new TextEncoder().encode(text))).slice(0, 32);
  }

  /** What is kept under a key; null if nothing is. Never rejects. */
  async find(directory: string, key: string): Promise<PartialFile | null> {
    let kept = await this.#known.get(directory);
    if (kept === undefined || kept.some((partial) => this.#isExpired(partial)))
      kept = await this.#sweep(directory);
    return kept.find((partial) => partial.key === key) ?? null;
  }

  /** A path for a new file, which is left alone until it is released, kept or removed. */
  reserve(directory: string, key: string): string {
    const path = this.#newPath(directory, key);
    this.#inUse.add(baseName(path));
    return path;
  }

  /** There is no file at a reserved path. */
  release(path: string): void {
    this.#inUse.delete(baseName(path));
  }

  /** Keeps a file for its sender's next attempt, as far as the limits allow. Never rejects. */
  async keep(path: string, key: string): Promise<void> {
    const { fileSystem, logger } = this.#ports;
    // Its age counts from now, however long the transfer has run.
    await fileSystem.rename(path, this.#newPath(directoryOf(path), key)).catch((error: unknown) => {
      logger.debug(
        { path, error },
        "An unfinished file could not be renamed; its age counts from its beginning.",
      );
    });
    this.release(path);
    await this.#sweep(directoryOf(path));
  }

  /** @returns whether it was there and is gone. Never rejects. */
  async remove(path: string): Promise<boolean> {
    this.release(path);
    try {
      await this.#ports.fileSystem.remove(path);
      return true;
    } catch (error) {
      if (systemCode(error) === "ENOENT") return false;
      this.#ports.logger.warn(
        { path, error },
        "An unfinished file could not be removed; that is tried again later.",
      );
      this.#known.delete(directoryOf(path));
      return false;
    }
  }

  /** Removes all that are not being written. @returns how many. @throws the file system's error, if the directory cannot be read. */
  async clear(directory: string): Promise<number> {
    let removed = 0;
    for (const path of await this.#list(directory)) if (await this.remove(path)) removed += 1;
    return removed;
  }

  /** Removes what is beyond the limits, one sweep after the other. @returns the rest. */
  #sweep(directory: string): Promise<readonly PartialFile[]> {
    const swept = (this.#known.get(directory) ?? Promise.resolve([]))
      .then((before) => this.#sweepNow(directory, before))
      .catch((error: unknown) => {
        this.#known.delete(directory);
        // Whether a file can be received there, opening it will say.
        this.#ports.logger.debug(
          { directory, error },
          "A directory could not be searched for unfinished files.",
        );
        return [];
      });
    if (this.#known.size >= maxDirectories) this.#known.clear();
    this.#known.set(directory, swept);
    return swept;
  }

  async #sweepNow(directory: string, before: readonly PartialFile[]): Promise<PartialFile[]> {
    const paths = await this.#list(directory);
    // Two of one key: the shorter is a copy of the longer that was interrupted.
    const longest = new Map<string, PartialFile>();
    for (const path of paths) {
      const partial =
        before.find((known) => known.path === path) ??
        (await this.#examine(path).catch(() => null));
      if (partial === null || this.#isExpired(partial)) continue;
      if (partial.size > (longest.get(partial.key)?.size ?? 0)) longest.set(partial.key, partial);
    }
    const kept = newestThatFit([...longest.values()], this.#config);
    for (const path of paths)
      if (!kept.some((partial) => partial.path === path)) await this.remove(path);
    return kept;
  }

  async #list(directory: string): Promise<string[]> {
    const names = await this.#ports.fileSystem.readDirectory(directory);
    return names
      .filter((name) => name.startsWith(temporaryPrefix) && !this.#inUse.has(name))
      .map((name) => `${directory}/${name}`);
  }

  /** Null if it is of another format. */
  async #examine(path: string): Promise<PartialFile | null> {
    const [, key, time] = namePattern.exec(baseName(path).slice(temporaryPrefix.length)) ?? [];
    if (key === undefined) return null;
    const file = await this.#ports.fileSystem.open(path, { mode: "read" });
    try {
      return { path, key, leftAt: Number(time), size: await file.size() };
    } finally {
      await file.close();
    }
  }

  #newPath(directory: string, key: string): string {
    const { clock, random } = this.#ports;
    return `${directory}/${temporaryPrefix}1-${key}-${Math.floor(clock.wallTime())}-${toHex(random.bytes(12))}`;
  }

  /** In either direction: a clock that was set back must not keep a file for years. */
  #isExpired({ leftAt }: PartialFile): boolean {
    return Math.abs(this.#ports.clock.wallTime() - leftAt) > this.#config.maxPartialAgeMs;
  }
}

function newestThatFit(
  partials: PartialFile[],
  { maxPartialFiles, maxPartialBytes }: ShippingLaneConfig,
): PartialFile[] {
  const kept: PartialFile[] = [];
  let bytes = 0;
  for (const partial of partials.sort((one, other) => other.leftAt - one.leftAt)) {
    if (kept.length === maxPartialFiles || bytes + partial.size > maxPartialBytes) continue;
    kept.push(partial);
    bytes += partial.size;
  }
  return kept;
}
