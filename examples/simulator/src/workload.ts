import { type Model, partitionBy, sometimes, type Workload } from "@octopii/simulator";

interface SeatOperation {
  readonly kind: "buy" | "look";
  readonly seat: number;
}

/** The state of the seat before the operation. */
type SeatState = "free" | "taken";

/** The sequential specification of one seat. */
const model: Model<SeatState, SeatOperation, SeatState> = {
  name: "seat",
  partition: (history) => partitionBy(history, ({ seat }) => `seat ${seat}`),
  init: () => "free",
  step: (state, { kind }, found) => {
    if (found !== undefined && found !== state) return null;
    return kind === "buy" ? "taken" : state;
  },
};

/** Clients compete for a window of four seats, which advances as the run progresses. */
export const workload: Workload<SeatOperation, SeatState> = {
  next: ({ random, number }) => ({
    kind: random.chance(2, 3) ? "buy" : "look",
    seat: (Math.floor(number / 4) + random.below(4)) % 256,
  }),
  async call(cluster, { kind, seat }, consistency) {
    if (kind === "look") {
      const response = await cluster.query(Uint8Array.of(seat), { consistency });
      return response[0] === 1 ? "taken" : "free";
    }
    await cluster.propose(Uint8Array.of(seat));
    return "free";
  },
  rejectionToOutput() {
    sometimes("seat already taken");
    return "taken";
  },
  model,
};
