import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/shipping-lane. */
export const shippingLaneMutants: readonly Mutant[] = [
  {
    name: "publish a file before fsync",
    file: "packages/shipping-lane/src/receiver/file-target.ts",
    patches: [
      {
        find: 'await this.#setAttributes(allowed); await this.#run("fsync", () => file.sync());',
        replace: "await this.#setAttributes(allowed);",
      },
    ],
    profile: "swarm",
  },
  {
    name: "acknowledge a file before syncing its directory",
    file: "packages/shipping-lane/src/receiver/file-target.ts",
    patches: [
      {
        find: "await directories.confirm([path], [dirName(path)], this).finally(unlock);",
        replace: "unlock();",
      },
    ],
    profile: "swarm",
  },
  {
    name: "acknowledge a file before publishing it",
    file: "packages/shipping-lane/src/receiver/receiver.ts",
    patches: [
      {
        find: "await target.publish();",
        replace: "void target.publish().catch(() => undefined);",
      },
    ],
    profile: "swarm",
  },
  {
    name: "overlap consecutive chunks",
    file: "packages/shipping-lane/src/receiver/file-target.ts",
    patches: [
      {
        find: "this.#position += data.length;",
        replace: "this.#position += data.length - 1;",
      },
    ],
    profile: "swarm",
  },
  {
    name: "never hand a free slot to a waiting transfer",
    // The lane limits concurrent transfers with this semaphore.
    file: "packages/internal/common/src/semaphore.ts",
    patches: [{ find: "return grant();", replace: "return;" }],
    profile: "swarm",
  },
];
