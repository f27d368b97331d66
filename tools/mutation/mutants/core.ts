import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/core: storage, state machines, snapshots, sessions and the client. */
export const coreMutants: readonly Mutant[] = [
  {
    name: "lose the hard state of a write that has entries",
    file: "packages/raft-server/src/storage/wal-log-storage.ts",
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
    file: "packages/raft-server/src/storage/wal-log-storage.ts",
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
    file: "packages/raft-server/src/storage/wal-log-storage.ts",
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
    file: "packages/raft-server/src/storage/wal-log-storage.ts",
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
    file: "packages/raft-server/src/storage/wal-log-storage.ts",
    patches: [
      {
        find: "...range, terms }",
        replace:
          "...range, lastIndex: Math.max(first - 1, Math.min(next - 1, Math.max(hardState?.commitIndex ?? 0, next - 2))), terms }",
      },
    ],
    profile: "swarm",
  },
  {
    name: "rename a snapshot before fsync",
    file: "packages/raft-server/src/storage/snapshot-writer.ts",
    patches: [
      {
        find: "await this.#file.sync(); await this.#file.close();",
        replace: "await this.#file.close();",
      },
    ],
    profile: "swarm",
  },
  {
    name: "accept a snapshot with a wrong checksum",
    file: "packages/raft-server/src/network/snapshot-transfers.ts",
    patches: [
      {
        find: "!encodeChecksum(checksum).equals(await readChunk(frames))",
        replace: "!(await readChunk(frames))",
      },
    ],
    tests: ["network/snapshot-transfers"],
  },
  {
    name: "restore a snapshot over the old state",
    file: "packages/core/src/machines/key-value/key-value-store.ts",
    patches: [{ find: "values.clear();", replace: "" }],
    profile: "swarm",
  },
  {
    name: "snapshot the state without copying it",
    file: "packages/core/src/machines/key-value/key-value-store.ts",
    patches: [{ find: "values.clone().entries()", replace: "values.entries()" }],
    profile: "large-values",
  },
  {
    name: "lose the result hashes in a snapshot",
    file: "packages/core/src/replication/replicated-state-machine.ts",
    patches: [
      {
        find: "listSections(addressBook, this.#applier)",
        replace: "listSections(addressBook, { ...this.#applier, hashes: new ResultHashes() })",
      },
    ],
    tests: ["replication/divergence"],
  },
  {
    name: "lose the addresses in a snapshot",
    file: "packages/core/src/replication/replicated-state-machine.ts",
    patches: [
      {
        find: "listSections(addressBook, this.#applier)",
        replace: "listSections(new AddressBook([]), this.#applier)",
      },
    ],
    profile: "swarm",
  },
  {
    name: "retry a proposal with an unknown outcome",
    file: "packages/core/src/protocol/error-mapping.ts",
    patches: [
      {
        find: '(isIdempotent || getOutcome(error) === "failed")',
        replace: "(isIdempotent || getOutcome(error) !== undefined)",
      },
    ],
    profile: "swarm",
  },
  {
    name: "serve a linearizable query from local state",
    file: "packages/core/src/rpc/query-runner.ts",
    patches: [
      {
        find: 'if (consistency === "stale") return;',
        replace: "if (consistency !== undefined) return;",
      },
    ],
    profile: "swarm",
  },
  {
    name: "report an unknown outcome as failed",
    file: "packages/core/src/protocol/error-mapping.ts",
    patches: [
      {
        find: "(raftCodes[error.code], error.message, { outcome: error.outcome",
        replace: '(raftCodes[error.code], error.message, { outcome: "failed"',
      },
    ],
    profile: "swarm",
  },
  {
    name: "do not record the log id in the data directory",
    file: "packages/raft-server/src/member/open-replica.ts",
    testFolder: "packages/core/test/",
    patches: [
      {
        find: "await directory.record(wal.status().logId);",
        replace: "void wal;",
      },
    ],
    tests: ["storage/quarantine"],
  },
  {
    name: "open another node's data directory",
    file: "packages/raft-server/src/directory/data-directory.ts",
    patches: [
      {
        find: "if (cluster !== user.cluster || nodeId !== user.nodeId) {",
        replace: "if (cluster !== user.cluster) {",
      },
    ],
    profile: "swarm",
  },
  {
    name: "never redial a peer",
    file: "packages/raft-server/src/network/peers/backoff.ts",
    patches: [{ find: "this.#timer = null; });", replace: "});" }],
    profile: "swarm",
  },
  {
    name: "apply a session's duplicate command again",
    file: "packages/core/src/replication/session-table.ts",
    patches: [
      {
        find: "if (known !== undefined) return copyResult(known);",
        replace: "if (known !== undefined) return apply();",
      },
    ],
    profile: "swarm",
  },
  {
    name: "lose session results in a snapshot",
    file: "packages/core/src/replication/session-table.ts",
    patches: [{ find: "session.results.set(sequence, kept);", replace: "" }],
    profile: "swarm",
  },
  {
    name: "lose the sessions in a snapshot",
    file: "packages/core/src/replication/session-table.ts",
    patches: [
      {
        find: "this.#sessions.set(session.id, session); for (let i",
        replace: "for (let i",
      },
    ],
    profile: "swarm",
  },
  {
    name: "move a command that may have run to another session",
    file: "packages/core/src/protocol/session.ts",
    patches: [{ find: "if (call.mayHaveRun) throw error;", replace: "" }],
    tests: ["protocol/session-rules"],
  },
  {
    name: "keep the sequence of a refused command",
    file: "packages/core/src/protocol/session.ts",
    patches: [
      {
        find: "if (call.mayHaveRun) throw error;",
        replace: "if (call.mayHaveRun || !hasExpired) throw error;",
      },
    ],
    tests: ["protocol/session-rules"],
  },
  {
    name: "forget that a command ran when its result is dropped",
    file: "packages/core/src/replication/session-table.ts",
    patches: [
      {
        find: 'session.results.set(sequence, isApplied ? "applied" : "rejected");',
        replace: "session.results.delete(sequence);",
      },
    ],
    tests: ["replication/session-table"],
  },
  {
    name: "evict sessions before dropping large results",
    file: "packages/core/src/replication/session-table.ts",
    patches: [{ find: "this.dropResults(bytes, shrunkBytes);", replace: "void bytes;" }],
    tests: ["replication/session-table"],
  },
  {
    name: "invert the result of a delete",
    file: "packages/core/src/machines/key-value/key-value-store.ts",
    patches: [
      {
        find: "update(request.key, undefined) ? 1 : 0",
        replace: "update(request.key, undefined) ? 0 : 1",
      },
    ],
    profile: "no-faults",
  },
  {
    name: "never fail over from an unavailable member",
    file: "packages/rpc/src/channel/connection-pool.ts",
    patches: [
      {
        find: "if (this.preferred !== address) return;",
        replace: "return;",
      },
    ],
    tests: ["channel/calls"],
  },
  {
    name: "fail every remote client call",
    file: "packages/core/src/client/client.ts",
    patches: [
      {
        find: "const invalid = findCallOptionsError(options);",
        replace:
          'const invalid = new CoreError("OCTOPII_UNAVAILABLE", "Mutant.", { outcome: "failed" });',
      },
    ],
    profile: "no-faults",
  },
  {
    name: "ignore a revocation on a halted replica",
    file: "packages/core/src/replication/command-applier.ts",
    patches: [{ find: 'isExempt = envelope.kind === "revoke" ||', replace: "isExempt =" }],
    tests: ["replication/command-applier"],
  },
  {
    name: "send a held call whose timer fires early",
    file: "packages/core/src/protocol/call-route.ts",
    patches: [{ find: "run(delayMs)", replace: "run(0)" }],
    tests: ["protocol/call-route"],
  },
];
