import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import {
  createSlowLink,
  type LinkEnd,
  receiveMessage,
  slowLinks,
} from "@octopii/test-helpers/slow-link";
import { describe, it } from "vitest";
import type { Operations } from "./site.ts";

const cluster = "test";
const entryBytes = 500_000;
const setups = [
  ["raft-server on TCP", "raft-server", "tcp"],
  ["raft-server on QUIC", "raft-server", "quic"],
  ["core on TCP", "core", "tcp"],
  ["core on QUIC and TCP", "core", "auto"],
] as const;

/** Returns a function that runs one operation at a time in a process at this end. */
function startSite(end: LinkEnd) {
  const child = end.fork(new URL("./site.ts", import.meta.url));
  return <Name extends keyof Operations>(name: Name, ...args: Parameters<Operations[Name]>) => {
    child.send([name, ...args]);
    return receiveMessage<Awaited<ReturnType<Operations[Name]>>>(child);
  };
}

describe.concurrent.for(Object.entries(slowLinks))("a link of %s", ([linkName, shape]) => {
  const options = { timeout: 420_000 };
  it.for(setups)("catches up and commits: %s", options, async (setup, context) => {
    const [setupName, host, transport] = setup;
    const { expect } = context;
    const root = mkdtempSync(join(tmpdir(), "octopii-slow-link-"));
    context.onTestFinished(() => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
    const link = await createSlowLink(shape, context);
    const [near, far] = [startSite(link.near), startSite(link.far)];
    const members = [link.near, link.near, link.far].map((end, at) => ({
      id: at + 1,
      address: `${end.host}:${7001 + at}`,
    }));
    const authority = await createAuthority({ cluster });
    const start = async (id: number): Promise<void> => {
      const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
      const credentials = { ...issued, authorities: authority.certificate };
      // Without trailing entries, a member that is behind a snapshot needs it.
      const own = { cluster, id, members, directory: join(root, String(id)), trailingEntries: 0 };
      await (id === 3 ? far : near)("start", { host, transport, credentials, options: own });
    };
    let total = 0;
    const propose = (bytes: number): Promise<unknown> => {
      total += bytes;
      return near("propose", 1, bytes);
    };
    /** Runs `begin`, waits for node 3, and returns the number of snapshots that it has restored. */
    const measure = async (step: string, bytes: number, begin: () => Promise<unknown>) => {
      const [startedAt, sentBefore] = [performance.now(), link.near.getSentBytes()];
      await begin();
      const restores = await far("waitForBytes", 3, total);
      const sent = link.near.getSentBytes() - sentBefore;
      const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
      console.log(`${linkName}, ${setupName}, ${step}: ${seconds} s, ${sent} bytes for ${bytes}`);
      // The margin is for headers, handshakes and the packets that the link's queue drops.
      // With `auto`, an append that has started on QUIC is sent again once TCP is ready.
      const marginBytes = transport === "auto" ? 2 * entryBytes : 150_000;
      expect.soft(sent, step).toBeLessThan(1.4 * bytes + marginBytes);
      return restores;
    };

    await Promise.all([start(1).then(() => start(2)), start(3)]);
    await near("waitToLead", 1);
    await measure("first command", 1, () => propose(1));
    const term = await near("getTerm", 1);
    await measure("proposal", entryBytes, () => propose(entryBytes));

    await far("close", 3);
    for (let count = 0; count < 2; count++) await propose(entryBytes);
    expect(await measure("log", 2 * entryBytes, () => start(3))).toBe(0);

    await far("close", 3);
    await propose(1);
    await near("compact", 1);
    expect(await measure("snapshot", total, () => start(3))).toBe(1);

    await near("close", 2);
    await measure("quorum over the link", entryBytes, () => propose(entryBytes));
    expect(term).toBeGreaterThan(0);
    expect(await near("getTerm", 1)).toBe(term);
  });
});
