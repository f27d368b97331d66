import { once } from "node:events";
import { readdir, writeFile } from "node:fs/promises";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { expect, it } from "vitest";

it.for(["core", "raft-server"])(
  "keeps each row once on %s, through kills, a broken snapshot() and a quarantine",
  async (host) => {
    const { root, members, fork } = await createRealCluster({ size: 2 });
    async function start(id: number, changes: object = {}) {
      const script = new URL("bank-host.ts", import.meta.url);
      const child = await fork(script, id, { host, join: id === 2, ...changes });
      await once(child, "message");
      async function call(name: string, parameters: object = {}): Promise<unknown> {
        child.send([name, parameters]);
        return (await once(child, "message"))[0].result;
      }
      return { call, kill: () => kill(child) };
    }
    const deposit = { name: "Ada", amount: 1 };

    let leader = await start(1, { isSnapshotBroken: true, members: members.slice(0, 1) });
    // Commands wait for the first snapshot, so this one times out. It may be applied after the
    // restart, and then finds no account.
    expect(await leader.call("add", deposit)).toMatch(/was not sent|before the entry was/);
    await leader.kill();
    leader = await start(1);
    expect(await leader.call("open", { name: "Ada" })).toEqual([]);
    await leader.kill();
    // Both of these starts restore the first snapshot.
    for (const balance of [1, 2]) {
      leader = await start(1);
      expect(await leader.call("add", deposit)).toEqual([{ balance }]);
      if (balance === 1) await leader.kill();
    }

    let learner = await start(2);
    const expectRows = () =>
      expect.poll(() => learner.call("list")).toEqual([{ name: "Ada", balance: 2 }]);
    expect(await leader.call("addLearner", members[1])).toBeUndefined();
    await expectRows();
    await learner.kill();
    learner = await start(2);
    await expectRows();

    await learner.kill();
    const files = await readdir(`${root}/n2/snapshots`, { recursive: true, withFileTypes: true });
    for (const file of files.filter((one) => one.isFile()))
      await writeFile(`${file.parentPath}/${file.name}`, "damaged");
    learner = await start(2);
    expect(await readdir(`${root}/n2`)).toContain("quarantine");
    await expectRows();
  },
);
