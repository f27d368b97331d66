import type { Bug, Patch } from "../bug.js";

const bug = (name: string, file: string, find: string, replace: string, profile?: string): Bug => {
  const patch: Patch = { file: `core/src/${file}`, find, replace };
  return { name, home: "core", patches: [patch], ...(profile !== undefined && { profile }) };
};

/** Mistakes in @octopii/core: its adapters, state machine, snapshots and calls. */
export const coreBugs: readonly Bug[] = [
  bug(
    "lose the hard state of a write that has entries",
    "adapters/log/walrus-log-storage.ts",
    "    if (hardState !== null) operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));\n    await this.#wal.appendBatch(operations);\n  }\n\n  async read(",
    "    if (hardState !== null && first === undefined) operations.push(...this.#supersede(hardStateTopic(group), encodeHardState(hardState)));\n    await this.#wal.appendBatch(operations);\n  }\n\n  async read(",
  ),
  bug(
    "keep what follows a snapshot in the log",
    "adapters/log/walrus-log-storage.ts",
    "{ topic, truncateBack: first }, { topic, truncateFront: index + 1 }",
    "{ topic, truncateFront: index + 1 }",
    "aimed",
  ),
  bug(
    "compact without a base",
    "adapters/log/walrus-log-storage.ts",
    "await this.#wal.appendBatch([...base, compacted, ...this.#forgetOldHardStates(group)]);",
    "void base; await this.#wal.appendBatch([compacted, ...this.#forgetOldHardStates(group)]);",
  ),
  bug(
    "read the oldest of the hard states",
    "adapters/log/walrus-log-storage.ts",
    "const [record] = await this.#wal.read(topic, next - 1, { maxEntries: 1 });",
    "const [record] = await this.#wal.read(topic, first, { maxEntries: 1 });",
  ),
  bug(
    "forget the last entry at a restart",
    "adapters/log/walrus-log-storage.ts",
    "compactedIndex: first - 1, lastIndex: next - 1, terms }",
    "compactedIndex: first - 1, lastIndex: Math.max(first - 1, Math.min(next - 1, Math.max(hardState?.commitIndex ?? 0, next - 2))), terms }",
  ),
  bug(
    "name a snapshot before it is flushed",
    "adapters/snapshots/snapshot-writer.ts",
    "      await this.#file.sync();\n      await this.#file.close();",
    "      await this.#file.close();",
  ),
  bug(
    "never let go of a peer's place for snapshots",
    "adapters/network/snapshot-streams.ts",
    "      this.#forget(nodeId);\n",
    "",
  ),
  bug(
    "restore a snapshot over the old state",
    "state-machine/key-value-store.ts",
    "      values.clear();\n",
    "",
  ),
  bug(
    "take a snapshot of a moving state",
    "state-machine/key-value-store.ts",
    "snapshotChunks([...values])",
    "snapshotChunks(values as never)",
    "bulky",
  ),
  bug(
    "lose the addresses in a snapshot",
    "replica/replica.ts",
    "await book.restore(reader);",
    "await new AddressBook([]).restore(reader);",
  ),
  bug(
    "repeat a proposal whose outcome is open",
    "service/error-mapping.ts",
    '(harmless || error.outcome === "failed")',
    "(harmless || error.outcome !== undefined)",
  ),
  bug(
    "answer a query from the own state",
    "node/cluster-node.ts",
    'if (consistency !== "stale") await',
    "if (consistency === undefined) await",
  ),
  bug(
    "call an open outcome a failure",
    "service/error-mapping.ts",
    "error.message, { outcome: error.outcome, cause: error, details: error.details }",
    'error.message, { outcome: "failed", cause: error, details: error.details }',
  ),
  bug(
    "record no log in the directory",
    "node/opening-replica.ts",
    "return recordLog();",
    "return Promise.resolve(void recordLog);",
    "disks",
  ),
  bug(
    "take another node's directory",
    "directory/data-directory.ts",
    "if (cluster !== user.cluster || nodeId !== user.nodeId) {",
    "if (cluster !== user.cluster) {",
  ),
  bug(
    "dial a peer once and never again",
    "peers/backoff.ts",
    "      this.#timer = null;\n    });",
    "    });",
  ),
  bug(
    "apply what a session repeats once more",
    "sessions/session-table.ts",
    "if (known !== undefined) return copyOf(known);",
    "if (known !== undefined) return apply();",
  ),
  bug(
    "lose the results of sessions in a snapshot",
    "sessions/session-table.ts",
    "      session.results.set(getU64(result, 0), kept);\n",
    "",
  ),
  bug(
    "lose the sessions in a snapshot",
    "sessions/session-table.ts",
    "    this.#sessions.set(session.id, session);\n    for (let i",
    "    for (let i",
  ),
  bug(
    "let a delete report the opposite",
    "state-machine/key-value-store.ts",
    "values.delete(request.key) ? 1 : 0",
    "values.delete(request.key) ? 0 : 1",
    "calm",
  ),
  bug(
    "a client stays with a member that cannot serve it",
    "client/client.ts",
    "    if (this.#preferred === position) this.#preferred = (position + 1) % this.#options.addresses.length;\n",
    "",
    "membership",
  ),
  bug(
    "answer nobody who asks over the network",
    "client/client.ts",
    "const response = await reached.value.call(method, request, attempts.options);",
    'throw new CoreError("OCTOPII_CORE_UNAVAILABLE", "Not today.", { outcome: "failed" });',
    "calm",
  ),
];
