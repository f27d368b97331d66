import { Semaphore } from "@octopii/common";
import type { FileRecord } from "../../protocol/file-entry.ts";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import { isCoreError } from "../../types/errors.ts";
import type { FilesHost } from "../files-host.ts";
import type { FileFetcher } from "./file-fetcher.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { MissingFile, MissingFiles } from "./missing-files.ts";
import type { PackFetcher } from "./pack-fetcher.ts";

const maxWorkers = 32;
/** Each fetch of a large file buffers a few MiB, so the background runs only a few of them. */
const largeFileBytes = 256 * 1024;
const maxLargeFetches = 3;
const lostRounds = 10;
const alarmRounds = 60;

interface RepairerParts {
  readonly local: Pick<LocalCopies, "missing" | "closed" | "isLoaded" | "load" | "requiredIndex">;
  readonly fetcher: Pick<FileFetcher, "fetch">;
  readonly packFetcher: Pick<PackFetcher, "prefetch">;
}

/** Fetches the missing and damaged files in the background, and raises an alarm if some remain. */
export class FileRepairer {
  readonly #host: FilesHost;
  readonly #catalog: FileCatalog;
  readonly #parts: RepairerParts;
  readonly #missing: MissingFiles;
  readonly #largeFetches = new Semaphore(maxLargeFetches);
  #isReadingIndex = false;
  /** What remains of the background's pass through the missing files. */
  #pass: Iterator<MissingFile> | null = null;
  #workers = 0;
  #lacksSpace = false;

  constructor(host: FilesHost, parts: RepairerParts) {
    this.#host = host;
    this.#catalog = host.group.stateMachine.files;
    this.#parts = parts;
    this.#missing = parts.local.missing;
  }

  runRound(): void {
    this.#missing.round++;
    if (this.#parts.local.requiredIndex === null) void this.catchUp();
    else this.#startWorkers();
    this.#updateAlarm();
  }

  /** Fetching waits for the read index, because a replay passes files that are long deleted. */
  async catchUp(): Promise<void> {
    if (this.#isReadingIndex) return;
    this.#isReadingIndex = true;
    const { config, group, logger } = this.#host;
    const { local } = this.#parts;
    try {
      await local.load();
      const timeoutMs = config.electionTimeoutMs;
      local.requiredIndex = await group.raft.readIndex({ timeoutMs });
      this.#startWorkers();
    } catch (error) {
      if (!local.isLoaded && !local.closed.aborted)
        logger.warn({ error }, "Failed to list the copies of files");
    }
    this.#isReadingIndex = false;
  }

  #startWorkers(): void {
    this.#pass ??= this.#missing.values();
    const count = Math.min(maxWorkers - this.#workers, this.#missing.size);
    for (let started = 0; started < count; started++) void this.#work();
  }

  /** A worker ends at a failure, so that an outage costs a few attempts in a round. */
  async #work(): Promise<void> {
    this.#workers++;
    while (!this.#parts.local.closed.aborted) {
      const missing = this.#pass?.next().value as MissingFile | undefined;
      if (missing === undefined) {
        this.#pass = null;
        break;
      }
      if (missing.dueRound <= this.#missing.round && !(await this.#fetchMissing(missing))) break;
    }
    this.#workers--;
  }

  async #fetchMissing(missing: MissingFile): Promise<boolean> {
    const { local, fetcher, packFetcher } = this.#parts;
    const { file } = missing;
    const isLarge = file.size > largeFileBytes;
    missing.dueRound = Infinity;
    try {
      await packFetcher.prefetch(missing);
      if (isLarge) await this.#largeFetches.acquire(local.closed);
      await fetcher.fetch(file).finally(() => isLarge && this.#largeFetches.release());
      this.#lacksSpace = false;
      return true;
    } catch (error) {
      this.#host.logger.debug({ id: file.id, error }, "Failed to fetch a file");
      this.#lacksSpace ||= isCoreError(error, "OCTOPII_NO_SPACE");
      const isLost = isCoreError(error, "OCTOPII_CORE_FILE_LOST") && (await this.#isLive(file));
      if (isLost && this.#missing.has(file.id)) this.#missing.lost.add(file.id);
      missing.dueRound = this.#missing.round + (isLost ? lostRounds : 1);
      return isLost;
    }
  }

  /** The others may lack a file because it is only staged, or because they have deleted it. */
  async #isLive({ id, name }: FileRecord): Promise<boolean> {
    if (this.#catalog.isStaged(id)) return false;
    const timeoutMs = this.#host.config.electionTimeoutMs;
    const isPublished = (): boolean => this.#catalog.find(name)?.id === id;
    return this.#host.group.raft.readIndex({ timeoutMs }).then(isPublished, () => false);
  }

  #updateAlarm(): void {
    const { alarms } = this.#host.group;
    for (const { file, sinceRound } of this.#missing.values()) {
      if (this.#missing.round - sinceRound < alarmRounds) break;
      if (this.#catalog.isStaged(file.id)) continue;
      let remedy = "It is fetching them. If it makes no progress, start the members that are down.";
      if (this.#lacksSpace) remedy = "Its disk has no room for them. Add space, or delete files.";
      if (this.#missing.lost.size > 0)
        remedy = 'No member has some. Put those in "octopii files missing" again, or delete them.';
      const message = `Node ${this.#host.config.id} has lacked files for a minute. ${remedy}`;
      return alarms.raise({ type: "filesMissing", message });
    }
    alarms.clear("filesMissing");
  }
}
