import { createCluster, listForJoin } from "@octopii/test-helpers/simulated-cluster";
import { keyValueStore, type NodeOptions } from "../../src/index.ts";

/** Starts a cluster that node 1 leads. The nodes in `failing` follow the log, but store no file. */
export async function startFileCluster(
  failing: Set<number>,
  size = 3,
  options: Partial<NodeOptions> = {},
) {
  const cluster = createCluster(keyValueStore, {
    size,
    simulation: { transport: { idleTimeoutMs: 1_000 }, microtasks: "portable" },
    options: { requestTimeoutMs: 2_000, ...options },
    dependencies(id) {
      const { fileSystem } = cluster.getProcess(id);
      const open: typeof fileSystem.open = (path, how) =>
        failing.has(id) && path.includes("/blobs/")
          ? Promise.reject(new Error("The disk fails."))
          : fileSystem.open(path, how);
      const get = (_: unknown, name: "open") =>
        name === "open" ? open : (fileSystem[name] as typeof open | undefined)?.bind?.(fileSystem);
      return { fileSystem: new Proxy<typeof fileSystem>(fileSystem, { get }) };
    },
  });
  await cluster.start();
  await cluster.run((await cluster.agreeOnLeader()).transferLeadership(1));
  const leader = await cluster.agreeOnLeader();
  const listVoters = () =>
    leader.membership().flatMap(({ id, membership }) => (membership === "voter" ? [id] : []));
  const startFourth = (join: string | true) =>
    cluster.startNode(4, { options: { join, members: listForJoin(4) } });
  const listCopies = (id: number) =>
    [...cluster.image(id).keys()].filter((path) => path.includes("/blobs/"));
  return { ...cluster, listCopies, leader, listVoters, startFourth };
}
