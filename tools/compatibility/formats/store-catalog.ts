/** A store whose second deploy added a default, an index and a TTL, and a cursor that it issued. */
import assert from "node:assert/strict";
import {
  createStoreNode,
  defineStore,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import {
  copyDisk,
  getDependencies,
  getNodeOptions,
  simulate,
  sleep,
  spawn,
} from "../simulation.ts";

type User = { team?: string };

const validate = (user: unknown) => ({ value: { team: "red", ...(user as User) } });
const schema = { "~standard": { version: 1, vendor: "fixture", validate } } as const;

const after = defineStore({
  name: "users",
  tables: { users: table<User>(schema, { ttlMs: 60_000 }).index("team", ["team"]) },
  commands: { add: ({ db }, name: string) => db.users.set(name, {}) },
  queries: {
    page: ({ db }, cursor: string | undefined) => db.users.by.team.page({ limit: 1, cursor }),
  },
});
const before = { ...after, tables: { users: table<User>() } } as typeof after;

async function start(process: SimulatedProcess, definition = after) {
  const dependencies = { ...getDependencies(process), logger: noopLogger };
  const node = createStoreNode(definition, getNodeOptions(1, 1), dependencies);
  await node.start();
  return node;
}

export const storeCatalog: Format = {
  record: () =>
    simulate(async (world) => {
      const first = spawn(world, 1);
      const { commands } = await start(first, before);
      for (const name of ["ada", "bob"]) await commands.add(name);
      await sleep(world, 3_000);
      const second = first.restart();
      const { queries } = await start(second);
      await sleep(world, 3_000);
      const { cursor } = await queries.page(undefined);
      return new Map([...copyDisk(second), ["cursor.txt", encodeText(cursor as string)]]);
    }),
  verify: (files) =>
    simulate(async (world) => {
      const { queries } = await start(spawn(world, 1, files));
      const { entries } = await queries.page(decodeText(files.get("cursor.txt")));
      assert.deepEqual(entries, [{ key: "bob", value: { team: "red" } }]);
      await sleep(world, 70_000);
      assert.deepEqual((await queries.page(undefined)).entries, []);
    }),
};
