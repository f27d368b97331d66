import { recoverCluster } from "@octopii/core";
import { expect, it } from "vitest";
import { members, startCluster } from "../support/cluster.js";
import { board, take } from "./board.js";

it("skips the revisions that a forced recovery lost, and ends watches that saw them", async () => {
  const { world, nodes, run, elect, leader, follower, restart } = await startCluster(board);
  await run(leader().commands.write([["a", "kept"]]));
  const { id } = follower().cluster;
  await run(follower().queries.revision());
  await run(follower().close());
  await run(leader().commands.write([["a", "lost"]]));
  const lost = await run(leader().queries.revision());
  expect(lost).toBe(2);
  await run(Promise.all(nodes.map((node) => node.close())));

  const { fileSystem, clock, scheduler, random } = world.process(`n${id}`);
  const options = { id, cluster: "test", directory: "/data", members };
  await run(recoverCluster(options, { fileSystem, clock, scheduler, random }));
  await restart(id);
  const node = await elect();
  const revision = await run(node.queries.revision());
  expect(revision).toBeGreaterThan(lost);
  await run(node.commands.write([["a", "new"]]));
  await expect(run(take(node.watch("notes", { afterRevision: lost }), 1))).rejects.toMatchObject({
    code: "OCTOPII_STORE_REVISION_UNAVAILABLE",
  });
  expect(await run(take(node.watch("notes", { afterRevision: revision }), 1))).toEqual([
    { revision: revision + 1, key: "a", value: "new" },
  ]);

  await restart(id);
  expect(await run((await elect()).queries.revision())).toBe(revision + 1);
});
