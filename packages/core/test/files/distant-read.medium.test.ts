import { expect, it } from "vitest";
import { createContent, mib, startFiles } from "./support.ts";

it("reads 32 MiB from a distant node within seven round trips", async () => {
  // These are the windows of the real transports.
  const transport = { streamWindowBytes: mib, connectionWindowBytes: 64 * mib };
  const simulation = { transport, microtasks: "portable" } as const;
  const { run, world, node, connect } = await startFiles({ size: 1, simulation });
  await run(node(1).files.put("f", createContent(32 * mib)));
  world.network.configure({ minDelayMs: 25, meanDelayMs: 0, bytesPerSecond: 500 * mib });
  const { files } = connect("admin");
  await run(files.stat("f"));
  const startedAt = world.now();
  const stream = await run(files.open("f"));
  expect(await run(stream.reduce((sum, chunk) => sum + chunk.length, 0))).toBe(32 * mib);
  expect(world.now() - startedAt).toBeLessThan(7 * 50);
});
