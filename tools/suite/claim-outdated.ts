import type { PeerIdentity } from "../../packages/interfaces/src/index.js";
import { closeCodes } from "../../packages/raft-server/src/network/peers/close-codes.js";
import {
  type Handshake,
  sendHandshake,
} from "../../packages/raft-server/src/network/peers/handshake.js";
import type { World } from "../../packages/testkit/testing/src/index.js";

/** Connects to a node as `identity`, and falsely reports that its directory was replaced. */
export async function claimOutdated(
  world: World,
  identity: PeerIdentity,
  address: string,
): Promise<void> {
  const { transport } = world.process(`attacker-${world.processes().length}`, { identity });
  const connection = await world.runUntilSettled(transport.connect(address));
  let response: Handshake | null = null;
  // The first response reveals the hash, and makes the node check its old connection to this ID.
  for (let helloCount = 1; response?.kind !== "accept"; helloCount++) {
    if (helloCount > 10) throw new Error(`${address} responded with ${response?.kind}.`);
    const hello: Handshake = {
      kind: "hello",
      incarnation: 1,
      helloCount,
      storageId: 0,
      clusterId: 0,
      membersHash: 0,
      stateMachineHash: response?.stateMachineHash ?? 0,
      hasHistory: false,
      firstStorageId: 0,
      bootstrapStorageId: 0,
    };
    response = await world.runUntilSettled(
      new Promise<Handshake | null>((resolve) => sendHandshake(connection, hello, resolve)),
    );
    if (response?.kind === "yield" || response?.kind === "unconfirmed") await world.runFor(1_000);
  }
  connection.close(closeCodes.storageIdMismatch, "outdated");
  await world.runFor(100);
}
