import { expect, it } from "vitest";
import { KnownPeers } from "../../src/network/peers/known-peers.ts";

const createReport = (storageId: number) => ({
  storageId,
  clusterId: 1,
  membersHash: 0,
  stateMachineHash: 0,
  hasHistory: true,
  firstStorageId: 0,
  bootstrapStorageId: 0,
});

it("keeps only the first storage ID of each peer, for a bounded number of peers", () => {
  let savedCount = 0;
  const peers = new KnownPeers([], {
    getIdentity: () => createReport(1),
    getBootstrapStorageId: () => 0,
    onReport: () => undefined,
    save: ({ length }) => {
      savedCount = length;
    },
  });
  peers.record(2, createReport(20));
  for (let storageId = 1; storageId <= 1_010; storageId++) peers.record(9, createReport(storageId));
  peers.record(2, createReport(21));
  expect(savedCount).toBe(2);
  for (let id = 10; id <= 1_020; id++) peers.record(id, createReport(id));
  expect(peers.createReport(2).firstStorageId).toBe(20);
  expect(peers.verify(2, createReport(20))).toBe("accept");
  expect(peers.verify(2, createReport(21))).toBe("accept");
  expect(savedCount).toBe(1_000);
});
