/** The entries of cluster version 2, and the sessions that keep their order. */
import assert from "node:assert/strict";
import { blockBytes } from "../../../packages/core/src/files/disk/blocks.ts";
import { type Client, keyValueStore } from "../../../packages/core/src/index.ts";
import { encodeKeyValueRequest } from "../../../packages/core/src/machines/key-value/key-value-codec.ts";
import {
  decodeEnvelope,
  encodeExpireKeys,
  encodeFileEntry,
} from "../../../packages/core/src/protocol/envelope.ts";
import { proposeMethod } from "../../../packages/core/src/protocol/methods.ts";
import { encodeSessionCommand } from "../../../packages/core/test/support/session-command.ts";
import { filePartBytes } from "../../../packages/extensions/backup/src/file-objects.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { createConstants, createSample, defineSamples } from "../samples.ts";
import {
  connect,
  copyDisk,
  getNodeOptions,
  simulate,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";

/** What no recorded node has, because it takes a day, a failed put or a large file. */
export const rareEntries: Format = defineSamples({
  "expire keys": createSample(
    { kind: "expireKeys", time: 1_700_000_000_000 },
    { encode: ({ time }) => encodeExpireKeys(time), decode: decodeEnvelope },
  ),
  "drop a file": createSample(
    { kind: "file", entry: { type: "drop", id: "7-0123456789abcdef" } } as const,
    { encode: ({ entry }) => encodeFileEntry(entry), decode: decodeEnvelope },
  ),
  "parts of a file": createConstants({ blockBytes, filePartBytes }),
});

const pastExpiryMs = 310_000;

const start = (process: SimulatedProcess) =>
  startNode(process, getNodeOptions(1, 1), { stateMachine: keyValueStore() });

/** Writes the session's own key. Returns 1 if the key existed, and else 0. */
async function put(client: Client, session: number, position: number) {
  const command = encodeKeyValueRequest({
    operation: "put",
    key: `${session}`,
    value: encodeText(""),
  });
  const order = { sequence: position, lowestPendingSequence: 1, position, previous: position - 1 };
  return (
    await client.call(proposeMethod, encodeSessionCommand({ session, ...order, command }))
  )[0];
}

/** Has a session whose result ages in the snapshot, and one whose result ages in the log. */
export const orderedSessions: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await start(process);
      const client = connect(world);
      const sessions = [(await client.openSession()).id, (await client.openSession()).id] as const;
      await put(client, sessions[0], 1);
      await sleep(world, pastExpiryMs);
      await node.snapshot();
      await put(client, sessions[1], 1);
      await sleep(world, pastExpiryMs);
      return new Map([
        ...copyDisk(process),
        ["sessions.json", encodeText(JSON.stringify(sessions))],
      ]);
    }),
  verify: (files) =>
    simulate(async (world) => {
      const [expired, aged] = JSON.parse(decodeText(files.get("sessions.json")));
      await start(spawn(world, 1, files));
      const client = connect(world);
      await assert.rejects(put(client, expired, 1), { code: "OCTOPII_CORE_SESSION_EXPIRED" });
      assert.equal(await put(client, aged, 1), 0);
      for (const session of [expired, aged]) assert.equal(await put(client, session, 2), 1);
    }),
};
