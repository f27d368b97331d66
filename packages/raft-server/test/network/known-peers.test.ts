import { expect, it } from "vitest";
import { KnownPeers } from "../../src/network/peers/known-peers.js";

const createReport = (storageId: number) => ({
  storageId,
  clusterId: 1,
  membersHash: 0,
  stateMachineHash: 0,
  hasHistory: true,
  firstStorageId: 0,
  bootstrapStorageId: 0,
});

it("remembers a replaced directory however many storage IDs another peer reports", () => {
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
  expect(peers.verify(2, createReport(20))).toBe("storageIdMismatch");
  expect(peers.verify(2, createReport(21))).toBe("accept");
  expect(savedCount).toBe(1_000);
});
