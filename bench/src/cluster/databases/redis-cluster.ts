import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { findFreePort, Member, stopAll } from "../cluster.ts";
import { waitUntilReady } from "./programs.ts";

/** Starts a primary and two replicas. A write is durable when two of them have fsynced it. */
export async function startRedis(parent: string) {
  const ports = [await findFreePort(), await findFreePort(), await findFreePort()] as const;
  const servers = ports.map((port, position) => {
    const directory = join(parent, String(port));
    mkdirSync(directory);
    const command = [
      "redis-server",
      "--bind",
      "127.0.0.1",
      "--port",
      `${port}`,
      "--dir",
      directory,
    ];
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

  let running: Promise<void> = Promise.resolve();
  let next: Promise<void> | null = null;

  /** WAITAOF blocks the connection, so one runs at a time and covers all writes sent before it. */
  async function waitUntilDurable(write: Promise<unknown>): Promise<unknown> {
    const result = await write;
    next ??= running.then(() => {
      next = null;
      running = waitForFsync(redis);
      return running;
    });
    await next;
    return result;
  }

  const close = async (): Promise<void> => {
    redis.disconnect();
    await stopAll(servers, "SIGKILL");
  };
  return { redis, port: ports[0], waitUntilDurable, close };
}

/**
 * A replica that reads a write and the request for its offset together answers before its fsync,
 * and then not for a second. Asking again after a short timeout avoids that stall.
 */
async function waitForFsync(redis: Redis): Promise<void> {
  for (;;) {
    const [local, replicas] = (await redis.call("WAITAOF", 1, 1, 2)) as [number, number];
    if (local > 0 && replicas > 0) return;
  }
}
