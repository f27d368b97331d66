/**
 * The process that starts Redis with two replicas in the directory that is its argument, and puts
 * load on it. A call returns when the primary and one replica have fsynced it.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { findFreePort, Member } from "../cluster.js";
import { serveRounds } from "../load.js";
import { waitUntilReady } from "./programs.js";

const ports = [await findFreePort(), await findFreePort(), await findFreePort()] as const;
const servers = ports.map((port, position) => {
  const directory = join(process.argv[2] ?? "", String(port));
  mkdirSync(directory);
  const command = ["redis-server", "--bind", "127.0.0.1", "--port", `${port}`, "--dir", directory];
  command.push("--appendonly", "yes", "--appendfsync", "always", "--save", "");
  // `hz` is the resolution of WAITAOF's timeout.
  command.push("--repl-diskless-sync-delay", "0", "--hz", "250");
  if (position > 0) command.push("--replicaof", "127.0.0.1", `${ports[0]}`);
  return new Member(`127.0.0.1:${port}`, command, join(directory, "log"));
});
for (const server of servers) server.start();

const redis = new Redis({ host: "127.0.0.1", port: ports[0], enableAutoPipelining: true });
// It reconnects until the server listens. A later failure rejects a call.
redis.on("error", () => undefined);
await waitUntilReady(servers, async () => {
  await redis.set("ready", "");
  return ((await redis.call("WAITAOF", 1, 2, 1_000)) as number[])[1] === 2;
});

const transfer = (await redis.script(
  "LOAD",
  `local from, to = tonumber(redis.call("GET", KEYS[1]) or 0), tonumber(redis.call("GET", KEYS[2]) or 0)
  redis.call("MSET", KEYS[1], from - 1, KEYS[2], to + 1)
  return from - 1`,
)) as string;

/**
 * A replica that reads a write and the request for its offset together answers before its fsync,
 * and then not for a second. Asking again after a short timeout avoids that stall.
 */
async function waitForFsync(): Promise<void> {
  for (;;) {
    const [local, replicas] = (await redis.call("WAITAOF", 1, 1, 2)) as [number, number];
    if (local > 0 && replicas > 0) return;
  }
}

let running: Promise<void> = Promise.resolve();
let next: Promise<void> | null = null;

/** WAITAOF blocks the connection, so one runs at a time and covers all writes sent before it. */
async function waitUntilDurable(write: Promise<unknown>): Promise<unknown> {
  const result = await write;
  next ??= running.then(() => {
    next = null;
    running = waitForFsync();
    return running;
  });
  await next;
  return result;
}

await serveRounds({
  put: (key, value) => waitUntilDurable(redis.set(key, Buffer.from(value))),
  transfer: (from, to) => waitUntilDurable(redis.evalsha(transfer, 2, `a${from}`, `a${to}`)),
});
await Promise.all(servers.map((server) => server.stop("SIGKILL")));
process.exit();
