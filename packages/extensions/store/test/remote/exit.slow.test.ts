import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { createStoreNode, defineStore, startNode, table } from "../../src/index.ts";

const dist = new URL("../../dist/", import.meta.url);

/**
 * Never closes its first clients, and has no handle of its own. A timer that outlasts its call
 * would outlast the test, and a wait that holds nothing would end the script early.
 */
const script = `
  import { connect, defineStore } from "${dist.href}index.js";
  import { connectAdmin } from "${dist.href}admin.js";
  const { unreachable, directory, ...options } = JSON.parse(process.argv[1]);
  const client = connect({ ...options, requestTimeoutMs: 600_000 });
  console.log("command", await client.commands.add());
  console.log("directory", await connect({ directory }).queries.read());
  console.log("admin", typeof (await connectAdmin(options).mayEdit()));
  {
    await using counts = client.live.read();
    await counts.next();
    console.log("waiting for a failover");
    console.log("live", (await counts.next()).value.result);
  }
  {
    await using changes = client.watch("counts", { progress: true });
    await changes.next();
    console.log("waiting for a change");
    for await (const { value } of changes) if (value === 3) break;
    console.log("watch");
  }
  const ran = Promise.withResolvers();
  const jobs = { greet: async (name) => ran.resolve(name) };
  const worker = client.jobs.startWorker(defineStore({ name: "test", jobs }));
  console.log("waiting for a job");
  console.log("job", await ran.promise);
  await worker.close();

  const lost = connect({ ...options, addresses: [unreachable] });
  const late = await lost.commands.add(undefined, { timeoutMs: 300 }).catch((error) => error);
  console.log("retries", late.name);
  const signal = AbortSignal.timeout(100);
  const aborted = lost.commands.add(undefined, { timeoutMs: 600_000, signal });
  console.log(await aborted.catch((error) => error.name));

  const second = connect(options);
  await second.queries.read();
  await second.close();
  console.log("closed");`;

const counter = defineStore({
  name: "test",
  tables: { counts: table<number>() },
  commands: {
    add({ db }) {
      const count = (db.counts.get("calls") ?? 0) + 1;
      db.counts.set("calls", count);
      return count;
    },
    greet: ({ enqueue }) => enqueue("greet", "Ada"),
  },
  queries: {
    read: ({ db }) =>
      db.counts
        .iterate()
        .filter(({ key }) => key === "calls")
        .reduce((sum, { value }) => sum + value, 0),
  },
  jobs: { greet: async (name: string) => name },
});

it.each([
  ["TCP", "tcp"],
  ["QUIC", "quic"],
] as const)(
  "keeps a script alive only while a call, a feed or a worker runs, on %s",
  async (_, transport) => {
    const real = await createRealCluster();
    const nodes = await real.start((options) =>
      createStoreNode(counter, { ...options, transport, requestTimeoutMs: 60_000, worker: false }),
    );
    const directory = join(real.root, "single");
    await using _single = await startNode(counter, { directory });
    const unreachable = `127.0.0.1:${(await reservePorts(1))[0]}`;
    const options = {
      addresses: [...real.addresses, unreachable],
      credentials: await real.issueClient({ role: "admin" }),
      directory,
      transport,
      unreachable,
    };
    const args = ["--input-type=module", "--eval", script, JSON.stringify(options)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => kill(child));
    const exit = once(child, "exit");
    const lines: string[] = [];
    for await (const line of createInterface(child.stdout)) {
      if (!line.startsWith("waiting")) {
        lines.push(line);
        continue;
      }
      if (line.endsWith("failover")) {
        const at = nodes.findIndex(({ cluster }) => cluster.status().role === "leader");
        await nodes.splice(at, 1)[0]?.close();
      }
      // Only what the script waits for holds it meanwhile.
      await sleep(200);
      const { commands } = nodes[0] as (typeof nodes)[0];
      await (line.endsWith("job") ? commands.greet() : commands.add());
    }
    expect(lines).toEqual([
      "command 1",
      "directory 0",
      "admin boolean",
      "live 2",
      "watch",
      "job Ada",
      "retries StoreError",
      "TimeoutError",
      "closed",
    ]);
    expect(await exit).toEqual([0, null]);
  },
  150_000,
);
