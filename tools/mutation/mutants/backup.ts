import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/backup. */
export const backupMutants: readonly Mutant[] = [
  {
    name: "continue a history whose entries the log lacks",
    file: "packages/extensions/backup/src/upload-rules.ts",
    patches: [{ find: "own.nonceIndex < head.writer.index", replace: "false" }],
    tests: ["operators"],
  },
  {
    name: "replace the head whatever its version",
    file: "packages/extensions/backup/src/backup-uploader.ts",
    patches: [
      {
        find: "putHead(encodeHead(head), expected)",
        replace: "putHead(encodeHead(head), (await this.#destination.getHead())?.version ?? null)",
      },
    ],
    tests: ["operators"],
  },
  {
    name: "prune a backup within its retention",
    file: "packages/extensions/backup/src/prune-backup.ts",
    patches: [{ find: "&& time <= cutoff.time && ageMs <= cutoff.ageMs", replace: "" }],
    tests: ["operators"],
  },
];
