import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createClient, createTransport, Rejection } from "@octopii/core";
import { testStateMachine } from "@octopii/simulator";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { createBank, createBankClient } from "../src/sqlite-bank.ts";

const names = ["Ada", "Barbara", "Grace", "Linus"];

it("keeps the state machine contract in SQLite", async () => {
  const malformed = [
    "",
    "1",
    '["toString"]',
    '["open"]',
    '["open",{"a":1}]',
    '["open",{"name":{}}]',
  ];
  const { rejected } = await testStateMachine({
    create: createBank,
    write(target, random) {
      const [bank, name] = [createBankClient(target), random.pick(names)];
      const bad = malformed.pop();
      if (bad !== undefined)
        return expect(target.propose(Buffer.from(bad))).rejects.toThrow(Rejection);
      if (random.chance(1, 5)) return bank.run("open", { name });
      return bank.run("add", { name, amount: random.pick([5, 9, -20, 0.5, 1e300]) });
    },
    read: (target) => createBankClient(target).read("list"),
    close: (bank) => bank.close(),
  });
  expect(rejected).toBeGreaterThan(20);
});

it("keeps the other files in the directory that SQLite is given", async () => {
  const directory = await mkdtemp(`${tmpdir()}/octopii-bank-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(`${directory}/log`, "kept");
  const bank = createBank(directory);
  await bank.reset?.();
  bank.close();
  expect(await readFile(`${directory}/log`, "utf8")).toBe("kept");
});

it("keeps every deposit in SQLite through leader kills and a wiped node", {
  timeout: 180_000,
}, async () => {
  const { addresses, root, fork, issueClient } = await createRealCluster();
  const children = new Map<number, ChildProcess>();
  const start = async (id: number): Promise<void> => {
    const options = { snapshotThreshold: 40, trailingEntries: 5 };
    children.set(id, await fork(new URL("bank-node.ts", import.meta.url), id, options));
  };
  await Promise.all([1, 2, 3].map(start));
  const credentials = await issueClient({ role: "admin" });
  const transport = await createTransport({ credentials, transport: "tcp" });
  const client = createClient({ addresses, requestTimeoutMs: 60_000 }, { transport });
  onTestFinished(() => client.close());
  const bank = createBankClient(await client.openSession());
  const getStatus = (id: number) => client.status(addresses[id - 1] as string);
  const patiently = { timeout: 60_000 };

  let isWriting = true;
  const writing = Promise.all(
    names.map(async (name) => {
      await bank.run("open", { name });
      let balance = 0;
      while (isWriting)
        expect(await bank.run("add", { name, amount: 1 })).toEqual([{ balance: ++balance }]);
      return { name, balance };
    }),
  );
  /** Waits until every node has a snapshot after `index`. */
  const awaitSnapshots = async (index: number): Promise<void> => {
    for (const id of children.keys())
      await expect
        .poll(async () => (await getStatus(id)).snapshotIndex, patiently)
        .toBeGreaterThan(index);
  };
  await awaitSnapshots(1);
  for (const isWiped of [false, true]) {
    const findLeader = async () =>
      (await Promise.all([1, 2, 3].map(getStatus))).find(({ role }) => role === "leader");
    const { id, lastIndex } = await vi.waitUntil(findLeader, patiently);
    await kill(children.get(id) as ChildProcess);
    if (isWiped)
      for (const suffix of ["", "-sqlite"])
        await rm(`${root}/n${id}${suffix}`, { recursive: true });
    await start(id);
    await awaitSnapshots(lastIndex + 100);
  }
  isWriting = false;
  const expected = await writing;
  for (const child of children.values()) {
    child.send("list");
    expect((await once(child, "message"))[0]).toEqual(expected);
  }
});
