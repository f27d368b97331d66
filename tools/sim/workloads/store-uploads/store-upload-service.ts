import { decodeEnvelope, type Envelope } from "../../../../packages/core/src/protocol/envelope.ts";
import { Rollout } from "../../../../packages/testkit/simulator/src/cluster/rollout.ts";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.ts";
import { createStoreService } from "../../../../packages/testkit/simulator/src/store/store-service.ts";
import { createRandom } from "../../../../packages/testkit/testing/src/index.ts";
import type { Service } from "../with-backup.ts";
import { checkLog } from "./check-log.ts";
import { defineGallery, type Gallery } from "./gallery.ts";
import { StoreUploaders } from "./store-uploaders.ts";

/**
 * Creates the service of the profile `store-uploads`: references in rows, keys, timers, jobs and a
 * topic, with a migration. As in every store profile, the nodes alternate between the two engines.
 */
export function storeUploadService(_plan: ClusterPlan, seed: number): Service<number, null> {
  const definition = defineGallery(1);
  const log = new Map<number, Envelope>();
  const uploaders = new StoreUploaders(createRandom(`${seed}/uploads`), () => checkLog(log));
  const service = createStoreService<Gallery, number, null>({
    definition,
    rollout: new Rollout(definition, [{ code: defineGallery(2), nodes: "all" }]),
    workload: { next: ({ random }) => random.below(1_000) },
    async call({ commands }, number) {
      await commands.edit(number);
      return null;
    },
    onOpen(store) {
      if ("cluster" in store) uploaders.nodes.set(store.cluster as object, store);
    },
    findUnfinished(_db, node, rows) {
      uploaders.replica = { files: node.files, rows };
      return null;
    },
    checkFinalState: () => checkLog(log),
  });
  return {
    ...service,
    usesStreams: true,
    sideTasks: [uploaders],
    onApplied({ index, kind, data }) {
      if (kind === "command")
        log.getOrInsertComputed(index, () => decodeEnvelope(Buffer.from(data)));
    },
    checkRestored: (start) => uploaders.checkRestored(start),
  };
}
