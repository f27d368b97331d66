import type { ChildProcess } from "node:child_process";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../src/index.ts";
import type { Crashing } from "./crashing-node.ts";

it("loses one of three processes to a command that exits, loops or writes later", async () => {
  const { members, addresses, fork, issueClient } = await createRealCluster({
    cluster: "crashing",
  });
  const script = new URL("./crashing-node.ts", import.meta.url);
  const children: ChildProcess[] = [];
  const start = async (id: number) => {
    children[id - 1] = await fork(script, id, { transport: "auto", tickMs: 50 });
  };
  const credentials = await issueClient();
  const client = connect<Crashing>({ addresses, credentials, requestTimeoutMs: 60_000 });
  onTestFinished(() => client.close());
  await Promise.all(members.map(({ id }) => start(id)));

  for (const name of ["exit", "writeLater", "loop"] as const) {
    await client.commands.ping();
    await expect(client.commands[name]()).rejects.toMatchObject({ outcome: "failed" });
    // Nothing restarts a node yet, so this needs the other two.
    await client.commands.ping();
    const ended = children.flatMap(({ exitCode }, index) => (exitCode === null ? [] : [index + 1]));
    expect(ended.length).toBeLessThanOrEqual(1);
    for (const id of ended) await start(id);
  }
}, 180_000);
