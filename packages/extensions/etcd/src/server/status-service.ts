import type { StoreNode } from "@octopii/store";
import { createUnimplementedError } from "./errors.js";
import type { Method, ServiceContext } from "./service.js";

/** The etcd version that the server reports. Clients use it to decide which features to use. */
export const version = "3.7.0";
const corruptions = new Set(["logDiverged", "stateDamaged", "stateDiverged"]);

export const listAlarms = ({ cluster }: StoreNode): string[] => [
  ...(cluster.getNoSpaceReason() === null ? [] : ["NOSPACE"]),
  ...(cluster.status().alarms.some(({ type }) => corruptions.has(type)) ? ["CORRUPT"] : []),
];

export const isLearner = ({ cluster }: StoreNode): boolean =>
  cluster.membership().some(({ id, membership }) => id === cluster.id && membership === "learner");

/**
 * Creates the methods of Maintenance and Cluster that only read.
 * @param url - This node's client URLs, joined by commas.
 */
export function createStatusService({ node, backend }: ServiceContext, url: string): Method[] {
  const { cluster } = node;
  const readRevision = async (signal: AbortSignal): Promise<number> =>
    (await backend.readRevisions({ signal, consistency: "stale" })).revision;
  return [
    {
      path: "/etcdserverpb.Maintenance/Status",
      gateway: ["maintenance/status"],
      requestType: "Empty",
      responseType: "StatusResponse",
      access: "read",
      unary: async (_, { signal }) => ({
        revision: await readRevision(signal),
        ...getStatus(node),
      }),
    },
    {
      path: "/etcdserverpb.Maintenance/Alarm",
      gateway: ["maintenance/alarm"],
      requestType: "AlarmRequest",
      responseType: "AlarmResponse",
      access: "read",
      async unary({ action, alarm = "NONE" }: { action: string; alarm?: string }, { signal }) {
        if (action !== "GET") throw createUnimplementedError("changes of alarms");
        const alarms = listAlarms(node)
          .filter((one) => alarm === "NONE" || alarm === one)
          .map((one) => ({ memberId: BigInt(cluster.id), alarm: one }));
        return { revision: await readRevision(signal), alarms };
      },
    },
    {
      path: "/etcdserverpb.Cluster/MemberList",
      gateway: ["cluster/member/list"],
      requestType: "MemberListRequest",
      responseType: "MemberListResponse",
      access: "read",
      async unary({ linearizable }: { linearizable?: boolean }, { signal }) {
        const consistency = linearizable ? "linearizable" : "stale";
        const urls = new Map(await backend.listClientUrls({ signal, consistency }));
        urls.set(cluster.id, url);
        const members = cluster.membership().map(({ id, address, membership }) => ({
          id: BigInt(id),
          name: `node-${id}`,
          peerUrls: address === null ? [] : [`octopii://${address}`],
          clientUrls: urls.get(id)?.split(",") ?? [],
          isLearner: membership === "learner",
        }));
        return { revision: 0, members };
      },
    },
  ];
}

function getStatus(node: StoreNode): object {
  const { id, leaderId, term, commitIndex, appliedIndex, disk } = node.cluster.status();
  const alarms = listAlarms(node).map((alarm) => `memberID:${id} alarm:${alarm}`);
  return {
    version,
    storageVersion: version,
    dbSize: disk?.directoryBytes,
    dbSizeInUse: disk?.dataBytes ?? disk?.directoryBytes,
    leader: BigInt(leaderId),
    raftIndex: commitIndex,
    raftTerm: term,
    raftAppliedIndex: appliedIndex,
    errors: leaderId === 0 ? ["etcdserver: no leader", ...alarms] : alarms,
    isLearner: isLearner(node),
  };
}
