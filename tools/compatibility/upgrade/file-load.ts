import { hash, randomBytes } from "node:crypto";
import { expect } from "vitest";
import type { ReleaseProcess } from "./release-process.ts";

/** A file is sent and stored in different ways, depending on its size. */
const sizes = [0, 4_096, 100_000, 200_000, 2_200_000];

/** Puts files with random bytes, and checks what nodes and clients read. */
export class FileLoad {
  /** The SHA-256 of each file, by its name. */
  readonly #hashes = new Map<string, string>();

  /** Lets each caller put a file of each size, and then read those of all callers. */
  async exchange(callers: readonly ReleaseProcess[]): Promise<void> {
    const puts = callers.flatMap((caller) => sizes.map((size) => this.#put(caller, size)));
    const names = await Promise.all(puts);
    await Promise.all(callers.map((caller) => this.expectFiles(caller, names)));
  }

  /** @param names - Default: every file that has been put. */
  async expectFiles(reader: ReleaseProcess, names = [...this.#hashes.keys()]): Promise<void> {
    const found = await reader.call<string[]>("hashFiles", names);
    expect(found, `the files of the ${reader.name}`).toEqual(
      names.map((name) => this.#hashes.get(name)),
    );
  }

  async #put(caller: ReleaseProcess, size: number): Promise<string> {
    const name = `${caller.name}/${this.#hashes.size}`;
    const bytes = randomBytes(size);
    this.#hashes.set(name, hash("sha256", bytes));
    await caller.call("putFile", name, bytes);
    return name;
  }
}
