import { serveHandover } from "../cluster/leadership/handover.js";
import { leaderMethod, versionMethod } from "../protocol/methods.js";
import { serveSerialNumbers } from "../rpc/admin/revoke-certificate.js";
import type { NodeFiles } from "../rpc/files/node-files.js";
import { serveFiles } from "../rpc/files/serve-files.js";
import { type ServedNode, serveNode, wrapHandler } from "../rpc/node-service.js";
import type { Proposer } from "../rpc/proposer.js";
import { serveLive } from "../rpc/serve-live.js";
import type { NodeBackups } from "../storage/backup/node-backups.js";
import { purgeLogOnRequest } from "../storage/space/purge-log.js";
import type { NodeLifecycle, StartedNode } from "./node-lifecycle.js";

/** Registers the handlers of all built-in calls that clients and other members make. */
export function serveCalls(
  life: NodeLifecycle,
  running: StartedNode,
  proposer: Proposer,
  backups: NodeBackups,
  files: NodeFiles,
  calls: Pick<ServedNode, "query" | "operate" | "listRevoked" | "snapshot" | "status">,
): void {
  const { context } = life;
  const { router } = running.rpc;
  const propose = proposer.propose.bind(proposer);
  const served: ServedNode = {
    ...calls,
    isTyped: running.group.executor !== undefined,
    propose,
    purgeLog: (options) => {
      const retries = life.createRetryContext(options);
      return retries.run(() => purgeLogOnRequest(context, running, retries, propose));
    },
    getLastCommit: () => running.group.raft.lastCommit,
  };
  serveNode(router, served, context.config.maxEntryBytes);
  backups.start(router);
  serveFiles(router, context, running.files, files.forClients());
  serveSerialNumbers(running);
  serveLive(router, running, context);
  serveHandover(running, () => !life.isClosing && running.group.raft.isElectionEnabled);
  router.handle(leaderMethod, (afterTerm) => life.leaderPolls.poll(afterTerm));
  const expectVersion = async (version: number) => proposer.expectClusterVersion(version);
  router.handle(versionMethod, wrapHandler(expectVersion));
}
