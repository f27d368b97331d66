import type { clockFaults as kinds } from "../plan/kinds.js";
import { type FaultAction, standstillMs } from "./fault.js";

/** The most that a wall clock is stepped, either way, in milliseconds. */
const wallStepMs = 300_000;

/** Clocks that run wrong, are set, or stand still. */
export const clockFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  skew: ({ plan }, { member, random }) => {
    member.skew(random, plan.maxClockSkew);
    return plan.maxClockSkew > 0;
  },
  wallStep: (_context, { member, random }) => {
    member.process.stepWallClock(random.between(-wallStepMs, wallStepMs));
    return true;
  },
  suspend: (context, strike) => {
    const { member } = strike;
    const { process } = member;
    // A lease rests on a clock that runs.
    if (context.plan.tuning.leaseReads === true || process.state !== "running") return false;
    process.suspend();
    context.undo(standstillMs(strike), () => {
      process.resume();
      member.disturb();
    });
    return true;
  },
};
