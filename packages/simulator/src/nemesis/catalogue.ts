import type { FaultKind } from "../plan/kinds.js";
import { clockFaults } from "./clock-faults.js";
import { dataLossFaults, diskFaults } from "./disk-faults.js";
import type { FaultAction } from "./fault.js";
import { networkFaults } from "./network-faults.js";
import { operatorFaults } from "./operator-faults.js";
import { processFaults } from "./process-faults.js";
import { repairableFaults } from "./repairable-faults.js";
import { targetedFaults } from "./targeted-faults.js";

/** The implementation of each kind of fault. */
export const catalogue: Readonly<Record<FaultKind, FaultAction>> = {
  ...processFaults,
  ...networkFaults,
  ...clockFaults,
  ...diskFaults,
  ...dataLossFaults,
  ...repairableFaults,
  ...operatorFaults,
  ...targetedFaults,
};
