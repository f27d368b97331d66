import type { NodeEvent } from "@octopii/core";

/** Counts the coverage marks that a run reaches. */
export class Marks {
  readonly counts: Record<string, number> = {};

  sometimes(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  observe(event: NodeEvent): void {
    switch (event.type) {
      case "restore":
        if ((event.terms[0]?.firstIndex ?? 0) > 0) this.sometimes("starts from a snapshot");
        return;
      case "role":
        if (event.role === "leader") this.sometimes("leaders");
        return;
      case "truncate":
        return this.sometimes("truncations");
      case "snapshot":
        return this.sometimes(`snapshots ${event.phase}`);
      case "compact":
        return this.sometimes("compactions");
      case "transfer":
        return this.sometimes(`transfers ${event.phase}`);
      case "autoLeave":
        return this.sometimes("joint configurations left");
      case "changeRejected":
        return this.sometimes(`changes rejected: ${event.rejection}`);
      case "changeConfirmed":
        return this.sometimes("changes confirmed");
      case "changeIgnored":
        return this.sometimes("changes ignored");
      case "campaignSkipped":
        return this.sometimes(`campaigns skipped: ${event.obstacle}`);
      case "inLease":
        return this.sometimes("votes ignored in lease");
      case "entriesLost":
        return this.sometimes("lost entries detected");
      case "recovered":
        return this.sometimes("recovered from data loss");
      case "quorumLost":
        return this.sometimes("quorums lost");
      default:
        return;
    }
  }
}
