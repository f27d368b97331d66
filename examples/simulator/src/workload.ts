import { type Model, partitionBy, sometimes, type Workload } from "@octopii/simulator";

interface Wish {
  readonly kind: "buy" | "look";
  readonly seat: number;
}

/** How a client found the seat. */
type Found = "free" | "taken";

/** One seat, as a single box office would keep it. */
const model: Model<Found, Wish, Found> = {
  name: "seat",
  partition: (history) => partitionBy(history, ({ seat }) => `seat ${seat}`),
  init: () => "free",
  step: (state, { kind }, found) => {
    if (found !== undefined && found !== state) return null;
    return kind === "buy" ? "taken" : state;
  },
};

/** Clients that scramble for the same few seats, further back as time goes on. */
export const workload: Workload<Wish, Found> = {
  next: ({ random, number }) => ({
    kind: random.chance(2, 3) ? "buy" : "look",
    seat: ((number >> 2) + random.below(4)) % 256,
  }),
  async call(cluster, { kind, seat }, consistency) {
    if (kind === "look")
      return (await cluster.query(Uint8Array.of(seat), { consistency }))[0] === 1
        ? "taken"
        : "free";
    await cluster.propose(Uint8Array.of(seat));
    return "free";
  },
  rejectionToOutput() {
    sometimes("came too late");
    return "taken";
  },
  model,
};
