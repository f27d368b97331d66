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

  /** Checks that a new node of a store refuses uploads, and names the members that are old. */
  async expectNoUploads(node: ReleaseProcess, oldIds: readonly number[]): Promise<void> {
    await expect(node.call("upload", randomBytes(100), { timeoutMs: 3_000 })).rejects.toThrow(
      `cluster version 4. These members are down or run an older release of Octopii: ${oldIds.join(", ")}.`,
    );
  }

  /** Checks that a store takes an upload, which `client` stores, and refuses a forged reference. */
  async expectUploads(nodes: readonly ReleaseProcess[], client: ReleaseProcess): Promise<void> {
    const bytes = randomBytes(200_000);
    const ref = await (nodes[0] as ReleaseProcess).call<string>("upload", bytes);
    await client.call("setNote", ref);
    const forged = `octopii-file-${"0".repeat(64)}`;
    await expect(client.call("setNote", forged)).rejects.toThrow("FILE_NOT_FOUND");
    for (const node of nodes)
      expect(await node.call("hashFiles", [ref])).toEqual([hash("sha256", bytes)]);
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
