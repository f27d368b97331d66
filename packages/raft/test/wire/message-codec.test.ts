import { addLengthPrefix } from "@octopii/common";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isWellFormed } from "../../src/core/well-formed.ts";
import {
  decodeMessages,
  encodeConfiguration,
  encodeMessages,
  type Message,
} from "../../src/index.ts";
import { encodeMessagesWithLength } from "../../src/wire/message-codec.ts";
import { join, message } from "./generators.ts";

describe("message codec", () => {
  it("round-trips every message type", async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 8 }), (messages) => {
        for (const { type } of messages) seen.add(type);
        expect(decodeMessages(join(encodeMessages(messages)))).toEqual(messages);
      }),
      { numRuns: 400 },
    );
    expect(seen.size).toBe(15);
  });

  it("puts the length before a frame, also before one of several chunks", () => {
    const envelope = { type: "AppendEntries", group: 0, from: 1, to: 2, term: 1 } as const;
    // Large data is a chunk of its own, and 2 MB of small data outgrow the writer's buffer.
    for (const [count, bytes] of [
      [0, 0],
      [2, 100_000],
      [2_000, 1_000],
    ] as const) {
      const entry = { index: 1, term: 1, kind: "command", data: new Uint8Array(bytes) } as const;
      const entries = Array.from({ length: count }, () => entry);
      const messages = [{ ...envelope, prevLogIndex: 0, prevLogTerm: 0, entries, leaderCommit: 0 }];
      const expected = Buffer.concat(addLengthPrefix(encodeMessages(messages)));
      expect(Buffer.concat(encodeMessagesWithLength(messages)).equals(expected)).toBe(true);
    }
  });

  it("encodes large data without copying it", () => {
    const large = new Uint8Array(100_000);
    const entries = [{ index: 1, term: 1, kind: "command", data: large }] as const;
    const chunks = encodeMessages([
      {
        type: "AppendEntries",
        group: 0,
        from: 1,
        to: 2,
        term: 1,
        prevLogIndex: 0,
        prevLogTerm: 0,
        entries,
        leaderCommit: 0,
      },
    ]);
    expect(chunks).toContain(large);
    expect(decodeMessages(join(chunks))).toMatchObject([
      { entries: [{ data: { length: 100_000 } }] },
    ]);
  });

  it("returns an error message for a frame truncated at any point", async () => {
    await fc.assert(
      fc.property(message, fc.nat(), (one, cut) => {
        const frame = join(encodeMessages([one]));
        expect(decodeMessages(frame.subarray(0, cut % frame.length))).toBeTypeOf("string");
      }),
    );
  });

  it("never throws on random bytes or mutated frames", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        decodeMessages(bytes);
      }),
      { numRuns: 2000 },
    );
    await fc.assert(
      fc.property(
        message,
        fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 5 }),
        (one, changes) => {
          const frame = join(encodeMessages([one]));
          for (const [at, value] of changes) frame[at % frame.length] = value;
          decodeMessages(frame);
        },
      ),
      { numRuns: 2000 },
    );
  });

  it("rejects an unknown format version and impossible counts", () => {
    expect(decodeMessages(new Uint8Array([9, 0, 0, 0, 0]))).toMatch(
      /Unsupported Raft message format 9/,
    );
    expect(decodeMessages(new Uint8Array([1, 255, 255, 255, 255]))).toMatch(/cannot fit/);
  });

  it("rejects a snapshot with an invalid configuration or an unknown format", () => {
    const configuration = {
      voters: [1, 2, 3],
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    };
    const offer: Message = {
      type: "InstallSnapshot",
      group: 0,
      from: 1,
      to: 2,
      term: 4,
      snapshot: { index: 7, term: 3, configuration },
    };
    const good = join(encodeMessages([offer]));
    const start = good.length - encodeConfiguration(configuration).length;
    const changed = (offset: number, value: number): readonly Message[] | string => {
      const frame = good.slice();
      frame[start + offset] = value;
      return decodeMessages(frame);
    };
    expect(changed(0, 1)).toEqual([offer]);
    expect(changed(0, 3)).toMatch(/format version 3/);
    // The first voter's id follows the 10-byte header. 3 breaks the order, and 0 is not a valid id.
    expect(changed(10, 3)).toMatch(/ascending/);
    expect(changed(10, 0)).toMatch(/Invalid node id/);
    // A voter count that exceeds the remaining bytes.
    expect(changed(2, 200)).toMatch(/expected 8 bytes, but only \d remain/);
  });

  it("leaves values that no correct peer sends to the check of the core", () => {
    const envelope = { group: 0, from: 1, to: 2, term: 4 } as const;
    const configuration = {
      voters: [1],
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    };
    const impossible: Message[] = [
      { type: "TimeoutNow", ...envelope, from: 0 },
      { type: "PreVote", ...envelope, lastLogIndex: 9, lastLogTerm: 5 },
      { type: "InstallSnapshot", ...envelope, snapshot: { index: 3, term: 5, configuration } },
      { type: "InstallSnapshot", ...envelope, snapshot: { index: 0, term: 1, configuration } },
      {
        type: "AppendEntries",
        ...envelope,
        prevLogIndex: 3,
        prevLogTerm: 2,
        entries: [{ index: 4, term: 1, kind: "noop", data: new Uint8Array() }],
        leaderCommit: 0,
      },
    ];
    const decoded = decodeMessages(join(encodeMessages(impossible))) as Message[];
    expect(decoded).toMatchObject(impossible);
    expect(decoded.filter(isWellFormed)).toEqual([]);
  });
});
