import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { defineStore, openStore, table } from "../../src/index.ts";

const app = defineStore({
  name: "app",
  tables: { counts: table<number>() },
  commands: {
    add: {
      access: "internal",
      run({ db }) {
        db.counts.set("n", (db.counts.get("n") ?? 0) + 1);
        return db.counts.get("n");
      },
    },
  },
  jobs: { add: (_input: undefined, { commands }) => commands.add() },
});

it("gives the processes attached to each member its rights, and lets them take over", async () => {
  const root = await mkdtemp(join(tmpdir(), "octopii-members-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const cluster = "app";
  const authority = await createAuthority({ cluster });
  const members = await Promise.all(
    [1, 2, 3].map(async (id) => ({ id, address: `127.0.0.1:${await reservePort()}` })),
  );
  /** Another spelling of a directory selects another store, as if in a second process. */
  const serveAll = (suffix: string) =>
    Promise.all(
      members.map(async ({ id }) => {
        const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name: "node" });
        const credentials = { ...issued, authorities: authority.certificate };
        const directory = `${root}/${id}${suffix}`;
        const options = { id, cluster, members, credentials, directory, requestTimeoutMs: 30_000 };
        const store = openStore(app, { ...options, worker: false }, { logger: noopLogger });
        onTestFinished(() => store.close());
        await store.start();
        return store;
      }),
    );
  const owners = await serveAll("");
  const attached = await serveAll("/.");

  let count = 0;
  for (const store of attached) {
    expect(await store.commands.add()).toBe(++count);
    const worker = store.jobs.startWorker(app);
    expect(await store.jobs.wait(await store.jobs.enqueue("add"))).toBe(++count);
    await worker.close();
  }
  for (const owner of owners) {
    const closing = owner.close();
    const results = await Promise.all(attached.map((store) => store.commands.add()));
    expect(new Set(results)).toEqual(new Set(attached.map(() => ++count)));
    await closing;
  }
  for (const store of attached) expect(await store.commands.add()).toBe(++count);
}, 120_000);
