import { setTimeout as sleep } from "node:timers/promises";
import { failedError } from "../errors.ts";
import { connectToPort } from "./app-proxy.ts";
import type { DevCluster } from "./cluster.ts";

const readyTimeoutMs = 60_000;
const pollMs = 50;

/**
 * Restarts the nodes one at a time, so that they run the application's current code. Nodes that are
 * down go first, and the leader last.
 * @throws `OCTOPII_CLI_FAILED` if a node does not become ready. The others keep their old code.
 */
export async function deploy(cluster: DevCluster, signal: AbortSignal): Promise<void> {
  const leader = cluster.leader();
  const reports = cluster.report();
  const rank = ({ id, pid }: (typeof reports)[number]): number =>
    pid === null ? 0 : id === leader ? 2 : 1;
  const ids = reports.toSorted((a, b) => rank(a) - rank(b)).map(({ id }) => id);
  const servesHttp = (await Promise.all(ids.map((id) => isListening(cluster, id)))).includes(true);
  cluster.release++;
  for (const id of ids) {
    await cluster.stop(id);
    signal.throwIfAborted();
    await cluster.start(id);
    // Wait only if a majority is running. Otherwise no leader can be elected until more nodes
    // start.
    if (cluster.report().filter(({ pid }) => pid !== null).length * 2 > ids.length)
      await waitUntilReady(cluster, id, servesHttp, signal);
  }
}

/** Waits until a node has caught up with the leader and, if `servesHttp`, listens on its port. */
async function waitUntilReady(
  cluster: DevCluster,
  id: number,
  servesHttp: boolean,
  signal: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + readyTimeoutMs;
  const find = (node: number | null) => cluster.report().find((report) => report.id === node);
  let commitIndex: number | undefined;
  while (find(id)?.state === "up" && performance.now() < deadline) {
    await cluster.refresh();
    commitIndex ??= find(cluster.leader())?.status?.commitIndex;
    const status = find(id)?.status;
    const hasCaughtUp =
      status?.leaderId === cluster.leader() && status.appliedIndex >= (commitIndex ?? Infinity);
    if (hasCaughtUp && (!servesHttp || (await isListening(cluster, id)))) return;
    await sleep(pollMs, undefined, { signal });
  }
  throw failedError(`Node ${id} did not become ready. See ${find(id)?.log}.`);
}

async function isListening({ appUrl }: DevCluster, id: number): Promise<boolean> {
  const socket =
    appUrl === null ? null : await connectToPort(Number(new URL(appUrl).port || 80) + id);
  socket?.destroy();
  return socket !== null;
}
