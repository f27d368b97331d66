import { noopLogger } from "@octopii/common";
import { createNode, keyValueStore, type NodeOptions } from "@octopii/core";
import { getSystem, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { continuousBackup } from "../../src/index.ts";

/** Creates a single node with node 1's options, on another host with an empty disk. */
export function createOther({ world, getOptions }: TestCluster, more: Partial<NodeOptions> = {}) {
  const host = world.process("other", { identity: { name: "n1", cluster: "test", nodeId: 1 } });
  return createNode(
    { ...getOptions(1), members: [{ id: 1, address: "other:7000" }], ...more },
    {
      ...getSystem(host),
      fileSystem: host.fileSystem,
      logger: noopLogger,
      stateMachine: keyValueStore(),
      continuousBackup,
    },
  );
}
