import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { decryptCursor } from "../../src/data/tables/cursor-cipher.ts";
import { createCursorSecretFeature } from "../../src/features/cursor-secret-feature.ts";
import { defineStore, type Key, table } from "../../src/index.ts";

const store = defineStore({
  name: "members",
  tables: { members: table<{ nickname: string }, Key>().index("nickname", ["nickname"]) },
  commands: {
    add({ db }, keys: Key[]) {
      for (const key of keys) db.members.set(key, { nickname: "ant" });
    },
    remove: ({ db }, key: Key) => db.members.delete(key),
  },
  queries: {
    byNickname: ({ db }, cursor?: string) => db.members.by.nickname.keyPage({ limit: 1, cursor }),
    byKey: ({ db }, range: object) => db.members.keys(range),
  },
});
const emails = ["ada@example.com", "bob.longer@example.com", "eve@example.com"];
const refusal = { code: "OCTOPII_STORE_INVALID_VALUE" };
const decode = (cursor = "") => Buffer.from(cursor, "base64url").toString("latin1");

describe("an index's cursor", () => {
  it("shows neither a key nor its length, and works on every node after a restart", async () => {
    const cluster = await startCluster(store);
    const { run, leader, follower } = cluster;
    await run(leader().commands.add(emails));
    const first = await run(leader().queries.byNickname());
    expect(decode(first.cursor)).not.toMatch(/ada|example|\$index/);
    cluster.crash(1, 2, 3);
    await cluster.start();
    await cluster.agreeOnLeader();
    expect(await run(follower().queries.byNickname())).toEqual(first);
    const second = await run(follower().queries.byNickname(first.cursor));
    expect([second.keys, second.cursor?.length]).toEqual([[emails[1]], first.cursor?.length]);
  });

  it("is refused if it was changed or forged", async () => {
    const { run, leader } = await startCluster(store, { size: 1 });
    await run(leader().commands.add(emails));
    const { cursor = "" } = await run(leader().queries.byNickname());
    const changed = Buffer.from(cursor, "base64url");
    changed.writeUInt8(changed.readUInt8(35) ^ 1, 35);
    const forged = Buffer.from("$index/1\0\x03\x02ant\0", "latin1");
    for (const bytes of [changed, forged, changed.subarray(0, 16), Buffer.alloc(0)])
      await expect(
        run(leader().queries.byNickname(bytes.toString("base64url"))),
      ).rejects.toMatchObject(refusal);
  });

  it.each([
    ["for 30 days in a store that has had an index", [{}], 29, "position"],
    ["for no longer", [{}], 31, ""],
    ["never in a store without an earlier index", [], 0, ""],
  ])("of an earlier release works %s", (_, indexes, days, expected) => {
    const rows = new Map<string, Uint8Array>();
    const catalog = { tables: new Map([["members", { indexes }]]) };
    const tx = { reader: rows, catalog, now: 0, write: rows.set.bind(rows) };
    createCursorSecretFeature({ random: createRandom(1) } as never).prepare?.(tx as never);
    const plain = Buffer.from("position").toString("base64url");
    expect(decryptCursor({ ...tx, now: days * 86_400_000 } as never, plain)).toBe(expected);
  });
});

describe("a table's cursor", () => {
  it.each<[string, Key[], object]>([
    ["a number", [1, 2, 3], { cursor: "2" }],
    ["a number among strings", [1, 2, "a"], { cursor: "1" }],
    ["an unset cursor", [1, 2], { cursor: "undefined" }],
    ["an empty parameter", [1, 2], { cursor: "" }],
    ["a tuple", [["a", 1]], { cursor: "a,1" }],
    ["a tuple of one", [["a"], ["b"]], { cursor: "a" }],
    ["JSON", [["a", 1], "z"], { cursor: '["a",1]' }],
    ["a tuple's last number", [["a", 7]], { prefix: ["a"], cursor: ["a", "7"] }],
    ["a tuple's first number", [[7, "a"]], { prefix: [7], cursor: ["7", "a"] }],
  ])("is refused if it is the text of %s", async (_, keys, range) => {
    const { run, leader } = await startCluster(store, { size: 1 });
    await run(leader().commands.add(keys));
    await expect(run(leader().queries.byKey(range))).rejects.toMatchObject(refusal);
  });

  it.each<[Key[]]>([
    [["1", "2"]],
    [[1, 2]],
    [
      [
        ["a", "1"],
        ["a", "2"],
      ],
    ],
    [["a,b", "b"]],
  ])("still works after its row is deleted, among %j", async (keys) => {
    const { run, leader } = await startCluster(store, { size: 1 });
    await run(leader().commands.add(keys));
    await run(leader().commands.remove(keys[0] as Key));
    expect(await run(leader().queries.byKey({ cursor: keys[0] }))).toEqual([keys[1]]);
  });
});
