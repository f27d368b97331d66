import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";

const empty = defineStateMachine({ name: "empty", state: {}, commands: {}, queries: {} });

it.each([100, 400_000])("fails a put of %i bytes with CLOSED if its node closes", async (size) => {
  const { run, world, node, crash } = await startCluster(() => empty.create());
  crash(2, 3);
  await world.runFor(3_000);
  const { files } = node(1);
  const [bytes, options] = [new Uint8Array(size), { timeoutMs: 50_000 }];
  const results = Promise.allSettled([
    files.put("a", bytes, options),
    files.upload(bytes, options),
  ]);
  await world.runFor(200);
  await run(node(1).close());
  expect(await run(results)).toMatchObject([
    { reason: { code: "OCTOPII_CLOSED" } },
    { reason: { code: "OCTOPII_CLOSED", outcome: "failed" } },
  ]);
});
