import type { MutantsByFile } from "../mutant.ts";

/** Mutants of a member's log, snapshots and data directory. */
export const raftServerMutants: MutantsByFile = {
  "packages/raft-server/src/storage/wal-log-storage.ts": [
    {
      name: "lose the hard state of a write that has entries",
      patches: [
        {
          find: "entries.map(encodeEntry) }); } if (hardState !== null)",
          replace: "entries.map(encodeEntry) }); } else if (hardState !== null)",
        },
      ],
      profile: "swarm",
    },
    {
      name: "keep the log entries after an installed snapshot",
      patches: [
        {
          find: "{ topic, truncateBack: first }, { topic, truncateFront: index + 1 }",
          replace: "{ topic, truncateFront: index + 1 }",
        },
      ],
      profile: "targeted",
    },
    {
      name: "compact the log without a base record",
      patches: [
        {
          find: "await this.#wal.appendBatch([...base, compacted, ...this.#truncateOldHardStates(group)]);",
          replace:
            "void base; await this.#wal.appendBatch([compacted, ...this.#truncateOldHardStates(group)]);",
        },
      ],
      profile: "swarm",
    },
    {
      name: "load the oldest hard state",
      patches: [
        {
          find: "const [record] = await this.#wal.read(topic, next - 1, { maxEntries: 1 });",
          replace: "const [record] = await this.#wal.read(topic, first, { maxEntries: 1 });",
        },
      ],
      profile: "swarm",
    },
    {
      name: "lose the last entry on restart",
      patches: [
        {
          find: "...range, terms }",
          replace:
            "...range, lastIndex: Math.max(first - 1, Math.min(next - 1, Math.max(hardState?.commitIndex ?? 0, next - 2))), terms }",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/raft-server/src/storage/snapshot-writer.ts": [
    {
      name: "rename a snapshot before fsync",
      patches: [
        {
          find: "await this.#file.sync(); await this.#file.close();",
          replace: "await this.#file.close();",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/raft-server/src/network/snapshot-transfers.ts": [
    {
      name: "accept a snapshot with a wrong checksum",
      patches: [
        {
          find: "!encodeChecksum(checksum).equals(await readChunk(frames))",
          replace: "!(await readChunk(frames))",
        },
      ],
      tests: ["network/snapshot-transfers"],
    },
  ],
  "packages/raft-server/src/member/open-replica.ts": [
    {
      name: "do not record the log id in the data directory",
      testFolder: "packages/core/test/",
      patches: [
        {
          find: "await directory.record(wal.status().logId);",
          replace: "void wal;",
        },
      ],
      tests: ["storage/quarantine"],
    },
  ],
  "packages/raft-server/src/directory/data-directory.ts": [
    {
      name: "open another node's data directory",
      patches: [
        {
          find: "if (cluster !== user.cluster || nodeId !== user.nodeId) {",
          replace: "if (cluster !== user.cluster) {",
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/raft-server/src/network/peers/backoff.ts": [
    {
      name: "never redial a peer",
      patches: [{ find: "this.#timer = null; });", replace: "});" }],
      profile: "swarm",
    },
  ],
};
