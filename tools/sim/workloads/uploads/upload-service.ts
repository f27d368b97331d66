import { isCoreError } from "../../../../packages/core/src/index.ts";
import { decodeEnvelope } from "../../../../packages/core/src/protocol/envelope.ts";
import type { FileEntry } from "../../../../packages/core/src/protocol/file-entry.ts";
import { FileCatalog } from "../../../../packages/core/src/replication/file-catalog.ts";
import { getExecutorHooks } from "../../../../packages/core/src/types/executor-hooks.ts";
import { Rollout } from "../../../../packages/testkit/simulator/src/cluster/rollout.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.ts";
import { createRandom } from "../../../../packages/testkit/testing/src/index.ts";
import type { Service } from "../with-backup.ts";
import { defineAlbum, formatAlbum, listRefs } from "./album.ts";
import { Uploaders } from "./uploaders.ts";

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
        const { edit, quote } = client(cluster);
        await (number % 7 === 0 ? quote : edit)(number).catch((error: unknown) => {
          if (!isCoreError(error, "OCTOPII_CORE_FILE_NOT_FOUND")) throw error;
          throw new Error("A command that adds no reference was refused.", { cause: error });
        });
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
