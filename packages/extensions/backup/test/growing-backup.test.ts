import { expect, it } from "vitest";
import { start } from "./support/start-cluster.js";

it("reports no gap if the log grows between any two listings of a restore", async () => {
  const { world, nodes, run, destination, write, replay } = await start({}, { size: 1 });
  await write(1);
  const earlier = new Map(destination.objects);
  await write(1);
  await run(Promise.all(nodes.map((node) => node.close())));
  await world.runFor(1_000);
  const uploads = [...destination.objects].filter(([name, bytes]) => earlier.get(name) !== bytes);
  expect(uploads).not.toEqual([]);

  const list = destination.list.bind(destination);
  let remainingListings = 0;
  destination.list = (...args) => {
    if (remainingListings-- === 0)
      for (const [name, bytes] of uploads) destination.objects.set(name, bytes);
    return list(...args);
  };
  // The last round is the first whose restore ends before the upload.
  for (let listings = 0; remainingListings <= 0; listings++) {
    for (const [name] of uploads) destination.objects.delete(name);
    for (const [name, bytes] of earlier) destination.objects.set(name, bytes);
    remainingListings = listings;
    expect((await replay()).problems).toEqual([]);
  }
});
