import type { Node, StateMachine } from "../../../packages/core/src/index.ts";
import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { sleep } from "../../../packages/internal/common/src/index.ts";
import {
  listStages,
  listStrategies,
  Rollout,
} from "../../../packages/testkit/simulator/src/cluster/rollout.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import type {
  SideTask,
  SideTaskContext,
  SimulatedService,
} from "../../../packages/testkit/simulator/src/service/service.ts";
import type {
  SeededRandom,
  SimulatedProcess,
} from "../../../packages/testkit/testing/src/index.ts";
import { createAsyncMachine } from "./async-machine.ts";

/** The cluster versions that the two releases support. */
const older = 3;
const newer = 4;

/**
 * Starts a cluster on an older release of Octopii, and upgrades it, with canaries and rollbacks.
 *
 * The older release would misread the entries of the newer version, so it must apply none once a
 * node has reached that version. The healed cluster must reach it.
 */
class Upgrade implements SideTask {
  readonly rollout: Rollout<number>;
  /** The release of each node's latest start. */
  readonly #releases = new Map<number, number>();
  #isRaised = false;
  #run!: SideTaskContext;

  constructor(random: SeededRandom) {
    const stages = listStages(older, newer, random.pick(listStrategies(false)));
    this.rollout = new Rollout(older, [...stages, { code: newer, nodes: "all" }]);
  }

  start(run: SideTaskContext): void {
    this.#run = run;
  }

  getOptions({ name, disk }: SimulatedProcess): { maxClusterVersion: number } {
    const id = Number.parseInt(name.slice(1), 10);
    const identity = new TextDecoder().decode(disk.readCached("/data/node.json") ?? undefined);
    // The older release refuses such a directory, so the operator returns to the newer one.
    const isRefused =
      this.rollout.getCode(id) === older && identity.includes(`"clusterVersion":${newer}`);
    if (isRefused) sometimes("upgrade: rollback refused");
    const maxClusterVersion = isRefused ? newer : this.rollout.getCode(id);
    if (maxClusterVersion < (this.#releases.get(id) ?? older)) sometimes("upgrade: rolled back");
    this.#releases.set(id, maxClusterVersion);
    return { maxClusterVersion };
  }

  createMachine(scheduler: Scheduler, id: number): StateMachine {
    const machine = createAsyncMachine(scheduler);
    const release = this.#releases.get(id) ?? newer;
    return {
      ...machine,
      apply: (command, context) => {
        const version = this.#observeVersion();
        sometimes(`upgrade: command of version ${version}`);
        if (version > release)
          this.#run.violate(
            "invariant",
            `node ${id} supports version ${release}, but applied entry ${context.index} in a cluster of version ${version}`,
          );
        return machine.apply(command, context);
      },
    };
  }

  async finish(): Promise<void> {
    const { fleet, world } = this.#run;
    // The version waits for every member, and a member that has lost its data never starts again.
    if (fleet.members.some(({ outOfService }) => outOfService === "dataLost")) return;
    while (this.#observeVersion() < newer) await sleep(world.scheduler(), 100);
  }

  /** Returns the highest version that any node has shown so far. */
  #observeVersion(): number {
    this.#isRaised ||= this.#run.fleet.members.some(
      ({ node }) => (node as Node | null)?.status().clusterVersion === newer,
    );
    return this.#isRaised ? newer : older;
  }
}

/** Runs the key-value workload of `service` during an upgrade of Octopii. */
export function withUpgrade(service: SimulatedService, random: SeededRandom): SimulatedService {
  const upgrade = new Upgrade(random);
  return {
    ...service,
    source: (scheduler, id) => upgrade.createMachine(scheduler, id),
    rollout: upgrade.rollout,
    sideTasks: [upgrade],
  };
}
