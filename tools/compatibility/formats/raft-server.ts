/** The directory of a Raft server: its identity, a snapshot and a later entry. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import type { StateMachine } from "../../../packages/raft/src/index.ts";
import { startRaftServer } from "../../../packages/raft-server/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { defineDisk, getDependencies } from "../simulation.ts";

async function start(process: SimulatedProcess) {
  let state = "";
  const stateMachine: StateMachine<string> = {
    apply: (commands) => commands.map(({ data }) => (state += decodeText(data))),
    async *snapshot() {
      yield encodeText(state);
    },
    async restore(chunks) {
      state = await text(chunks);
    },
  };

  const server = await startRaftServer(
    {
      cluster: "test",
      id: 1,
      directory: "/data",
      logSegmentBytes: 16_384,
      members: [{ id: 1, address: "n1:7000" }],
      trailingEntries: 0,
    },
    { ...getDependencies(process), stateMachine },
  );
  await server.node.waitForLeader();
  return server;
}

export const raftServer: Format = defineDisk(
  async (process) => {
    const { node, close } = await start(process);
    await node.propose(encodeText("a"));
    await node.snapshot();
    await node.propose(encodeText("b"));
    await close();
  },
  async (process) => {
    const { node } = await start(process);
    assert.equal(await node.propose(encodeText("c")), "abc");
    const restarted = await start(process.restart());
    assert.equal(await restarted.node.propose(encodeText("d")), "abcd");
  },
);
