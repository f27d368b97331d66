import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/walrus. */
export const walrusMutants: readonly Mutant[] = [
  {
    name: "write without fsync",
    file: "packages/walrus/src/write/active-segment.ts",
    patches: [
      {
        find: 'mode: "readWrite", durableWrites: true',
        replace: 'mode: "readWrite", durableWrites: false',
      },
    ],
    profile: "swarm",
  },
  {
    name: "skip the directory fsync",
    file: "packages/walrus/src/write/atomic-file.ts",
    patches: [
      {
        find: '["syncDirectory", directory]',
        replace: "",
      },
    ],
    profile: "swarm",
  },
  {
    name: "skip the fsync of a new segment",
    file: "packages/walrus/src/write/atomic-file.ts",
    patches: [
      {
        find: '["sync", temporary],',
        replace: "",
      },
    ],
    profile: "swarm",
  },
  {
    name: "append after a tail that is not durable",
    file: "packages/walrus/src/open-walrus.ts",
    patches: [{ find: "await recoverTail(", replace: "if (log.tornBytes > 0) await recoverTail(" }],
    profile: "swarm",
  },
  {
    name: "do not truncate a torn tail",
    file: "packages/walrus/src/recovery/recover-tail.ts",
    patches: [{ find: "await file.truncate(end);", replace: "" }],
    profile: "swarm",
  },
  {
    name: "truncate at a bad checksum that a valid frame follows",
    file: "packages/walrus/src/recovery/segment-scan.ts",
    patches: [
      {
        find: "if (torn !== null && later === null) {",
        replace: "if (torn !== null) {",
      },
    ],
    tests: ["torn-write"],
    profile: "swarm",
  },
  {
    name: "truncate a corrupt last frame as a torn write",
    file: "packages/walrus/src/recovery/torn-write.ts",
    patches: [
      {
        find: "if (missing <= 0) return null;",
        replace: "if (missing <= 0) return { patch: null };",
      },
    ],
    tests: ["torn-write"],
    profile: "data-loss",
  },
  {
    name: "truncate a last frame that lacks one bit",
    file: "packages/walrus/src/recovery/segment-scan.ts",
    patches: [{ find: "this.#patch = torn.patch;", replace: "" }],
    tests: ["torn-write"],
  },
  {
    name: "ignore the clean shutdown marker",
    file: "packages/walrus/src/recovery/recovery.ts",
    patches: [
      {
        find: "const marker = hasShutdownMarker ? await readShutdownMarker(",
        replace:
          "const marker = hasShutdownMarker && !hasShutdownMarker ? await readShutdownMarker(",
      },
    ],
    profile: "swarm",
  },
  {
    name: "skip the checksum when reading a record",
    file: "packages/walrus/src/read/log-reader.ts",
    patches: [
      {
        find: "if (end > bytes.length || !hasher.verify(at, end, offset))",
        replace: "if (end > bytes.length)",
      },
    ],
    profile: "disks",
  },
  {
    name: "continue after a failed write",
    file: "packages/walrus/src/write/log-writer.ts",
    patches: [{ find: "this.#failure = error;", replace: "" }],
    profile: "swarm",
  },
  {
    name: "keep the clean shutdown marker after opening",
    file: "packages/walrus/src/open-walrus.ts",
    patches: [
      {
        find: "await removeShutdownMarker(context).catch(",
        replace: "if (!log.clean) await removeShutdownMarker(context).catch(",
      },
    ],
    profile: "swarm",
  },
  {
    name: "skip the directory lock",
    file: "packages/walrus/src/recovery/directory.ts",
    patches: [
      {
        find: "return await fileSystem.lock(directory);",
        replace: "return { confirm: async () => undefined, release: async () => undefined };",
      },
    ],
    profile: "swarm",
  },
  {
    name: "delete a segment that still has live entries",
    file: "packages/walrus/src/state/segment-table.ts",
    patches: [
      {
        find: "?.liveRuns === 0 ? this.#first : null",
        replace: "?.liveRuns === 1 ? this.#first : null",
      },
    ],
    profile: "swarm",
  },
  {
    name: "keep one entry too many on truncation",
    file: "packages/walrus/src/state/topic-index.ts",
    patches: [
      {
        find: "this.#remove(index, this.#next); this.#next = index;",
        replace: "this.#remove(index + 1, this.#next); this.#next = index + 1;",
      },
    ],
    profile: "swarm",
  },
  {
    name: "resolve an append before its write completes",
    file: "packages/walrus/src/write/active-segment.ts",
    patches: [
      {
        find: "return this.#files.write(this.#durable, frame.buffers, this.#end);",
        replace:
          "this.#files.write(this.#durable, frame.buffers, this.#end).catch(() => undefined); return Promise.resolve();",
      },
    ],
    profile: "swarm",
  },
  {
    name: "neither sync nor trim a sealed segment",
    file: "packages/walrus/src/write/active-segment.ts",
    patches: [
      { find: '["write", this.#durable, buffers', replace: '["write", this.#plain, buffers' },
      { find: "if (this.#fill.end > end) steps.push(...this.#planTrim(end));", replace: "" },
    ],
    profile: "swarm",
  },
  {
    name: "open a log during an unfinished repair",
    file: "packages/walrus/src/open-walrus.ts",
    patches: [{ find: "checkNoPendingRepair(files);", replace: "" }],
    tests: ["repair.slow"],
  },
  {
    name: "keep the log ID after a lossy repair",
    file: "packages/walrus/src/tools/repair/read-damaged-log.ts",
    patches: [{ find: "isIntact ? this.#logId : null", replace: "this.#logId" }],
    tests: ["repair-log-id"],
  },
  {
    name: "keep the cursors of a deleted topic open",
    file: "packages/walrus/src/walrus-log.ts",
    patches: [{ find: "this.#cursors.forgetTopic(topic);", replace: "" }],
    tests: ["delete-topic"],
  },
  {
    name: "rewrite the entries of a deleted topic",
    file: "packages/walrus/src/write/append-admission.ts",
    patches: [{ find: "this.#lowerWatches(topic, 1);", replace: "" }],
    tests: ["delete-topic"],
  },
];
