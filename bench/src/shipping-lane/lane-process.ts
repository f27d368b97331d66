/** One side of a transfer. The parent sends a {@link Job} and gets a {@link Report}. */
import { once } from "node:events";
import { statSync } from "node:fs";
import { identifyForCluster } from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";
import { createShippingLane } from "@octopii/shipping-lane";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";

/** Sends `path` to `address`. Without an address, reports its own and receives into `path`. */
export interface Job {
  readonly transport: "tcp" | "quic";
  readonly credentials: TlsCredentials;
  readonly path: string;
  readonly address?: string;
  readonly listenIp?: string;
}

/** The cost of the transfer on one side. */
export interface Report {
  readonly durationMs: number;
  readonly cpuSeconds: number;
  /** The peak resident memory, minus that before the transfer. */
  readonly extraBytes: number;
}

const [job] = (await once(process, "message")) as [Job];
const createTransport = job.transport === "tcp" ? createTcpTransport : createQuicTransport;
const identify = identifyForCluster({ cluster: "bench" });
const transport = createTransport({ credentials: job.credentials, identify });
const lane = createShippingLane();
process.once("disconnect", () => process.exit());

async function measure(transfer: () => Promise<unknown>): Promise<void> {
  const [rss, cpu, start] = [process.memoryUsage.rss(), process.cpuUsage(), performance.now()];
  // Sampled, because the kernel's high-water mark includes the startup and the parent process.
  let peak = rss;
  const sampler = setInterval(() => {
    peak = Math.max(peak, process.memoryUsage.rss());
  }, 10);
  await transfer();
  clearInterval(sampler);
  const { user, system } = process.cpuUsage(cpu);
  process.send?.({
    durationMs: performance.now() - start,
    cpuSeconds: (user + system) / 1e6,
    extraBytes: peak - rss,
  } satisfies Report);
}

if (job.address === undefined) {
  lane.onOffer = async (offer) => {
    const save = () => offer.saveTo(job.path, { recursive: true });
    // Only the sender knows when a directory is complete, so the receiver reports just its root.
    await (offer.entries?.[0]?.path ? save() : measure(save));
  };
  const { address } = await transport.listen({
    address: `${job.listenIp}:0`,
    onConnection: (connection) => lane.serve(connection),
  });
  process.send?.(address);
} else {
  const connection = await transport.connect(job.address);
  const send = statSync(job.path).isDirectory() ? "sendDirectory" : "sendFile";
  await measure(() => lane[send](connection, job.path));
}
