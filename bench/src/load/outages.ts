import { isSelected } from "../cluster/settings.ts";

/** A period in which a firewall handles all TCP packets with the nftables statement `verdict`. */
export interface Outage {
  readonly name: string;
  readonly verdict: string;
  readonly durationMs: number;
}

const kinds = [
  { kind: "stall", verdict: "drop", durationsMs: [300, 1_500, 5_000, 12_000, 30_000] },
  {
    kind: "reset",
    // The firewall's own resets must pass the other host's firewall.
    verdict: "tcp flags & rst == 0 reject with tcp reset",
    durationsMs: [300, 5_000, 30_000],
  },
];

/** Returns the outages that `OCTOPII_BENCH_WORKLOADS` selects. */
export function listOutages(): Outage[] {
  const outages = kinds.flatMap(({ kind, verdict, durationsMs }) =>
    durationsMs.map((ms) => ({ name: `outage-${kind}-${ms}ms`, verdict, durationMs: ms })),
  );
  return outages.filter(({ name }) => isSelected(name));
}
