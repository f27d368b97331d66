import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { emptyConfiguration, openRaftNode } from "@octopii/raft";
import { createMemoryNetwork } from "@octopii/raft/conformance";
import { openWalrus } from "@octopii/walrus";
import { expect, it, onTestFinished } from "vitest";
import { adaptCustomLog } from "../../src/directory/adapt-custom-log.ts";
import { WalLogStorage } from "../../src/index.ts";
import type { LogStorageWal } from "../../src/storage/wal-log-storage.ts";

it.each([
  ["Walrus", false],
  ["a log from openLog", true],
])("lets groups share %s, but not two nodes of one group", async (_, isCustom) => {
  const directory = mkdtempSync(`${tmpdir()}/octopii-shared-wal-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const walrus = await openWalrus({ directory });
  onTestFinished(() => walrus.close());
  const open = async (group: number) => {
    const wal: LogStorageWal = isCustom ? adaptCustomLog(walrus) : walrus;
    const applied: number[] = [];
    const node = await openRaftNode(
      { id: 1, group, initialConfiguration: { ...emptyConfiguration, voters: [1] } },
      {
        storage: new WalLogStorage(wal),
        network: createMemoryNetwork().connect(1),
        stateMachine: { apply: (commands) => commands.map(({ data }) => applied.push(...data)) },
      },
      { tickMs: 10 },
    );
    onTestFinished(() => node.close());
    await node.waitForLeader();
    await node.readIndex();
    return { node, applied };
  };
  const [first, other] = [await open(0), await open(1)];
  await expect(open(0)).rejects.toThrow("another node is using group 0");
  await first.node.propose(Uint8Array.of(10));
  await other.node.propose(Uint8Array.of(11));
  await first.node.close();
  expect((await open(0)).applied).toEqual([10]);
});
