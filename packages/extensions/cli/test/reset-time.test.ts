import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createTransport } from "@octopii/core";
import { createStoreNode } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const cluster = "ahead";

it("clears the alarm of a single node whose clock was ahead", async () => {
  const authority = await createAuthority({ cluster });
  const members = [{ id: 1, address: `127.0.0.1:${(await reservePorts(1))[0]}` }];
  const config = await writeClient(directory, cluster, authority, members);
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const transport = await createTransport({
    credentials: { ...own, authorities: authority.certificate },
  });
  let errorMs = 30 * 86_400_000;
  const clock = { now: () => performance.now(), wallTime: () => Date.now() + errorMs };
  const options = {
    cluster,
    id: 1,
    members,
    directory: join(directory, "node"),
    tuning: { reconnectMaxMs: 10 },
  };
  await using node = createStoreNode(coordinationStore, options, { transport, clock });
  await node.start();
  await node.commands.kvPut({ key: "k", value: "v" });
  errorMs = 0;
  const getAlarms = () => node.cluster.status().alarms.map(({ type }) => type);
  await expect.poll(getAlarms, { timeout: 20_000 }).toEqual(["timeAhead"]);
  const { stdout } = await octopii("reset-time", "--config", config);
  expect(stdout).toBe("The store's time was reset.\n");
  await expect.poll(getAlarms, { timeout: 20_000 }).toEqual([]);
  await node.commands.kvPut({ key: "k", value: "w" });
});
