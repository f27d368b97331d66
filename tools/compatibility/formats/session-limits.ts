/**
 * A log with commands at the limits of their sessions. Format 1 refused some that later releases
 * apply, and every replay must give the outcomes that the clients received.
 */
import assert from "node:assert/strict";
import type { Node } from "../../../packages/core/src/index.ts";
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

const mebibyte = 1024 * 1024;
/** Each command has a session, a sequence and the size of its result. */
const commands = [
  [0, 1_024, 0],
  [0, 1_025, 0],
  [1, 2, 16 * mebibyte],
  [1, 3, 0],
  [1, 1, 0],
  [0, 1, 0],
] as const;

/** Starts a node that lists the commands that it has applied. It takes no snapshots. */
function start(process: SimulatedProcess, id: number): Promise<Node> {
  const applied: string[] = [];
  const stateMachine = {
    apply(command: Uint8Array) {
      applied.push(decodeText(command));
      return new Uint8Array(JSON.parse(decodeText(command))[2]);
    },
    query: () => encodeText(applied.join("\n")),
  };
  return startNode(process, getNodeOptions(id, 3), { stateMachine });
}

const startAll = (processes: readonly SimulatedProcess[]): Promise<Node[]> =>
  Promise.all(processes.map((process, at) => start(process, at + 1)));

const read = async (node: Node): Promise<string> => decodeText(await node.query(new Uint8Array(0)));

export const sessionLimits: Format = {
  record: () =>
    simulate(async (world) => {
      const processes = [1, 2, 3].map((id) => spawn(world, id));
      const nodes = await startAll(processes);
      const client = connect(world);
      const sessions = [(await client.openSession()).id, (await client.openSession()).id];
      await sleep(world, 1_000);
      // Node 3 receives the commands only from the next release.
      await nodes[2]?.close();
      await sleep(world, 5_000);
      const leader = nodes.find((node) => node.status().role === "leader") as Node;
      for (const [at, one] of commands.entries()) {
        const request = encodeSessionCommand({
          session: sessions[one[0]] as number,
          sequence: one[1],
          lowestPendingSequence: 1,
          position: at + 1,
          command: encodeText(JSON.stringify(one)),
        });
        // The caller may get a refusal, or a result that is too large for a response.
        await client.call(proposeMethod, request).catch(() => undefined);
      }
      const applied = await read(leader);
      await Promise.all(nodes.map((node) => node.close()));
      const files = processes.flatMap((process) => [...copyDisk(process)]);
      return new Map([...files, ["applied.txt", encodeText(applied)]]);
    }),
  verify: (files) =>
    simulate(async (world) => {
      const applied = decodeText(files.get("applied.txt"));
      const processes = [1, 2, 3].map((id) => spawn(world, id, files));
      const nodes = await startAll(processes);
      for (const node of nodes) assert.equal(await read(node), applied);

      // A new session has today's limits, although the old ones are still open.
      const client = connect(world);
      const { id: session } = await client.openSession();
      const command = encodeText("[2,2000,0]");
      const request = { session, sequence: 2_000, lowestPendingSequence: 1, position: 1, command };
      await client.call(proposeMethod, encodeSessionCommand(request));

      // Node 3 loses its disk, so it has no record of the release that wrote the log.
      for (const process of processes) process.crash();
      processes[2]?.disk.restore(new Map());
      for (const node of await startAll(processes.map((process) => process.restart())))
        assert.equal(await read(node), `${applied}\n[2,2000,0]`);
    }),
};
