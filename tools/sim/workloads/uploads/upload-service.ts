import { decodeEnvelope } from "../../../../packages/core/src/protocol/envelope.js";
import type { FileEntry } from "../../../../packages/core/src/protocol/file-entry.js";
import { FileCatalog } from "../../../../packages/core/src/replication/file-catalog.js";
import { getExecutorHooks } from "../../../../packages/core/src/types/executor-hooks.js";
import { Rollout } from "../../../../packages/testkit/simulator/src/cluster/rollout.js";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.js";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.js";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.js";
import { createRandom } from "../../../../packages/testkit/testing/src/index.js";
import type { Service } from "../with-backup.js";
import { defineAlbum, formatAlbum, listRefs } from "./album.js";
import { Uploaders } from "./uploaders.js";

/**
 * Replays the log, and checks that each reference has a file after every entry. A backup or a
 * recovery restores a prefix of the log, so this covers every moment that they can give.
 */
function checkEveryIndex(history: ReadonlyMap<number, FileEntry | ReadonlySet<string>>): void {
  const catalog = new FileCatalog();
  let refs: ReadonlySet<string> = new Set();
  for (const [index, step] of [...history].sort(([a], [b]) => a - b)) {
    if (!("type" in step)) refs = step;
    else if (catalog.apply(index, step) && step.type === "delete") sometimes("uploads: deleted");
    const missing = [...refs].find((ref) => catalog.find(ref) === undefined);
    if (missing !== undefined)
      throw new OracleViolation(
        "uploads: dangling",
        `after entry ${index}, ${missing} has no file`,
      );
  }
}

/** Creates the service of the profile `uploads`: a typed machine with uploads, and a migration. */
export function uploadService(_plan: ClusterPlan, seed: number): Service<number, null> {
  const rollout = new Rollout(1, [{ code: 2, nodes: "all" }]);
  const { client } = defineAlbum(1);
  /** By index: each file entry, and the references in the state after each command. */
  const history = new Map<number, FileEntry | ReadonlySet<string>>();
  const uploaders = new Uploaders(createRandom(`${seed}/uploads`), () => checkEveryIndex(history));
  return {
    rollout,
    usesStreams: true,
    sideTasks: [uploaders],
    source: (_scheduler, id) => defineAlbum(rollout.getCode(id)).create(),
    workload: {
      next: ({ random }) => random.below(1_000),
      async call(cluster, number) {
        await client(cluster).edit(number);
        return null;
      },
    },
    digest: formatAlbum,
    checkState(machine, { index }) {
      history.getOrInsertComputed(index, () => listRefs(machine));
    },
    onApplied({ index, kind, data }) {
      const envelope = kind === "command" ? decodeEnvelope(Buffer.from(data)) : null;
      if (envelope?.kind === "file") history.set(index, envelope.entry);
    },
    checkRestored: (start) => uploaders.checkRestored(start),
    checkFinalState(machine) {
      checkEveryIndex(history);
      if (getExecutorHooks(machine)?.stateVersion === 2) sometimes("uploads: migrated");
    },
  };
}
