import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { createHosts } from "./hosts.ts";
import { collect, read } from "./metrics/support.ts";

it("shows a lost file in the metrics and the dashboard without its name, and stays ready", async () => {
  const { start, run, world } = createHosts();
  const [leader] = await start();
  const registry = new Registry();
  collect(leader.node, registry);
  // The log would keep a small file.
  await run(leader.node.files.put("secret", Buffer.alloc(40_000)));
  await leader.sleep(1_000);
  const names = ["files", "files_size_bytes", "files_missing", "files_lost"];
  const readAll = () => Promise.all(names.map((name) => read(registry, name)));
  expect(await readAll()).toEqual([[1], [40_000], [0], [0]]);

  for (const { disk, fileSystem } of world.processes())
    for (const path of disk.durableImage().keys())
      if (path.includes("/blobs/")) await run(fileSystem.remove(path));
  const download = leader.node.files.open("secret").then((stream) => stream.toArray());
  await expect(run(download)).rejects.toMatchObject({ code: "OCTOPII_CORE_FILE_LOST" });
  await world.runUntil(() => leader.node.status().alarms.length > 0, { withinMs: 120_000 });
  expect(await readAll()).toEqual([[1], [40_000], [1], [1]]);
  expect(await read(registry, "alarm_active", { type: "filesMissing" })).toEqual([1]);
  const dashboard = await leader.get("/dashboard.json");
  expect(dashboard).toContain("Missing files: 1. Lost files: 1.");
  expect(dashboard).not.toContain("secret");
  expect(await leader.get("/readyz")).toBe("200 ok\n");
});
