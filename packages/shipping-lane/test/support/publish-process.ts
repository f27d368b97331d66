// One side of publish-guide.slow.test.ts. The process kills itself at the step `killAt`.
import fs from "node:fs";
import { identifyForCluster } from "@octopii/certificates";
import { createTcpTransport } from "@octopii/transport-tcp";
import { createShippingLane } from "../../src/index.ts";

const [directory = "", killAt, address] = process.argv.slice(2);
process.chdir(directory);
const reach = (step: string): void => {
  if (step === killAt) process.kill(process.pid, "SIGKILL");
};
const transport = createTcpTransport({
  credentials: JSON.parse(fs.readFileSync("credentials.json", "utf8")),
  identify: identifyForCluster({ cluster: "test" }),
});
const lane = createShippingLane();
if (address === undefined) {
  const { publish, sweep } = await import(`${directory}/publish.mts`);
  const { renameSync } = fs;
  fs.renameSync = (from, to) => {
    renameSync(from, to);
    reach(to === "live" ? "swapped" : "moved");
  };
  lane.onOffer = publish;
  process.on("message", () => {
    sweep(Number.NEGATIVE_INFINITY);
    process.send?.("swept");
  });
  const listener = await transport.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => lane.serve(connection),
  });
  process.send?.(listener.address);
} else {
  await lane.sendDirectory(await transport.connect(address), "site", {
    onProgress: ({ transferredBytes }) => {
      if (transferredBytes > 500_000) reach("sending");
    },
  });
}
