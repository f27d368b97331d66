/** The IDs of a topic's events. A browser keeps the last one, and sends it to a later release. */
import assert from "node:assert/strict";
import { topic } from "../../../packages/extensions/coordination/src/index.ts";
import {
  defineStore,
  restoreNode,
  type StoreNode,
} from "../../../packages/extensions/store/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { copyDisk, getNodeOptions, getSystem, simulate, spawn, startStore } from "../simulation.ts";

const activity = topic<string>("activity");
const tracker = defineStore({ name: "tracker", include: [activity] });
type Tracker = StoreNode<typeof tracker>;

/** Returns the first `count` events of a feed. */
async function readEvents(node: Tracker, lastEventId: string | undefined, count: number) {
  const events = [];
  for await (const event of activity.events(node, lastEventId))
    if (events.push(event) === count) break;
  return events;
}

const getEndId = async (node: Tracker): Promise<string> =>
  (await readEvents(node, undefined, 1))[0]?.id as string;

/** A restored store, with one ID from before the restore and one from after it. */
export const feedIds: Format = {
  async record() {
    const { backup, stale } = await simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await startStore(process, tracker);
      await activity.append(node, "seen");
      const id = await getEndId(node);
      await node.backup("/backup");
      return { backup: copyDisk(process).get("backup") as Uint8Array, stale: id };
    });
    return simulate(async (world) => {
      const process = spawn(world, 1, new Map([["backup", backup]]));
      await restoreNode(tracker, "/backup", getNodeOptions(1, 1), getSystem(process));
      const node = await startStore(process, tracker);
      const current = await getEndId(node);
      await activity.append(node, "missed");
      const directory = [...copyDisk(process)].filter(([path]) => path.startsWith("n1/"));
      return new Map([...directory, ["ids.txt", encodeText(`${stale}\n${current}`)]]);
    });
  },
  verify: (files) =>
    simulate(async (world) => {
      const [stale, current] = decodeText(files.get("ids.txt")).split("\n");
      const node = await startStore(spawn(world, 1, files), tracker);
      const id = await getEndId(node);
      assert.deepEqual(await readEvents(node, current, 2), [
        { id: current },
        { id, data: "missed" },
      ]);
      assert.deepEqual((await readEvents(node, stale, 2))[1], { id, event: "reset", data: null });
    }),
};
