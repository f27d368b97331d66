/**
 * The process that starts Redis with two replicas in the directory that is its argument, and puts
 * load on it. A call returns when the primary and one replica have fsynced it.
 */
import { serveRounds } from "../load.ts";
import { startRedis } from "./redis-cluster.ts";

const { redis, waitUntilDurable, close } = await startRedis(process.argv[2] ?? "");
const transfer = (await redis.script(
  "LOAD",
  `local from, to = tonumber(redis.call("GET", KEYS[1]) or 0), tonumber(redis.call("GET", KEYS[2]) or 0)
  redis.call("MSET", KEYS[1], from - 1, KEYS[2], to + 1)
  return from - 1`,
)) as string;

await serveRounds({
  transfer: (from, to) => waitUntilDurable(redis.evalsha(transfer, 2, `a${from}`, `a${to}`)),
});
await close();
process.exit();
