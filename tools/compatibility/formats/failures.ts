/** The error IDs and missing references that callers receive, and the calls that go with them. */
import assert from "node:assert/strict";
import { defineStateMachine } from "../../../packages/core/src/index.ts";
import { defineStore, table } from "../../../packages/extensions/store/src/index.ts";
import { defaultMessageKey } from "../../../packages/internal/machine-common/src/index.ts";
import { defineConversation } from "../conversation.ts";
import { encodeText, type Format } from "../fixture.ts";
import {
  connect,
  connectStoreAdmin,
  getNodeOptions,
  spawn,
  startNode,
  startStore,
} from "../simulation.ts";

const deadRef = `octopii-file-${"0".repeat(64)}`;
const notFound = { code: "OCTOPII_CORE_FILE_NOT_FOUND", details: { refs: [deadRef] } };

function fail(): never {
  throw new Error("A secret.");
}

/** The ID is random, so a replay may bring another one than the node has logged. */
const expectErrorId = (call: Promise<unknown>): Promise<void> =>
  assert.rejects(call, (error: { code: string; message: string; details: { errorId: string } }) => {
    assert.equal(error.code, "OCTOPII_HANDLER_FAILED");
    assert.match(error.details.errorId, /^[\da-f]{16}$/);
    return !error.message.includes("secret");
  });

export const coreFailures: Format = defineConversation(async (world, tap) => {
  const album = defineStateMachine({
    name: "album",
    state: { cover: "" },
    commands: {
      fail,
      set(state, text: string) {
        state.cover = text;
      },
    },
    queries: { failToRead: fail },
  });
  const node = await startNode(spawn(world, 1), getNodeOptions(1, 1), {
    stateMachine: album.create(),
  });
  await node.files.upload(encodeText("young"));
  const client = connect(world, tap);

  await expectErrorId(album.client(client).fail());
  await expectErrorId(album.client(client).failToRead());
  await assert.rejects(album.client(client).set(`See ${deadRef}.`), notFound);
  const purged = await client.purgeUploads({ ignoreGrace: true });
  assert.deepEqual(purged, { deletedCount: 1, youngCount: 0 });
});

export const storeFailures: Format = defineConversation(async (world, tap) => {
  const album = defineStore({
    name: "album",
    tables: { covers: table<string>() },
    commands: {
      fail,
      set: ({ db }, text: string) => db.covers.set("cover", text),
      refuse: ({ reject }) => reject("REFUSED"),
    },
    queries: { failToRead: fail },
  });
  await (await startStore(spawn(world, 1), album)).files.upload(encodeText("first"));
  const admin = connectStoreAdmin(world, tap);

  await expectErrorId(admin.command("fail", undefined));
  await expectErrorId(admin.query("failToRead", undefined));
  await assert.rejects(admin.command("set", deadRef), notFound);
  // A rejection without a message of its author travels without one.
  await assert.rejects(
    admin.command("refuse", undefined),
    (error: object) => defaultMessageKey in error,
  );

  const row = { table: "covers", key: "cover", value: deadRef };
  const batch = { rows: [row], ifExists: "fail", validation: "strict" } as const;
  await assert.rejects(admin.edit([row]), { code: "FILE_MISSING" });
  await assert.rejects(admin.importRows(batch), { code: "FILE_MISSING" });
  await admin.edit([{ ...row, allowMissingFiles: true }]);
  await admin.edit([{ ...row, value: undefined }]);
  await admin.importRows({ ...batch, allowMissingFiles: true });
  // The table's keys are texts, so this range would be refused without the option.
  const { rows } = await admin.page({ table: "covers", gte: 0, allowMixedTypes: true });
  assert.equal(rows[0]?.value, deadRef);
});
