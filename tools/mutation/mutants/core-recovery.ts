import type { Mutant } from "../mutant.js";

/** Mutants of @octopii/core: the bootstrap rule and the repair of damaged directories. */
export const coreRecoveryMutants: readonly Mutant[] = [
  {
    name: "vote with an empty directory",
    file: "packages/core/src/replication/raft-group.ts",
    patches: [{ find: "recoverIfEmpty: true", replace: "recoverIfEmpty: false" }],
    tests: ["components/bootstrap"],
  },
  {
    name: "bootstrap without a report from every initial member",
    file: "packages/raft-server/src/bootstrap/decide-bootstrap.ts",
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
    file: "packages/raft-server/src/bootstrap/decide-bootstrap.ts",
    patches: [{ find: "=== membersHash && !report.hasHistory;", replace: "=== membersHash;" }],
    tests: ["bootstrap/decide-bootstrap"],
  },
  {
    name: "bootstrap with another directory than the coordinator counted",
    file: "packages/raft-server/src/bootstrap/decide-bootstrap.ts",
    patches: [
      {
        find: "report.bootstrapStorageId === storageId ?",
        replace: "report.bootstrapStorageId !== 0 ?",
      },
    ],
    tests: ["bootstrap/decide-bootstrap"],
  },
  {
    name: "bootstrap a single initial member without listening",
    file: "packages/core/src/components/bootstrapper.ts",
    patches: [
      {
        find: "clock.now() >= this.#listenUntil",
        replace: "clock.now() >= -this.#listenUntil",
      },
    ],
    tests: ["components/bootstrap"],
  },
  {
    name: "accept a directory that was replaced",
    file: "packages/raft-server/src/network/peers/known-peers.ts",
    patches: [{ find: ".slice(0, -1);", replace: ".slice(0, 0);" }],
    tests: ["server/raft-server"],
  },
  {
    name: "forget the data loss after a quarantine",
    file: "packages/core/src/storage/directory/data-directory.ts",
    patches: [
      {
        find: "{ clusterId, peers, hasHistory }",
        replace: "{ clusterId, peers, hasHistory: false }",
      },
    ],
    tests: ["storage/quarantine"],
  },
  {
    name: "ignore the snapshot when salvaging a log",
    file: "packages/raft-server/src/storage/salvage-group.ts",
    patches: [
      {
        find: "const resumeAt = (snapshot?.index ?? 0) + 1;",
        replace: "const resumeAt = 1;",
      },
    ],
    tests: ["server/raft-server"],
  },
];
