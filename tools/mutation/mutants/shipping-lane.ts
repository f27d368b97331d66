import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/shipping-lane. */
export const shippingLaneMutants: readonly Mutant[] = [
  {
    name: "publish a file before fsync",
    file: "packages/shipping-lane/src/receiving/file-target.ts",
    patches: [
      {
        find: "      await file.sync();\n      await file.close();",
        replace: "      await file.close();",
      },
    ],
    profile: "swarm",
  },
  {
    name: "acknowledge a file before syncing its directory",
    file: "packages/shipping-lane/src/receiving/file-target.ts",
    patches: [
      {
        find: "      await directories.flush(directoryOf(path));",
        replace: "      directoryOf(path);",
      },
    ],
    profile: "swarm",
  },
  {
    name: "acknowledge a file before publishing it",
    file: "packages/shipping-lane/src/receiving/reception.ts",
    patches: [
      {
        find: "    await target.publish();",
        replace: "    void target.publish().catch(() => undefined);",
      },
    ],
    profile: "swarm",
  },
  {
    name: "overlap consecutive chunks",
    file: "packages/shipping-lane/src/receiving/file-target.ts",
    patches: [
      {
        find: "      this.#position += data.length;",
        replace: "      this.#position += data.length - 1;",
      },
    ],
    profile: "swarm",
  },
  {
    name: "never hand a free slot to a waiting transfer",
    file: "packages/shipping-lane/src/sending/slots.ts",
    patches: [{ find: "      return proceed();", replace: "      return;" }],
    profile: "swarm",
  },
];
