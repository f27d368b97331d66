import {
  clockFaults,
  dataLossFaults,
  faultKinds,
  nonMembershipChanges,
} from "../../packages/testkit/simulator/src/plan/kinds.ts";
import {
  deployProfile,
  type Profile,
  swarmProfile,
} from "../../packages/testkit/simulator/src/plan/profile.ts";
import { createRandom } from "../../packages/testkit/testing/src/index.ts";

const partitions = ["halves", "isolate", "dropInbound", "dropOutbound", "bridge", "clog"] as const;

/** The ranges of the profiles with replicated files. */
export const fileProfile: Profile = {
  ...swarmProfile,
  name: "files",
  sizes: [1, 3, 3, 3, 3, 5],
  // These faults damage any number of copies silently, which no majority survives.
  faults: faultKinds.filter((kind) => ![...dataLossFaults, "staleBackup"].includes(kind)),
  operations: [150, 250],
  tuning: { snapshotBytesPerSecond: 0 },
  fixed: {
    clients: 1,
    maxBurst: 1,
    valueBytes: 0,
    streamWindowBytes: 256 * 1024,
    remoteClients: 0,
    meanMsBetweenShipments: 0,
  },
};

/** Members lose their disks in two thirds of the seeds, and are replaced in half of those. */
export const drawFileFaults = (seed: number): Partial<Profile> =>
  createRandom(`${seed}/variant`).pick<Partial<Profile>>([
    {},
    {
      sizes: [3, 3, 5],
      changes: nonMembershipChanges,
      fixed: {
        ...fileProfile.fixed,
        faults: ["wipedDisk", "lostLog", "corruptFile", "blackout", "isolate", "slowDisk"],
        meanMsBetweenFaults: 400,
      },
    },
    {
      faults: [...partitions, "power", "kill", "blackout", "slowDisk", "slowLink", "pause"],
      fixed: {
        ...fileProfile.fixed,
        changes: ["voter", "demote", "remove", "replace", "replace", "wipe", "transfer"],
        meanMsBetweenChanges: 100,
        spares: 5,
      },
    },
  ]);

/**
 * A leader deletes an upload only after two seconds, so most seeds have rarer faults. A quarter of
 * them have mostly wrong clocks, which are otherwise a few kinds among dozens.
 */
export function drawUploadFaults(seed: number): Partial<Profile> {
  const random = createRandom(`${seed}/pace`);
  const meanMsBetweenFaults = random.pick([300, 800, 1_500]);
  const clocks = { fixed: { ...fileProfile.fixed, faults: [...clockFaults, "power"] as const } };
  const ranges: Partial<Profile> = random.chance(1, 4) ? clocks : drawFileFaults(seed);
  return {
    ...ranges,
    tuning: deployProfile.tuning ?? {},
    operations: [60, 120],
    fixed: { ...(ranges.fixed ?? fileProfile.fixed), meanMsBetweenFaults, coreFirst: false },
  };
}
