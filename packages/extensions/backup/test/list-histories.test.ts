import { expect, it } from "vitest";
import { MemoryDestination } from "../../../../tools/suite/memory-destination.js";
import { getHistoryName, listHistories } from "../src/backup-objects.js";

it("lists a history once if two of its leaders have written a marker", async () => {
  const destination = new MemoryDestination();
  const history = { sequence: 1, clusterId: 7, cluster: "test" };
  for (const time of [100, 200])
    await destination.put(getHistoryName({ ...history, time }), new Uint8Array());
  expect(await listHistories(destination)).toMatchObject([{ ...history, time: 100 }]);
});
