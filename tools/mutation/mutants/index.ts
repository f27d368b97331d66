import type { Mutant } from "../mutant.js";
import { backupMutants } from "./backup.js";
import { coreMutants } from "./core.js";
import { coreRecoveryMutants } from "./core-recovery.js";
import { coreTypedMutants } from "./core-typed.js";
import { raftElectionsMutants } from "./raft-elections.js";
import { raftExtensionsMutants } from "./raft-extensions.js";
import { raftLogMutants } from "./raft-log.js";
import { raftMembershipMutants } from "./raft-membership.js";
import { raftNodeMutants } from "./raft-node.js";
import { raftPausesMutants } from "./raft-pauses.js";
import { raftReadsMutants } from "./raft-reads.js";
import { raftRecoveryMutants } from "./raft-recovery.js";
import { rpcMutants } from "./rpc.js";
import { shippingLaneMutants } from "./shipping-lane.js";
import { singleNodeRulesMutants } from "./single-node-rules.js";
import { storageIdMutants } from "./storage-ids.js";
import { storeMutants } from "./store.js";
import { walrusMutants } from "./walrus.js";

/** All mutants. */
export const mutants: readonly Mutant[] = [
  ...raftElectionsMutants,
  ...raftLogMutants,
  ...raftMembershipMutants,
  ...raftReadsMutants,
  ...raftPausesMutants,
  ...raftRecoveryMutants,
  ...raftNodeMutants,
  ...raftExtensionsMutants,
  ...singleNodeRulesMutants,
  ...storageIdMutants,
  ...walrusMutants,
  ...coreMutants,
  ...coreRecoveryMutants,
  ...coreTypedMutants,
  ...rpcMutants,
  ...shippingLaneMutants,
  ...storeMutants,
  ...backupMutants,
];
