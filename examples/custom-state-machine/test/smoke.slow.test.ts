import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("runs as its README describes", async () => {
  const [basePort] = await reservePorts(4);
  const example = prepareExample("custom-state-machine", { BASE_PORT: String(basePort) });
  const output = await example.run("main.ts");
  expect(output.trim().split("\n")).toEqual([
    "node 1 added 10",
    "node 2 rejected: A constraint failed.",
    "node 3 added -3",
    ...[1, 2, 3].map((id) => `node ${id} holds [{"name":"Ada","balance":7}]`),
  ]);
  expect(output).toContain(example.readDocumentedOutput());
});
