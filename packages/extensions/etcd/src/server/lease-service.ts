import type { Backend } from "../module/backend.js";
import type { Method, ServiceContext, StreamCall } from "./service.js";

interface LeaseRequest {
  readonly id: bigint;
}

/**
 * The number of keep-alives of one stream that run concurrently. A client renews all of its leases
 * on one stream, and running them concurrently lets the store batch them into few log entries.
 */
const maxPendingKeepAlives = 256;
const maxPartLeases = 5_000;

export const createLeaseService = ({ backend }: ServiceContext): Method[] => [
  {
    path: "/etcdserverpb.Lease/LeaseGrant",
    gateway: ["lease/grant"],
    requestType: "LeaseGrantRequest",
    responseType: "LeaseResponse",
    access: "write",
    unary: ({ id, ttl }: LeaseRequest & { ttl: number }, { signal }) =>
      backend.grantLease(id, ttl, { signal }),
  },
  {
    path: "/etcdserverpb.Lease/LeaseRevoke",
    gateway: ["lease/revoke", "kv/lease/revoke"],
    requestType: "Lease",
    responseType: "HeaderResponse",
    access: "write",
    unary: async ({ id }: LeaseRequest, { signal }) => ({
      revision: await backend.revokeLease(id, { signal }),
    }),
  },
  {
    path: "/etcdserverpb.Lease/LeaseKeepAlive",
    gateway: ["lease/keepalive"],
    requestType: "Lease",
    responseType: "LeaseResponse",
    access: "write",
    stream: (requests: AsyncIterable<LeaseRequest>, call) =>
      new Promise((resolve, reject) => {
        keepAlive(backend, requests, call, reject).then(resolve, reject);
      }),
  },
  {
    path: "/etcdserverpb.Lease/LeaseTimeToLive",
    gateway: ["lease/timetolive", "kv/lease/timetolive"],
    requestType: "LeaseTimeToLiveRequest",
    responseType: "LeaseTimeToLiveResponse",
    access: "read",
    unary: ({ id, keys }: LeaseRequest & { keys: boolean }, { signal }) =>
      backend.readLease(id, keys, { signal }),
  },
  {
    path: "/etcdserverpb.Lease/LeaseLeases",
    gateway: ["lease/leases", "kv/lease/leases"],
    requestType: "Empty",
    responseType: "LeaseLeasesResponse",
    access: "read",
    async unary(_, call) {
      const { revision, ids } = await backend.listLeases({ signal: call.signal });
      for (let at = 0; at < ids.length; at += maxPartLeases)
        await call.addPart({ leases: ids.slice(at, at + maxPartLeases).map((id) => ({ id })) });
      return { revision };
    },
  },
];

/**
 * Renews leases concurrently, and sends the responses in the order of the requests.
 * @param fail - Called as soon as a renewal fails, because the loop may be waiting for a request.
 */
async function keepAlive(
  backend: Backend,
  requests: AsyncIterable<LeaseRequest>,
  call: StreamCall,
  fail: (error: unknown) => void,
): Promise<void> {
  const pending: Promise<void>[] = [];
  for await (const { id } of requests) {
    const renewal = backend.keepLeaseAlive(id, { signal: call.signal });
    const sent = Promise.all([renewal, pending.at(-1)]).then(([status]) => call.send(status));
    sent.catch(fail);
    if (pending.push(sent) > maxPendingKeepAlives) await pending.shift();
  }
  await pending.at(-1);
}
