import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../src/index.ts";
import type { Ledger } from "./ledger.ts";

const total = 18;

async function start(size: number) {
  const { members, addresses, fork, issueClient } = await createRealCluster({ size });
  const children = new Map<number, ChildProcess>();
  const deploy = async (id: number, settings: object): Promise<ChildProcess> => {
    const previous = children.get(id);
    if (previous !== undefined) await kill(previous);
    const child = await fork(new URL("./slow-node.ts", import.meta.url), id, settings);
    children.set(id, child);
    return child;
  };
  const credentials = await issueClient();
  const connectAs = (version: number) => {
    const client = connect<Ledger>({ addresses, credentials, version, requestTimeoutMs: 120_000 });
    onTestFinished(() => client.close());
    return client;
  };
  await Promise.all(members.map(({ id }) => deploy(id, { version: 1 })));
  const { commands } = connectAs(1);
  for (let row = 0; row < total; row++) await commands.add(`${100 + row}`);
  const { queries } = connectAs(2);
  // A query fails once two of its attempts have reached a blocked node.
  return { deploy, readTotal: () => vi.waitFor(() => queries.total(), { timeout: 120_000 }) };
}

it("finishes steps that block their process for longer than the election timeout", async () => {
  const { deploy, readTotal } = await start(3);
  for (const id of [1, 2]) await deploy(id, { version: 2, stepMs: 3_000 });
  expect(await readTotal()).toEqual({ version: 2, total });
}, 180_000);

it("reports a later step that hangs the only node, and continues with a corrected one", async () => {
  const { deploy, readTotal } = await start(1);
  const [alarm] = await once(await deploy(1, { version: 2, requestTimeoutMs: 1_000 }), "message");
  expect(alarm).toContain("did not return within 6000 ms. Look for an endless loop");
  await deploy(1, { version: 2, stepMs: 0 });
  expect(await readTotal()).toEqual({ version: 2, total });
}, 180_000);
