import type { Connection, Logger, Transport } from "@octopii/interfaces";
import { createManualTime, createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { Peers } from "../../src/network/peers/peers.ts";
import {
  createEmptyKnownPeers,
  drainMicrotasks,
  encodeHandshakeBytes,
  ScriptedConnection,
} from "../support/scripted-connection.ts";

const noop = (): void => undefined;

/** Returns the warnings that node 1 logs when node 4 responds at every address. */
async function collectWarnings(
  members: readonly { id: number; address: string }[],
): Promise<string[]> {
  const warnings: string[] = [];
  const warn: Logger["warn"] = (_fields, message) => void warnings.push(message);
  const logger: Logger = { trace: noop, debug: noop, info: noop, warn, error: noop };
  const connect = async (): Promise<Connection> =>
    new ScriptedConnection(
      { name: "node-4", cluster: null, nodeId: 4 },
      encodeHandshakeBytes("accept", 9, 0),
    );
  const dependencies = {
    ...createManualTime(),
    transport: { connect } as unknown as Transport,
    random: createRandom(1),
    logger,
  };
  const owner = { admit: () => true, acceptStream: () => false };
  const backoff = { minMs: 100, maxMs: 2_000 };
  const limits = { maxFrameBytes: 1_024, maxBatchBytes: 1_024, maxQueuedBytes: 1_024 };
  const peers = new Peers({ cluster: "test", id: 1 }, owner, { ...dependencies, backoff }, limits);
  peers.start(createEmptyKnownPeers());
  peers.setMembers(members);
  await drainMicrotasks();
  peers.close();
  return warnings;
}

it("does not warn about the identity of a member that reuses a replaced member's address", async () => {
  const members = [
    { id: 2, address: "10.0.0.2:7001" },
    { id: 4, address: "10.0.0.2:7001" },
  ];
  expect(await collectWarnings(members)).toEqual([]);
  const elsewhere = members.map(({ id }) => ({ id, address: `10.0.0.${id}:7001` }));
  expect(await collectWarnings(elsewhere)).toEqual([
    expect.stringMatching(/rejected the identity of node 2 at 10\.0\.0\.2:7001/),
  ]);
});
