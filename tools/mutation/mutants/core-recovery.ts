import type { MutantsByFile } from "../mutant.ts";

/** Mutants of @octopii/core: the bootstrap rule and the repair of damaged directories. */
export const coreRecoveryMutants: MutantsByFile = {
  "packages/raft-server/src/member/open-replica.ts": [
    {
      name: "vote with an empty directory",
      testFolder: "packages/core/test/",
      patches: [{ find: "recoverIfEmpty: true", replace: "recoverIfEmpty: false" }],
      tests: ["cluster/bootstrap"],
    },
    {
      name: "move a vote to a process that is not at the member's address",
      testFolder: "packages/core/test/",
      patches: [
        { find: "network.peers.confirmAddress(id, storageId)", replace: "id + storageId > 0" },
      ],
      tests: ["member/directory-votes"],
    },
  ],
  "packages/raft-server/src/bootstrap/decide-bootstrap.ts": [
    {
      name: "bootstrap without a report from every initial member",
      patches: [
        {
          find: "return report?.membersHash === membersHash && !report.hasHistory;",
          replace:
            "return report === undefined || (report.membersHash === membersHash && !report.hasHistory);",
        },
      ],
      tests: ["bootstrap/decide-bootstrap"],
    },
    {
      name: "bootstrap although an initial member has history",
      patches: [{ find: "=== membersHash && !report.hasHistory;", replace: "=== membersHash;" }],
      tests: ["bootstrap/decide-bootstrap"],
    },
    {
      name: "bootstrap with another directory than the coordinator counted",
      patches: [
        {
          find: "report.bootstrapStorageId === storageId ?",
          replace: "report.bootstrapStorageId !== 0 ?",
        },
      ],
      tests: ["bootstrap/decide-bootstrap"],
    },
  ],
  "packages/raft-server/src/bootstrap/single-node-rules.ts": [
    {
      name: "add a second member to a node that lists only itself",
      patches: [
        {
          find: "if (!this.#isAlone) return null;",
          replace: "if (this.#config.id > 0) return null;",
        },
      ],
      tests: ["server/members"],
    },
  ],
  "packages/raft-server/src/directory/data-directory.ts": [
    {
      name: "forget the data loss after a quarantine",
      testFolder: "packages/core/test/",
      patches: [
        {
          find: "{ clusterId, peers, hasHistory }",
          replace: "{ clusterId, peers, hasHistory: false }",
        },
      ],
      tests: ["storage/quarantine"],
    },
  ],
  "packages/raft-server/src/recovery/salvage-group.ts": [
    {
      name: "ignore the snapshot when salvaging a log",
      patches: [
        {
          find: "const resumeAt = (snapshot?.index ?? 0) + 1;",
          replace: "const resumeAt = 1;",
        },
      ],
      tests: ["server/raft-server"],
    },
  ],
};
