import type { clockFaults as kinds } from "../plan/kinds.js";
import { drawStallMs, type FaultAction } from "./fault.js";

/** The largest wall clock step, in either direction. */
const wallStepMs = 300_000;

/** Clock drift, wall clock steps and suspended machines. */
export const clockFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  skew: ({ plan }, { member, random }) => {
    member.skew(random, plan.maxClockSkew);
    return plan.maxClockSkew > 0;
  },
  wallStep: (_context, { member, random }) => {
    member.process.stepWallClock(random.between(-wallStepMs, wallStepMs));
    return true;
  },
  suspend: (context, injection) => {
    const { member } = injection;
    const { process } = member;
    // Leases assume that the clock keeps running.
    if (context.plan.tuning.leaseReads === true || process.state !== "running") return false;
    process.suspend();
    context.undo(drawStallMs(injection), () => {
      process.resume();
      member.disturb();
    });
    return true;
  },
};
