import { findPemCertificates } from "@octopii/common";
import type { RaftMember } from "@octopii/raft-server/internal";
import type { Settings } from "../options/settings.ts";
import type { Alarms } from "../replication/alarms.ts";
import type { Alarm } from "../types/events.ts";
import type { Feature } from "../types/feature.ts";
import { MemoryMonitor } from "./memory-monitor.ts";

const overloadRounds = 3;

type Context = Settings<"logger" | "stateMachine" | "measureMemory" | "findAlarms">;

/** Updates the alarms about overload, memory and identities, and the application's. */
export class AlarmMonitor implements Feature {
  readonly #context: Context;
  readonly #alarms: Alarms;
  readonly #bootstrap: RaftMember["bootstrap"];
  readonly #memory: MemoryMonitor;
  /** The rounds until the alarm `overloaded` clears. */
  #overloadRounds = 0;
  #applicationAlarms: readonly Alarm[] = [];

  constructor(context: Context, alarms: Alarms, bootstrap: RaftMember["bootstrap"]) {
    this.#bootstrap = bootstrap;
    this.#context = context;
    this.#alarms = alarms;
    this.#memory = new MemoryMonitor(alarms);
    this.runRound();
  }

  /** See `EmbeddedNode.reportOverload`. */
  reportOverload(cause: string): void {
    const message = `Node ${this.#context.config.id} receives more calls than it can run. ${cause}`;
    this.#overloadRounds = overloadRounds;
    this.#alarms.raise({ type: "overloaded", message });
  }

  runRound(): void {
    if (--this.#overloadRounds === 0) this.#alarms.clear("overloaded");
    this.#updateApplicationAlarms();
    this.#checkMemory();
    this.#checkOtherClusters();
    this.#checkDuplicates();
  }

  /**
   * Raises `rotationUnfinished`. A node loads its secret only when it starts, so one check is
   * enough. With separate certificates, several authorities can be permanent, and raise no alarm.
   */
  checkRotation(authorities: string): void {
    const { id, secret, secretFile } = this.#context.config;
    if (secret === null && secretFile === null) return;
    if (findPemCertificates(authorities).length === 1) return;
    const message = `Node ${id} still accepts a second secret or CA, as it must during a rotation. Finish the steps of "Rotate the secret" in the operations guide on every node.`;
    this.#alarms.raise({ type: "rotationUnfinished", message });
  }

  #checkDuplicates(): void {
    const nodes = this.#bootstrap.duplicateNodes;
    if (nodes.length === 0) return this.#alarms.clear("duplicateNode");
    const message = `Two processes run as node ${nodes.join(" and as node ")}. Stop the one that is not at the member's address, and give each host its own id or OCTOPII_ID. The log of node ${this.#context.config.id} has both addresses.`;
    this.#alarms.raise({ type: "duplicateNode", message });
  }

  #checkOtherClusters(): void {
    const nodes = this.#bootstrap.otherClusterNodes;
    if (nodes.length === 0) return this.#alarms.clear("otherCluster");
    const { id, cluster } = this.#context.config;
    const message = `Node ${id} is not in the same cluster as node ${nodes.join(" and node ")}, although both clusters are named ${cluster}, so both may be acknowledging writes. Stop the cluster that was created by mistake or replaced by a recovery, and save any writes that only it has. Its nodes can then join with empty directories.`;
    this.#alarms.raise({ type: "otherCluster", message });
  }

  #updateApplicationAlarms(): void {
    const { findAlarms, logger } = this.#context.dependencies;
    try {
      const found = findAlarms();
      for (const { type } of this.#applicationAlarms)
        if (!found.some((alarm) => alarm.type === type)) this.#alarms.clear(type);
      for (const alarm of found) this.#alarms.raise(alarm);
      this.#applicationAlarms = found;
    } catch (error) {
      logger.warn({ error }, "Health check failed");
    }
  }

  #checkMemory(): void {
    const { stateMachine, measureMemory, logger } = this.#context.dependencies;
    if (stateMachine.persistence !== undefined || stateMachine.getDataBytes === undefined) return;
    try {
      this.#memory.check(stateMachine.getDataBytes(), measureMemory);
    } catch (error) {
      logger.debug({ error }, "Failed to measure the memory");
    }
  }
}
