/** Runs the example in a temporary directory, and kills a server on the way. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const signal = AbortSignal.timeout(100_000);
const cwd = mkdtempSync(join(tmpdir(), "octopii-example-"));
const httpPort = Number(process.env.HTTP_PORT ?? 3000);
const main = fileURLToPath(new URL("./main.ts", import.meta.url));
const child = spawn(process.execPath, ["--import", import.meta.resolve("tsx"), main], {
  cwd,
  stdio: ["ignore", "pipe", "inherit"],
});
const closed = once(child, "close");
let output = "";
child.stdout.setEncoding("utf8").on("data", (text: string) => {
  output += text;
});

async function waitForOutput(pattern: RegExp): Promise<RegExpExecArray> {
  for (;;) {
    const match = pattern.exec(output);
    if (match !== null) return match;
    await once(child.stdout, "data", { signal });
  }
}

const url = (server: number, path: string) => `http://127.0.0.1:${httpPort + server}${path}`;

/** Retries while the cluster has no leader, which the idempotency key makes safe. */
async function post(
  server: number,
  path: string,
  input: object,
  key: string = crypto.randomUUID(),
) {
  const request = { method: "POST", body: JSON.stringify(input), signal };
  for (;;) {
    const headers = { "Idempotency-Key": key };
    const response = await fetch(url(server, path), { ...request, headers });
    const body = JSON.parse((await response.text()) || "null");
    if (response.status !== 503) return { status: response.status, body };
  }
}

/** Returns the first `count` events after the one with the given ID. */
async function readEvents(server: number, lastEventId: string, count: number) {
  const headers = { "Last-Event-ID": lastEventId };
  const { body } = await fetch(url(server, "/events"), { headers, signal });
  let text = "";
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString();
    const events = [...text.matchAll(/data: (.*)\nid: (\d+)\n\n/g)].slice(0, count);
    if (events.length === count)
      return { data: events.map((event) => event[1]), lastId: events.at(-1)?.[2] ?? "" };
  }
  throw new Error(`The event stream ended after: ${text}`);
}

try {
  await waitForOutput(/(listening.*){3}/s);
  for (const server of [1, 2]) await post(server, "/stock", { sku: "tea", quantity: 5 }, "once");
  assert.deepEqual(await post(2, "/reservations", { sku: "tea", quantity: 6 }), {
    status: 409,
    body: { code: "OUT_OF_STOCK", data: { available: 5 } },
  });
  assert.equal((await post(2, "/reservations", { sku: "tea", quantity: -1 })).status, 400);
  assert.equal((await post(2, "/stock", { sku: "tea", quantity: 6 }, "once")).status, 400);
  assert.equal((await post(2, "/stock", { sku: "t".repeat(2_000), quantity: 1 })).status, 400);
  const resume = (id: string) =>
    fetch(url(1, "/events"), { headers: { "Last-Event-ID": id }, signal });
  assert.equal((await resume("x")).status, 400);
  assert.match(await (await resume("1000000")).text(), /^event: reset/);

  const { id } = (await post(3, "/reservations", { sku: "tea", quantity: 2 })).body;
  assert.equal((await post(1, "/orders", { id, email: "ada@example.com" })).status, 201);
  await waitForOutput(/receipt \S+ to ada@example.com: 2 tea/);
  const before = await readEvents(1, "0", 2);
  assert.deepEqual(before.data, ['{"tea":5}', '{"tea":3}']);

  // The reservation expires even though the server that accepted it is gone.
  await post(1, "/reservations", { sku: "tea", quantity: 3, ttlMs: 500 });
  process.kill(Number((await waitForOutput(/server 1 is process (\d+)/))[1]), "SIGKILL");
  assert.deepEqual((await readEvents(2, before.lastId, 2)).data, ['{"tea":0}', '{"tea":3}']);
  assert.equal(await (await fetch(url(3, "/stock/tea"), { signal })).json(), 3);
  console.log("an order sent its receipt, and a reservation expired after a crash");
} finally {
  child.kill();
  await closed;
  rmSync(cwd, { recursive: true, force: true });
}
