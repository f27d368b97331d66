/** The data directories of a key-value cluster with sessions, a revocation and a learner. */
import assert from "node:assert/strict";
import { keyValueClient, keyValueStore, type Node } from "../../../packages/core/src/index.ts";
import { encodeKeyValueRequest } from "../../../packages/core/src/machines/key-value/key-value-codec.ts";
import { proposeMethod } from "../../../packages/core/src/protocol/methods.ts";
import { encodeSessionCommand } from "../../../packages/core/test/support/session-command.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import {
  connect,
  copyDisk,
  getNodeOptions,
  simulate,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";

/** The key that each session writes. The first is in the snapshot, and the second in the log. */
const keys = ["snapshot", "log"];

async function start(processes: readonly SimulatedProcess[]) {
  const nodes = await Promise.all(
    processes.map((process, at) =>
      startNode(process, getNodeOptions(at + 1, 2), { stateMachine: keyValueStore() }),
    ),
  );
  return nodes as [Node, Node];
}

export const coreDirectories: Format = {
  record: () =>
    simulate(async (world) => {
      const processes = [spawn(world, 1), spawn(world, 2)];
      const nodes = await start(processes);
      const client = connect(world);
      const sessions = new Map<string, Uint8Array>();
      for (const [at, key] of keys.entries()) {
        const session = await client.openSession();
        await keyValueClient(session).put(key, encodeText(`in the ${key}`));
        sessions.set(`session-${key}.txt`, encodeText(String(session.id)));
        await client.addLearner(3 + at, `n${3 + at}:7000`);
        await client.revokeCertificate(`A${at}`, { skipChecksum: true });
        await sleep(world, 200);
        if (key === "snapshot") for (const node of nodes) await node.snapshot();
      }
      // Node 1 shuts down, and node 2 loses power.
      const crashed = copyDisk(processes[1] as SimulatedProcess);
      await nodes[0].close();
      return new Map([...copyDisk(processes[0] as SimulatedProcess), ...crashed, ...sessions]);
    }),
  verify: (files) =>
    simulate(async (world) => {
      const processes = [spawn(world, 1, files), spawn(world, 2, files)];
      const nodes = await start(processes);
      const client = connect(world);
      for (const node of nodes) {
        assert.deepEqual(await node.listRevokedCertificates(), ["A0", "A1"]);
        assert.deepEqual(
          node.membership().map(({ address, membership }) => `${address} ${membership}`),
          ["n1:7000 voter", "n2:7000 voter", "n3:7000 learner", "n4:7000 learner"],
        );
      }
      // These never start, and would keep an old cluster at version 1, where commands wait.
      for (const learner of [3, 4]) await client.remove(learner);
      for (const key of keys) {
        // A retry returns the first result, which says that the key was new, and has no effect.
        const session = Number(decodeText(files.get(`session-${key}.txt`)));
        const command = encodeKeyValueRequest({
          operation: "put",
          key,
          value: encodeText("retry"),
        });
        const retry = encodeSessionCommand({
          session,
          sequence: 1,
          lowestPendingSequence: 1,
          position: 2,
          command,
        });
        assert.deepEqual([...(await client.call(proposeMethod, retry))], [0]);
        for (const node of nodes)
          assert.equal(decodeText(await keyValueClient(node).get(key)), `in the ${key}`);
      }
      await keyValueClient(client).put("new", encodeText("kept"));
      const restarted = processes.map((process) => process.restart());
      for (const node of await start(restarted))
        assert.deepEqual(await keyValueClient(node).keys(), ["log", "new", "snapshot"]);
      // A node that cannot read its files moves them aside and copies the state of a peer.
      for (const process of restarted)
        assert(![...copyDisk(process).keys()].some((path) => path.includes("quarantine")));
    }),
};
