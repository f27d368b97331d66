import { expect, it } from "vitest";
import { everything, startNode } from "./node.js";

// A handler's limit on reads also counts the size of the rows that it only lists or deletes.
it("reads and cleans a history whose values exceed what one handler may read", async () => {
  const options = { snapshotThreshold: 1_000_000, snapshotBytes: 2 ** 40 };
  const { world, run, backend, write, range } = await startNode({}, options);
  const value = new Uint8Array(1_900_000);
  for (let i = 0; i < 112; i++) await write({ requestPut: { key: `${i}`, value } });
  const { revision } = await write({ requestDeleteRange: everything });
  const page = await run(
    backend.readEvents({ key: "other", from: { revision: 2, index: 0 } }),
  ).catch(String);
  expect.soft(page).toMatchObject({ events: [] });
  const counted = await range({ ...everything, revision: 3, countOnly: true }).catch(String);
  expect.soft(counted).toMatchObject({ count: 2 });
  await run(backend.compact(revision));
  await world.runFor(3_000);
  expect(await run(backend.readRevisions())).toMatchObject({ isClean: true });
}, 120_000);

it("reads more in one transaction if maxEntryBytes is raised", async () => {
  const lowest = { requestRange: { ...everything, sortTarget: "VALUE", limit: 1 } } as const;
  async function sort(maxEntryBytes: number) {
    const { write } = await startNode({}, { maxEntryBytes });
    const value = new Uint8Array(1_900_000);
    for (let i = 0; i < 13; i++) await write({ requestPut: { key: `${i}`, value } });
    return (await write(lowest)).responses[0]?.responseRange?.count;
  }
  await expect(sort(2 ** 24)).rejects.toThrow("more than 20000 rows");
  expect(await sort(2 ** 25)).toBe(13);
});
