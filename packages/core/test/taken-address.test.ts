import type { Connection, Logger, Transport } from "@octopii/interfaces";
import { createRpc } from "@octopii/rpc";
import { createManualTime, createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { Peers } from "../src/network/peers/peers.js";
import { greeting, microtasks, noKnownPeers, ScriptedConnection } from "./support/link-peer.js";

const nothing = (): void => undefined;

/** What node 1 warns of when node 4 answers wherever it dials. */
async function warningsOf(members: readonly { id: number; address: string }[]): Promise<string[]> {
  const warnings: string[] = [];
  const warn: Logger["warn"] = (_fields, message) => void warnings.push(message);
  const logger: Logger = { trace: nothing, debug: nothing, info: nothing, warn, error: nothing };
  const connect = async (): Promise<Connection> =>
    new ScriptedConnection({ name: "node-4", cluster: null, nodeId: 4 }, greeting("accept", 9, 0));
  const ports = {
    ...createManualTime(),
    transport: { connect } as unknown as Transport,
    random: createRandom(1),
    logger,
  };
  const peers = new Peers({ cluster: "test", id: 1 }, createRpc(ports), ports, {
    minMs: 100,
    maxMs: 2_000,
  });
  peers.start(noKnownPeers());
  peers.setMembers(members);
  await microtasks();
  peers.close();
  return warnings;
}

it("a member's place that a newcomer has taken, its address too, is no reason to suspect a certificate", async () => {
  const members = [
    { id: 2, address: "10.0.0.2:7001" },
    { id: 4, address: "10.0.0.2:7001" },
  ];
  expect(await warningsOf(members)).toEqual([]);
  const elsewhere = members.map(({ id }) => ({ id, address: `10.0.0.${id}:7001` }));
  expect(await warningsOf(elsewhere)).toEqual([
    expect.stringMatching(/rejected the identity of node 2 at 10\.0\.0\.2:7001/),
  ]);
});
