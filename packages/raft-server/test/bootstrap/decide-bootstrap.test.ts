import { describe, expect, it } from "vitest";
import {
  type BootstrapView,
  decideBootstrap,
  findRepairReason,
} from "../../src/bootstrap/decide-bootstrap.ts";
import type { StorageReport } from "../../src/network/peers/known-peers.ts";

/** Node N has the storage ID 10 N. */
const createReport = (id: number, changes: Partial<StorageReport> = {}): StorageReport => ({
  storageId: 10 * id,
  clusterId: 0,
  membersHash: 7,
  stateMachineHash: 0,
  hasHistory: false,
  firstStorageId: 0,
  bootstrapStorageId: 0,
  ...changes,
});

const createView = (id: number, ...reports: StorageReport[]): BootstrapView => ({
  id,
  initialIds: [1, 2, 3],
  identity: createReport(id),
  bootstrapStorageId: 0,
  reports: new Map(reports.map((report) => [report.storageId / 10, report])),
});

describe("decideBootstrap()", () => {
  const allNew = createView(1, createReport(2), createReport(3));

  it("lets only the coordinator create a cluster", () => {
    expect(decideBootstrap(allNew)).toBe("createCluster");
    expect(decideBootstrap(createView(2, createReport(1), createReport(3)))).toBe("wait");
    expect(decideBootstrap({ ...allNew, initialIds: [] })).toBe("wait");
  });

  it.each([
    ["has not reported", []],
    ["has a history", [createReport(3, { hasHistory: true })]],
    ["lists other members", [createReport(3, { membersHash: 8 })]],
  ])("creates no cluster if a member %s", (_, third) => {
    expect(decideBootstrap(createView(1, createReport(2), ...third))).toBe("wait");
  });

  it("lets a coordinator that knows a cluster bootstrap only if it created that cluster", () => {
    const view = { ...allNew, identity: createReport(1, { clusterId: 5 }) };
    expect(decideBootstrap(view)).toBe("wait");
    expect(decideBootstrap({ ...view, bootstrapStorageId: 10 })).toBe("bootstrap");
  });

  it.each([
    [{ bootstrapStorageId: 20 }, "bootstrap"],
    [{ bootstrapStorageId: 21 }, "wait"],
    [{ bootstrapStorageId: 20, membersHash: 8 }, "wait"],
  ])("answers the coordinator's report %o with %s", (changes, step) => {
    expect(decideBootstrap(createView(2, createReport(1, changes)))).toBe(step);
  });
});

describe("findRepairReason()", () => {
  it.each([
    [2, 3, { firstStorageId: 21 }, null],
    [2, 3, { clusterId: 5, firstStorageId: 21 }, "replaced"],
    [2, 3, { clusterId: 5, firstStorageId: 20 }, null],
    [2, 1, { clusterId: 5 }, "notCounted"],
    [2, 1, { clusterId: 5, firstStorageId: 21, bootstrapStorageId: 20 }, null],
    [1, 3, { hasHistory: true }, "notCounted"],
  ])("on node %i, after node %i reports %o, returns %s", (id, peer, changes, reason) => {
    expect(findRepairReason(createView(id), peer, createReport(peer, changes))).toBe(reason);
  });
});
