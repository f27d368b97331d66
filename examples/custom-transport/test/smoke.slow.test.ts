import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("passes the conformance suite", async () => {
  const example = prepareExample("custom-transport", { NODE_OPTIONS: "--test-reporter=tap" });
  const report = await example.run("conformance.ts");
  expect(report).toMatch(/^# fail 0$/m);
  // Checks that no case of the suite was skipped.
  expect(Number(/^# pass (\d+)$/m.exec(report)?.[1])).toBeGreaterThanOrEqual(74);
});

it("runs a cluster that continues without its leader", async () => {
  const [basePort] = await reservePorts(4);
  const example = prepareExample("custom-transport", { BASE_PORT: String(basePort) });
  const output = await example.run("main.ts");
  for (const id of [1, 2, 3]) expect(output.split("\n")).toContain(`node ${id} reads: green`);
  expect(output).toMatch(/^without node \d, node \d reads: blue$/m);
});
