import { LaneError } from "../errors.js";
import { localError, systemCode } from "../facts.js";
import { directoryOf } from "../name.js";
import type { LanePorts } from "../ports.js";
import { Basis } from "./basis.js";
import { type Claimant, Claims } from "./claims.js";
import { DirectoryFlushes } from "./directory-flushes.js";
import { FileTarget } from "./file-target.js";
import type { Partials } from "./partials.js";
import { storageFailed } from "./storage-failed.js";

/** Begins the files that are received. */
export class Inbox {
  readonly #ports: LanePorts;
  readonly #partials: Partials;
  readonly #directories: DirectoryFlushes;
  readonly #claims = new Claims();

  constructor(ports: LanePorts, partials: Partials) {
    this.#ports = ports;
    this.#partials = partials;
    this.#directories = new DirectoryFlushes(ports.fileSystem);
  }

  /** Begins a file that is to be at `path`, with what its sender's last attempt has left. @throws {LaneError} `EXISTS`, `STORAGE_FAILED` */
  async open(path: string, replace: boolean, claimant: Claimant): Promise<FileTarget> {
    const { fileSystem, logger } = this.#ports;
    const partials = this.#partials;
    const directories = this.#directories;
    const key = await partials.keyOf(claimant.connection.peer, path);
    const over = await this.#claims.claim(path, claimant);
    const temporary = partials.reserve(directoryOf(path), key);
    try {
      const partial = await partials.find(directoryOf(path), key);
      const expectFree = replace ? null : (): Promise<void> => this.#expectFree(path);
      await expectFree?.();
      const file = await fileSystem.open(temporary, { mode: "create" });
      const basis = partial === null ? null : await Basis.open(this.#ports, partial, partials);
      return new FileTarget({
        file,
        temporary,
        path,
        key,
        basis,
        partials,
        fileSystem,
        directories,
        logger,
        expectFree,
        over,
      });
    } catch (error) {
      partials.release(temporary);
      over();
      throw error instanceof LaneError ? error : storageFailed(path, "could not be created", error);
    }
  }

  /** @throws {LaneError} `EXISTS` if something is there. */
  async #expectFree(path: string): Promise<void> {
    const file = await this.#ports.fileSystem
      .open(path, { mode: "read" })
      .catch((error: unknown) => {
        if (systemCode(error) === "ENOENT") return null;
        if (systemCode(error) === "EISDIR") throw occupied(path);
        throw storageFailed(path, "could not be looked for", error);
      });
    if (file === null) return;
    await file.close();
    throw occupied(path);
  }
}

const occupied = (path: string): LaneError =>
  localError(
    "OCTOPII_LANE_EXISTS",
    `There is something at ${path} already; choose another name, or receive with 'replace'.`,
    "a file of that name is there already",
  );
