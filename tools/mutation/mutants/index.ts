import type { Mutant, MutantsByFile } from "../mutant.ts";
import { coreRecoveryMutants } from "./core-recovery.ts";
import { raftElectionsMutants } from "./raft-elections.ts";
import { raftExtensionsMutants } from "./raft-extensions.ts";
import { raftLogMutants } from "./raft-log.ts";
import { raftMembershipMutants } from "./raft-membership.ts";
import { raftNodeMutants } from "./raft-node.ts";
import { raftPausesMutants } from "./raft-pauses.ts";
import { raftReadsMutants } from "./raft-reads.ts";
import { raftRecoveryMutants } from "./raft-recovery.ts";
import { raftServerMutants } from "./raft-server.ts";
import { sessionMutants } from "./sessions.ts";
import { singleNodeRulesMutants } from "./single-node-rules.ts";
import { storageIdMutants } from "./storage-ids.ts";
import { walrusMutants } from "./walrus.ts";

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
