import { ChunkReader } from "@octopii/common";
import { describe, expect, it } from "vitest";
import {
  decodeEnvelope,
  encodeClose,
  encodeOpen,
  encodePlain,
  encodeRandomOpen,
} from "../../src/protocol/envelope.ts";
import { maxResults } from "../../src/protocol/pending-commands.ts";
import { maxResultBytes, maxSessions, SessionTable } from "../../src/replication/session-table.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

const command = (session: number, sequence: number, lowestPendingSequence = 0) =>
  ({
    kind: "command",
    session,
    sequence,
    lowestPendingSequence,
    position: 0,
    previous: 0,
    command: new Uint8Array(0),
  }) as const;
const result = (byte: number) => ({ result: new Uint8Array([byte]) });
const never = (): never => expect.fail("applied again");

async function copyThroughSnapshot(table: SessionTable): Promise<SessionTable> {
  const chunks = [...table.encode()];
  const copy = new SessionTable();
  await copy.restore(
    new ChunkReader(
      (async function* () {
        yield* chunks;
      })(),
    ),
  );
  expect(Buffer.concat([...copy.encode()]).equals(Buffer.concat(chunks))).toBe(true);
  return copy;
}

describe("SessionTable", () => {
  const ordered = (sequence: number, position: number, previous = 0) => ({
    ...command(7, sequence),
    position,
    previous,
  });

  it("applies calls only in the order of their positions, also after a restore", async () => {
    const first = new SessionTable();
    first.open(7);
    expect(first.apply(ordered(2, 2, 1), never)).toBe("early");
    expect(first.apply(ordered(2, 2), () => result(2))).toEqual(result(2));
    const table = await copyThroughSnapshot(first);
    expect(table.apply(ordered(1, 1), never)).toBe("overtaken");
    expect(table.apply(ordered(2, 2, 1), never)).toEqual(result(2));
    // A retry takes a new position, whether or not its command has run.
    expect(table.apply(ordered(2, 3), never)).toEqual(result(2));
    expect(table.apply(ordered(1, 4, 3), () => result(1))).toEqual(result(1));
    expect(table.apply(command(7, 1), never)).toEqual(result(1));
  });

  it("drops a result at its second expiry, also after a restore", async () => {
    const first = new SessionTable();
    first.open(7);
    first.apply(command(7, 1), () => result(1));
    first.expireResults();
    first.apply(command(7, 2), () => result(2));
    const table = await copyThroughSnapshot(first);
    expect(table.apply(command(7, 1), never)).toEqual(result(1));
    table.expireResults();
    expect(table.apply(command(7, 1), never)).toBe("dropped");
    expect(table.apply(command(7, 2), never)).toEqual(result(2));
  });

  it("applies a command once and returns its result to retries, also after a restore", async () => {
    const table = new SessionTable();
    table.open(7);
    expect(table.apply(command(7, 1), () => result(1))).toEqual(result(1));
    expect(table.apply(command(7, 2), () => ({ rejection: "no" }))).toEqual({ rejection: "no" });
    const coded = { rejection: "sold out", fields: Uint8Array.of(1, 2, 3) };
    table.apply(command(7, 3), () => coded);
    for (const one of [table, await copyThroughSnapshot(table)]) {
      expect(one.apply(command(7, 3), never)).toEqual(coded);
      expect(one.apply(command(7, 1), never)).toEqual(result(1));
      expect(one.apply(command(7, 2), never)).toEqual({ rejection: "no" });
      // Concurrent commands may arrive out of order.
      expect(one.apply(command(7, 9), () => result(9))).toEqual(result(9));
      expect(one.apply(command(7, 8), () => result(8))).toEqual(result(8));
    }
  });

  it("evicts acknowledged results, and never applies their commands again", () => {
    const table = new SessionTable();
    table.open(7);
    table.apply(command(7, 1), () => result(1));
    table.apply(command(7, 3, 3), () => result(3));
    expect(table.apply(command(7, 1), never)).toBe("evicted");
    // The client abandoned command 2 before it arrived.
    expect(table.apply(command(7, 2), never)).toBe("evicted");
    expect(table.apply(command(7, 3), never)).toEqual(result(3));
  });

  it.each([new Uint8Array([5]), Buffer.from([5])])(
    "returns copies of results, which the caller may modify (%o)",
    (given) => {
      const table = new SessionTable();
      table.open(1);
      const first = table.apply(command(1, 1), () => ({ result: given })) as { result: Uint8Array };
      first.result[0] = 9;
      const second = table.apply(command(1, 1), never) as { result: Uint8Array };
      second.result[0] = 8;
      expect(table.apply(command(1, 1), never)).toEqual(result(5));
    },
  );

  it("evicts the least recently used session beyond maxSessions", () => {
    const table = new SessionTable();
    for (let id = 1; id <= maxSessions; id++) table.open(id);
    table.apply(command(1, 1), () => result(1));
    table.open(maxSessions + 1);
    expect(table.size).toBe(maxSessions);
    expect(table.apply(command(2, 1), never)).toBe("expired");
    expect(table.apply(command(1, 1), never)).toEqual(result(1));
    table.close(1);
    expect(table.apply(command(1, 1), never)).toBe("expired");
  });

  it("limits the results per session", () => {
    const table = new SessionTable();
    table.open(1);
    for (let i = 0; i < maxResults; i++)
      expect(table.apply(command(1, i + 1, 1), () => result(0))).toEqual(result(0));
    expect(table.apply(command(1, maxResults + 1), never)).toBe("limitExceeded");
    expect(table.apply(command(1, maxResults + 1, 2), () => result(0))).toEqual(result(0));
  });

  it("drops large results before any session, and the same ones after a restore", async () => {
    const table = new SessionTable();
    const large = { result: new Uint8Array(maxResultBytes / 4) };
    for (const id of [1, 2]) table.open(id);
    table.apply(command(1, 1), () => result(1));
    for (const sequence of [3, 1, 2]) table.apply(command(2, sequence), () => large);
    for (const one of [table, await copyThroughSnapshot(table)]) {
      expect(one.apply(command(2, 4), () => large) === large).toBe(true);
      const dropped = [1, 2, 3, 4].filter((at) => one.apply(command(2, at), never) === "dropped");
      expect(dropped).toEqual([1, 3]);
      expect(one.apply(command(1, 1), never)).toEqual(result(1));
    }
  });

  it("evicts the least recently used sessions if small results fill the table", () => {
    const table = new SessionTable();
    const small = { result: new Uint8Array(256) };
    for (let id = 1; id <= 14; id++) {
      table.open(id);
      for (let at = 0; at < maxResults; at++) table.apply(command(id, at), () => small);
      expect(table.apply(command(1, 0), never)).toEqual(small);
    }
    expect(table.apply(command(2, 0), never)).toBe("expired");
  });

  it("remembers whether a command was applied after its result is dropped", async () => {
    const table = new SessionTable(([first]) => first === 255);
    table.open(1);
    const outcomes = [{ result: Buffer.from("secret") }, { rejection: "secret" }, result(255)];
    for (const [at, outcome] of outcomes.entries()) table.apply(command(1, at), () => outcome);
    table.dropResults();
    expect(Buffer.concat([...table.encode()]).includes("secret")).toBe(false);
    const rejected = { rejection: expect.stringContaining("was rejected") };
    for (const one of [table, await copyThroughSnapshot(table)])
      expect([0, 1, 2].map((at) => one.apply(command(1, at), never))).toEqual([
        "dropped",
        rejected,
        rejected,
      ]);
  });

  it("never gives a new session the ID of an open one", () => {
    const table = new SessionTable();
    expect([7, 7, 7].map((id) => table.open(id))).toEqual([7, 8, 9]);
  });

  // Any difference in size would make replicas evict different sessions.
  it("restores results from a snapshot exactly", async () => {
    const table = new SessionTable();
    table.open(1);
    const long = { result: new Uint8Array(maxResultBytes - 64) };
    table.apply(command(1, 1), () => long);
    const other = new SessionTable();
    const chunks = table.encode();
    await other.restore(
      new ChunkReader(
        (async function* () {
          yield* chunks;
        })(),
      ),
    );
    expect((other.apply(command(1, 1), never) as typeof long).result.length).toBe(
      maxResultBytes - 64,
    );
    table.apply(command(1, 2, 2), () => ({ rejection: "\uFEFFno" }));
    expect((await copyThroughSnapshot(table)).apply(command(1, 2), never)).toEqual({
      rejection: "\uFEFFno",
    });
  });

  it.each<[string, Uint8Array, RegExp]>([
    ["with an unknown format", new Uint8Array([9, 0, 0, 0, 0]), /format 9/],
    ["with too many sessions", new Uint8Array([2, 255, 255, 255, 255]), /4294967295 sessions/],
    ["that is truncated", new Uint8Array([2, 1, 0, 0, 0, 7]), /ends/],
  ])("rejects a snapshot %s", async (_what, bytes, message) => {
    const chunks = (async function* () {
      yield bytes;
    })();
    await expect(new SessionTable().restore(new ChunkReader(chunks))).rejects.toThrow(message);
  });
});

