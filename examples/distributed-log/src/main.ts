/** Runs one node: `pnpm member ID [CLUSTER_SIZE]`. */
import { closeOnSignal, createNode } from "@octopii/core";
import { openWalrus } from "@octopii/walrus";
import { createLog } from "./log.ts";
import { metadata } from "./metadata.ts";
import { Segments } from "./segments.ts";
import { logService, segmentService } from "./services.ts";
import { getAddress, listMembers } from "./settings.ts";

const id = Number(process.argv[2]);
const size = Number(process.argv[3] ?? 3);

const node = createNode(
  {
    cluster: "log",
    id,
    members: listMembers(size),
    join: id > 3 ? getAddress(1) : false,
    autoPromote: true,
    directory: `data/${id}/metadata`,
    secretFile: "certificates/secret",
  },
  {
    stateMachine: metadata.create(),
    remoteProposals: false, // Clients change the metadata only through `logService`.
    onOffer: (offer) => segments.receiveCopy(offer),
  },
);
const wal = await openWalrus({ directory: `data/${id}/segments` });
const segments: Segments = new Segments(node, wal);

node.serve(segmentService, segments.handlers);
node.serve(logService, createLog(node), { callers: "read-write" });
await node.start();
closeOnSignal({
  events: node.events,
  async close() {
    await node.close();
    await wal.close();
  },
});
await segments.maintain();
