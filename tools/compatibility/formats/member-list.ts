/** The stream on which a member returns its configuration to a peer that has no leader. */
import assert from "node:assert/strict";
import type { Connection, Stream } from "../../../packages/interfaces/src/index.ts";
import { emptyConfiguration, type RaftStatus } from "../../../packages/raft/src/index.ts";
import {
  fetchMemberList,
  memberListProtocol,
  sendMemberList,
} from "../../../packages/raft-server/src/membership/member-list.ts";
import { type Format, packMessages, unpackMessages } from "../fixture.ts";
import { simulate } from "../simulation.ts";

const appliedIndex = 2 ** 40 + 7;
const status: Partial<RaftStatus> = {
  appliedIndex,
  configuration: { ...emptyConfiguration, voters: [1, 2], learners: [4] },
};

/** Returns a stream that reads from `chunks` and writes to it. */
function createStream(chunks: Uint8Array[]): Stream {
  const stream: Partial<Stream> = {
    ended: true,
    read: () => chunks.shift() ?? null,
    write(bytes) {
      chunks.push(bytes);
      return true;
    },
    end: () => undefined,
    stop: () => undefined,
  };
  return stream as Stream;
}

function encodeResponse(): Uint8Array {
  const chunks: Uint8Array[] = [];
  sendMemberList(createStream(chunks), status as RaftStatus);
  return new Uint8Array(Buffer.concat(chunks));
}

export const memberList: Format = {
  record: async () => packMessages(new Map([[memberListProtocol, encodeResponse()]])),
  verify: (files) =>
    simulate(async (world) => {
      const response = unpackMessages(files).get(memberListProtocol);
      assert(response, `No response was recorded for ${memberListProtocol}.`);
      assert.deepEqual(encodeResponse(), response);
      const connection: Partial<Connection> = { openStream: () => createStream([response]) };
      const list = await fetchMemberList(connection as Connection, world.scheduler(), 1_000);
      assert.deepEqual(list, { appliedIndex, members: [1, 2, 4] });
    }),
};
