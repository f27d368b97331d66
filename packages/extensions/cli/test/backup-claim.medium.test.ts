import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createTransport } from "@octopii/core";
import { createStoreNode } from "@octopii/store";
import { systemClock } from "@octopii/system";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, vi } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const cluster = "shop";

it("claims a destination, deletes only the earlier history, and turns the backup off", async () => {
  const authority = await createAuthority({ cluster });
  const members = [{ id: 1, address: `127.0.0.1:${(await reservePorts(1))[0]}` }];
  const config = await writeClient(directory, cluster, authority, members);
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...own, authorities: authority.certificate };
  const destination = join(directory, "backups");
  const start = async (disk: string, backup?: string) => {
    const options = {
      cluster,
      id: 1,
      members,
      directory: join(directory, disk),
      ...(backup && { backup }),
      tickMs: 10,
      tuning: { reconnectMaxMs: 10 },
    };
    const node = createStoreNode(coordinationStore, options, {
      transport: await createTransport({ credentials }),
    });
    await node.start();
    return node;
  };
  for (const [disk, backup] of [
    ["old", destination],
    ["new", join(directory, "other")],
  ] as const) {
    await using node = await start(disk, backup);
    await expect.poll(() => node.cluster.status().lastBackupAt, { timeout: 20_000 }).toBeTruthy();
  }
  const list = async (): Promise<number[]> =>
    JSON.parse((await octopii("backup", "list", destination, "--json")).stdout).map(
      ({ history }: { history: number }) => history,
    );
  const [old] = await list();
  await using owner = await start("new", destination);
  const { stdout } = await octopii("backup", "claim", "--config", config);
  expect(stdout).toContain(`History ${old} of cluster shop has ended`);
  const [, current] = await list();
  expect(await octopii("backup", "delete", destination, `${current}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("it is the current history"),
  });
  expect((await octopii("backup", "delete", destination, `${old}`)).code).toBe(0);
  expect(await list()).toEqual([current]);

  await owner.close();
  const wallTime = vi.spyOn(systemClock, "wallTime").mockReturnValue(Date.now() + 3.5 * 86_400_000);
  const verified = await octopii("backup", "verify", destination).finally(() =>
    wallTime.mockRestore(),
  );
  expect(verified.stdout).toMatch(/^The newest backed-up moment is 3 days old/);

  await using _node = await start("new");
  const getStatus = async () => (await octopii("status", "--config", config)).stdout;
  await expect.poll(getStatus, { timeout: 20_000 }).toContain("backupLate");
  expect((await octopii("backup", "off", "--config", config)).code).toBe(0);
  await expect.poll(getStatus, { timeout: 20_000 }).not.toContain("backupLate");
});
