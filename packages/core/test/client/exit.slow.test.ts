import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { createNode, defineStateMachine } from "../../src/index.ts";

const entry = new URL("../../dist/client/index.js", import.meta.url);

/**
 * Never closes its first client, and has no handle of its own. A timer that outlasts its call would
 * outlast the test, and a wait that holds nothing would end the script early.
 */
const script = `
  import { connect, defineStateMachine } from "${entry.href}";
  import { buffer } from "node:stream/consumers";
  const { unreachable, ...options } = JSON.parse(process.argv[1]);
  const counter = defineStateMachine({
    name: "counter",
    state: { total: 0 },
    commands: { add: (state, amount) => (state.total += amount) },
    queries: { read: (state) => state.total },
  });
  const client = await connect({ ...options, requestTimeoutMs: 600_000 });
  const { add, read } = counter.client(client);
  console.log("command", await add(1));
  {
    await using session = await client.openSession();
    console.log("session", await counter.client(session).add(1));
  }
  await client.files.put("large", new Uint8Array(3_000_000));
  console.log("file", (await buffer(await client.files.open("large"))).length);
  await client.files.open("large");
  await client.shippingLane.sendBytes("any", new Uint8Array(100_000), { name: "cargo" });
  console.log("transfer");
  {
    await using totals = counter.live(client, "read");
    await totals.next();
    console.log("waiting", client.preferredAddress);
    console.log("live", (await totals.next()).value);
    void totals.next();
  }
  console.log("failover", await add(1), await read());

  const lost = await connect({ ...options, addresses: [unreachable] });
  const late = await counter.client(lost).add(1, { timeoutMs: 300 }).catch((error) => error);
  console.log("retries", late.outcome);
  const stop = new AbortController();
  const aborted = counter.client(lost).add(1, { timeoutMs: 600_000, signal: stop.signal });
  stop.abort();
  console.log(await aborted.catch((error) => error.name));

  const second = await connect(options);
  await counter.client(second).read();
  await second.close();
  console.log("closed");`;

const counter = defineStateMachine({
  name: "counter",
  state: { total: 0 },
  commands: { add: (state, amount: number) => (state.total += amount) },
  queries: { read: (state) => state.total },
});

it.each([
  ["TCP", "tcp"],
  ["QUIC", "quic"],
  ["auto, beside QUIC", "auto"],
] as const)(
  "keeps a script alive only while its calls run, on %s",
  async (_, transport) => {
    const real = await createRealCluster();
    const nodes = await real.start((options) =>
      createNode(
        { ...options, transport, requestTimeoutMs: 60_000 },
        {
          stateMachine: counter.create(),
          // The watchdog's limit is in wall time, which a busy machine can exceed.
          runContained: (run) => run(),
          allowFileClients: true,
          allowLaneClients: true,
          onOffer: (offer) => offer.saveTo(join(real.root, offer.name)),
        },
      ),
    );
    const unreachable = `127.0.0.1:${(await reservePorts(1))[0]}`;
    const addresses = [...real.addresses, unreachable];
    const options = { addresses, credentials: await real.issueClient(), transport, unreachable };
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
      const at = real.addresses.indexOf(line.slice("waiting ".length));
      await nodes[at]?.close();
      // Only the live query holds the script meanwhile.
      await sleep(200);
      await counter.client(nodes[(at + 1) % nodes.length] as (typeof nodes)[0]).add(1);
    }
    expect(lines).toEqual([
      "command 1",
      "session 2",
      "file 3000000",
      "transfer",
      "live 3",
      "failover 4 4",
      "retries failed",
      "AbortError",
      "closed",
    ]);
    expect(await exit).toEqual([0, null]);
  },
  150_000,
);
