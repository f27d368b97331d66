import type { Mutant, MutantsByFile } from "../mutant.js";
import { coreRecoveryMutants } from "./core-recovery.js";
import { raftElectionsMutants } from "./raft-elections.js";
import { raftExtensionsMutants } from "./raft-extensions.js";
import { raftLogMutants } from "./raft-log.js";
import { raftMembershipMutants } from "./raft-membership.js";
import { raftNodeMutants } from "./raft-node.js";
import { raftPausesMutants } from "./raft-pauses.js";
import { raftReadsMutants } from "./raft-reads.js";
import { raftRecoveryMutants } from "./raft-recovery.js";
import { raftServerMutants } from "./raft-server.js";
import { sessionMutants } from "./sessions.js";
import { singleNodeRulesMutants } from "./single-node-rules.js";
import { storageIdMutants } from "./storage-ids.js";
import { walrusMutants } from "./walrus.js";

/** All mutants. */
export const mutants: readonly Mutant[] = [
  raftElectionsMutants,
  raftLogMutants,
  raftMembershipMutants,
  raftReadsMutants,
  raftPausesMutants,
  raftRecoveryMutants,
  raftNodeMutants,
  raftExtensionsMutants,
  singleNodeRulesMutants,
  storageIdMutants,
  walrusMutants,
  raftServerMutants,
  coreRecoveryMutants,
  sessionMutants,
]
  .flatMap(Object.entries<MutantsByFile[string]>)
  .flatMap(([file, list]) => list.map((mutant) => ({ file, ...mutant })));
