/**
 * One side of the lane. The parent sends a {@link Setup}, and then a path for each transfer, which
 * ends with a {@link Report}.
 */
import { once } from "node:events";
import { statSync } from "node:fs";
import { identifyForCluster } from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";
import { createShippingLane } from "@octopii/shipping-lane";
import { createTcpTransport } from "@octopii/transport-tcp";

/** Connects to `address`. Without an address, reports its own and receives. */
export interface Setup {
  readonly credentials: TlsCredentials;
  readonly address?: string;
}

/** The cost of the transfer on one side. */
export interface Report {
  readonly durationMs: number;
  /** The peak resident memory, minus that before the transfer. */
  readonly extraBytes: number;
}

const [setup] = (await once(process, "message")) as [Setup];
const identify = identifyForCluster({ cluster: "bench" });
const transport = createTcpTransport({ credentials: setup.credentials, identify });
const lane = createShippingLane();
process.once("disconnect", () => process.exit());

async function measure(transfer: () => Promise<unknown>): Promise<void> {
  const [rss, start] = [process.memoryUsage.rss(), performance.now()];
  // Sampled, because the kernel's high-water mark includes the startup and the parent process.
  let peak = rss;
  const sampler = setInterval(() => {
    peak = Math.max(peak, process.memoryUsage.rss());
  }, 10);
  await transfer();
  clearInterval(sampler);
  process.send?.({
    durationMs: performance.now() - start,
    extraBytes: peak - rss,
  } satisfies Report);
}

if (setup.address === undefined) {
  let target = "";
  let offers = 0;
  process.on("message", (path: string) => {
    target = path;
    offers = 0;
    process.send?.("ready");
  });
  lane.onOffer = async (offer) => {
    const save = () => offer.saveTo(target, { recursive: true });
    offers += 1;
    // The sender times a directory, so the receiver reports just the first batch.
    await (offers === 1 ? measure(save) : save());
  };
  const { address } = await transport.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => lane.serve(connection),
  });
  process.send?.(address);
} else {
  const connection = await transport.connect(setup.address);
  process.on("message", (path: string) => {
    const send = statSync(path).isDirectory() ? "sendDirectory" : "sendFile";
    void measure(() => lane[send](connection, path));
  });
  process.send?.("ready");
}
