import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { it } from "vitest";

it("runs as its README describes", async () => {
  const [basePort] = await reservePorts(4);
  const example = prepareExample("node", { BASE_PORT: String(basePort) });
  await example.run("certificates.ts");
  const nodes = ["1", "2", "3"].map((id) => ({ id, ...example.start("node.ts", id) }));
  for (const node of nodes) await node.waitForOutput(`node ${node.id} reads: hello`);
  for (const node of nodes) {
    node.child.kill("SIGINT");
    await node.exitCode;
  }
});
