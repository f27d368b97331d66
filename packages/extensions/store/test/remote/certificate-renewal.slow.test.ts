import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createAuthority,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect, createStoreNode, defineStore, table } from "../../src/index.ts";

const cluster = "counter";
const counter = defineStore({
  name: cluster,
  tables: { counts: table<number>() },
  commands: {
    add({ db }) {
      const count = (db.counts.get("calls") ?? 0) + 1;
      db.counts.set("calls", count);
      return count;
    },
  },
});
const waitFor = (check: () => unknown) => vi.waitFor(check, { timeout: 30_000 });

it("moves nodes and a client to a new authority without a failed call or an election", {
  timeout: 120_000,
}, async () => {
  const { root, members, addresses, start } = await createRealCluster({ cluster });
  const names = [...members.map(({ id }) => `node-${id}`), "client"];
  const issue = async (authority: IssuedCertificate, trusted: IssuedCertificate[]) => {
    for (const [i, name] of names.entries()) {
      const own = await (name === "client"
        ? issueClientCertificate(authority, { cluster, name })
        : issueNodeCertificate(authority, { cluster, name, nodeId: i + 1 }));
      mkdirSync(join(root, name), { recursive: true });
      writeFileSync(join(root, name, "tls.key"), own.privateKey);
      writeFileSync(join(root, name, "tls.crt"), own.certificate);
    }
    trust(trusted);
  };
  const trust = (trusted: IssuedCertificate[]): void => {
    const bundle = trusted.map(({ certificate }) => certificate).join("\n");
    for (const name of names) writeFileSync(join(root, name, "ca.crt"), bundle);
  };
  const [old, next] = [await createAuthority({ cluster }), await createAuthority({ cluster })];
  await issue(old, [old, next]);

  const logs: { name: string; text: string }[] = [];
  const createLogger = (name: string) => {
    const log = (_fields: unknown, text: string) => void logs.push({ name, text });
    return { ...noopLogger, info: log, warn: log };
  };
  const listLoggers = (text: string) =>
    new Set(logs.filter((one) => one.text === text).map(({ name }) => name));
  const nodes = await start(({ credentials: _, ...options }) => {
    const name = `node-${options.id}`;
    // With slow ticks, a busy machine causes no election.
    const own = { certificates: join(root, name), tickMs: 300 };
    return createStoreNode(counter, { ...options, ...own }, { logger: createLogger(name) });
  });
  const client = connect<typeof counter>(
    {
      addresses,
      certificates: join(root, "client"),
      requestTimeoutMs: 60_000,
    },
    { logger: createLogger("client") },
  );
  onTestFinished(() => client.close());
  let calls = await client.commands.add();
  const getTerm = () => Math.max(...nodes.map((node) => node.cluster.status().term));
  const term = getTerm();
  /** Calls through the client and through every node until `check` passes. */
  const callUntil = async (check: () => unknown): Promise<void> => {
    const callers = [client, ...nodes];
    const failures: unknown[] = [];
    await waitFor(async () => {
      calls += callers.length;
      await Promise.all(
        callers.map(({ commands }) => commands.add().catch((error) => failures.push(error))),
      );
      check();
    });
    expect(failures).toEqual([]);
  };

  await issue(next, [old, next]);
  await callUntil(() => expect(listLoggers("Loaded new certificate").size).toBe(4));
  trust([next]);
  let closedAt = Number.POSITIVE_INFINITY;
  logs.length = 0;
  // Every connection has been checked one keep-alive interval after the last reload.
  await callUntil(() => {
    expect(listLoggers("Loaded new certificate").size).toBe(4);
    closedAt = Math.min(closedAt, performance.now() + 3_500);
    expect(performance.now()).toBeGreaterThan(closedAt);
  });
  expect(await client.commands.add()).toBe(calls + 1);
  expect(getTerm()).toBe(term);
  expect(listLoggers("Closed the connection of an outdated certificate").size).toBeGreaterThan(1);
});