describe("the command envelope", () => {
  it("round-trips, and leaves plain commands unwrapped", () => {
    const plain = new Uint8Array([1, 2, 3]);
    expect(encodePlain(plain)).toBe(plain);
    expect(decodeEnvelope(plain)).toEqual({ kind: "plain", command: plain });
    const whole = {
      session: 2 ** 40,
      sequence: 2 ** 53 - 1,
      lowestPendingSequence: 3,
      command: plain,
    };
    for (const order of [
      { position: 0, previous: 0 },
      { position: 2 ** 53 - 1, previous: 2 ** 40 },
    ]) {
      const fields = { ...whole, ...order };
      expect(decodeEnvelope(encodeSessionCommand(fields))).toEqual({ kind: "command", ...fields });
    }
    expect(decodeEnvelope(encodeOpen())).toEqual({ kind: "open", base: 0 });
    const base = 2 ** 52 - 1;
    expect(decodeEnvelope(encodeRandomOpen({ uint32: () => 2 ** 32 - 1 } as never))).toEqual({
      kind: "open",
      base,
    });
    expect(decodeEnvelope(encodeClose(5))).toEqual({ kind: "close", session: 5 });
  });

  it("escapes plain commands that look like an envelope", () => {
    for (const bytes of [
      encodeOpen(),
      encodeClose(1),
      encodeSessionCommand({
        session: 1,
        sequence: 1,
        lowestPendingSequence: 0,
        command: new Uint8Array(1),
      }),
    ]) {
      const wrapped = encodePlain(bytes);
      expect(decodeEnvelope(wrapped)).toEqual({ kind: "plain", command: bytes });
      expect(decodeEnvelope(encodePlain(wrapped))).toEqual({ kind: "plain", command: wrapped });
    }
  });

  it("decodes truncated or unknown input as malformed instead of throwing", () => {
    const whole = encodeSessionCommand({
      session: 1,
      sequence: 1,
      lowestPendingSequence: 0,
      command: new Uint8Array(0),
    });
    for (let length = 4; length < whole.length; length++)
      expect(decodeEnvelope(whole.subarray(0, length)).kind).toBe("malformed");
    for (const [at, value] of [
      [4, 2],
      [5, 9],
    ] as const) {
      const bytes = whole.slice();
      bytes[at] = value;
      expect(decodeEnvelope(bytes).kind).toBe("malformed");
    }
  });
});
