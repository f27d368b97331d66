import type { MutantsByFile } from "../mutant.ts";

/** Mutants of @octopii/walrus. */
export const walrusMutants: MutantsByFile = {
  "packages/walrus/src/write/active-segment.ts": [
    {
      name: "write without fsync",
      patches: [
        {
          find: 'mode: "readWrite", durableWrites: true',
          replace: 'mode: "readWrite", durableWrites: false',
        },
      ],
      profile: "swarm",
    },
    {
      name: "resolve an append before its write completes",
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
      patches: [
        { find: '["write", this.#durable, buffers', replace: '["write", this.#plain, buffers' },
        { find: "if (this.#fill.end > end) steps.push(...this.#planTrim(end));", replace: "" },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/write/atomic-file.ts": [
    {
      name: "skip the directory fsync",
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
      patches: [
        {
          find: '["sync", temporary],',
          replace: "",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/open-walrus.ts": [
    {
      name: "append after a tail that is not durable",
      patches: [
        { find: "await recoverTail(", replace: "if (log.tornBytes > 0) await recoverTail(" },
      ],
      profile: "swarm",
    },
    {
      name: "keep the clean shutdown marker after opening",
      patches: [
        {
          find: "await removeShutdownMarker(context).catch(",
          replace: "if (!log.clean) await removeShutdownMarker(context).catch(",
        },
      ],
      profile: "swarm",
    },
    {
      name: "open a log during an unfinished repair",
      patches: [{ find: "checkNoPendingRepair(files);", replace: "" }],
      tests: ["repair.slow"],
    },
  ],
  "packages/walrus/src/recovery/recover-tail.ts": [
    {
      name: "do not truncate a torn tail",
      patches: [{ find: "await file.truncate(end);", replace: "" }],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/recovery/segment-scan.ts": [
    {
      name: "truncate at a bad checksum that a valid frame follows",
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
      name: "truncate a last frame that lacks one bit",
      patches: [{ find: "this.#patch = torn.patch;", replace: "" }],
      tests: ["torn-write"],
    },
  ],
  "packages/walrus/src/recovery/torn-write.ts": [
    {
      name: "truncate a corrupt last frame as a torn write",
      patches: [
        {
          find: "if (missing <= 0) return null;",
          replace: "if (missing <= 0) return { patch: null };",
        },
      ],
      tests: ["torn-write"],
      profile: "data-loss",
    },
  ],
  "packages/walrus/src/recovery/recovery.ts": [
    {
      name: "ignore the clean shutdown marker",
      patches: [
        {
          find: "const marker = hasShutdownMarker ? await readShutdownMarker(",
          replace:
            "const marker = hasShutdownMarker && !hasShutdownMarker ? await readShutdownMarker(",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/read/log-reader.ts": [
    {
      name: "skip the checksum when reading a record",
      patches: [
        {
          find: "if (end > bytes.length || !hasher.verify(at, end, offset))",
          replace: "if (end > bytes.length)",
        },
      ],
      profile: "disks",
    },
  ],
  "packages/walrus/src/write/log-writer.ts": [
    {
      name: "continue after a failed write",
      patches: [{ find: "this.#failure = error;", replace: "" }],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/recovery/directory.ts": [
    {
      name: "skip the directory lock",
      patches: [
        {
          find: "return await fileSystem.lock(directory);",
          replace: "return { confirm: async () => undefined, release: async () => undefined };",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/state/segment-table.ts": [
    {
      name: "delete a segment that still has live entries",
      patches: [
        {
          find: "?.liveRuns === 0 ? this.#first : null",
          replace: "?.liveRuns === 1 ? this.#first : null",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/state/topic-index.ts": [
    {
      name: "keep one entry too many on truncation",
      patches: [
        {
          find: "this.#remove(index, this.#next); this.#next = index;",
          replace: "this.#remove(index + 1, this.#next); this.#next = index + 1;",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/walrus/src/tools/repair/read-damaged-log.ts": [
    {
      name: "keep the log ID after a lossy repair",
      patches: [{ find: "isIntact ? this.#logId : null", replace: "this.#logId" }],
      tests: ["repair-log-id"],
    },
  ],
  "packages/walrus/src/walrus-log.ts": [
    {
      name: "keep the cursors of a deleted topic open",
      patches: [{ find: "this.#cursors.forgetTopic(topic);", replace: "" }],
      tests: ["delete-topic"],
    },
  ],
  "packages/walrus/src/write/append-admission.ts": [
    {
      name: "rewrite the entries of a deleted topic",
      patches: [{ find: "this.#lowerWatches(topic, 1);", replace: "" }],
      tests: ["delete-topic"],
    },
  ],
};
