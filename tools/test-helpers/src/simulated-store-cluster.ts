/** The cluster of simulated-cluster.ts, with store nodes. */

import type { Node } from "../../../packages/core/src/index.ts";
import {
  createStoreNode,
  restoreNode,
  type StoreDefinition,
  type StoreNode,
  type StoreNodeDependencies,
  type StoreNodeOptions,
} from "../../../packages/extensions/store/src/index.ts";
import { type ClusterSettings, SimulatedCluster } from "./simulated-cluster.ts";

interface StoreKind<D extends StoreDefinition> {
  /** Any definition, because a node may restart with that of another release. */
  readonly application: StoreDefinition;
  readonly node: StoreNode<D>;
  readonly options: StoreNodeOptions;
  readonly dependencies: StoreNodeDependencies;
}

export type StoreClusterSettings = ClusterSettings<StoreNodeOptions, StoreNodeDependencies>;

class StoreCluster<D extends StoreDefinition> extends SimulatedCluster<StoreKind<D>> {
  /**
   * Replaces a cluster of store nodes with one that is restored into `directory`, from the backup
   * at `path` on node 1. Waits for a leader.
   */
  restore = async (
    path: string,
    directory: string,
    definition = this.application,
  ): Promise<void> => {
    const ids = this.initialMembers.map(({ id }) => id);
    this.crash(...ids);
    const backup = this.image(1).get(path);
    if (backup === undefined) throw new Error(`Node 1 has no file ${path}.`);
    for (const id of ids) {
      if (id > 1) this.tamper(id, (image) => image.set(path, backup));
      this.ownOptions.set(id, { directory });
      await this.run(
        restoreNode(definition, path, this.getOptions(id), this.getProcess(id).restart()),
      );
    }
    await this.start();
    await this.elect();
  };

  protected createNode(
    id: number,
    definition: StoreDefinition,
    dependencies: object,
  ): StoreNode<D> {
    return createStoreNode(definition as D, this.getOptions(id), dependencies);
  }

  protected getCore(node: StoreNode<D>): Node {
    return node.cluster;
  }

  /** A store node counts as the leader only once it executes commands. */
  protected isLeading(node: StoreNode<D>): boolean {
    return node.isExecuting;
  }
}

/** The public members of a cluster, which an object that spreads the cluster also has. */
export type TestCluster<D extends StoreDefinition> = Omit<StoreCluster<D>, never>;

/** Creates a world for a cluster. No node exists until the test creates or starts it. */
export function createCluster<D extends StoreDefinition>(
  definition: D,
  settings: StoreClusterSettings = {},
): TestCluster<D> {
  return new StoreCluster<D>(definition, settings);
}

/** Starts the initial members, and waits until all of them follow one leader. */
export async function startCluster<D extends StoreDefinition>(
  definition: D,
  settings: StoreClusterSettings = {},
): Promise<TestCluster<D>> {
  const cluster = createCluster(definition, settings);
  await cluster.start();
  await cluster.agreeOnLeader();
  // The followers send their manifests next, which appends entries.
  await cluster.world.runFor(300);
  return cluster;
}
