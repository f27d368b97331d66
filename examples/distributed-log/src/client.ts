/** A producer and a consumer for the command line. */
import { createInterface } from "node:readline";
import { connect, isRetryable } from "@octopii/core/client";
import { createServiceClient } from "@octopii/rpc";
import { retry } from "./failover.ts";
import { type Entry, logService } from "./services.ts";
import { getAddress } from "./settings.ts";

const [command, partition = "", consumer = "", segment] = process.argv.slice(2);
const addresses = [1, 2, 3].map(getAddress);
const client = await connect({ addresses, certificates: "certificates/client" });
const log = createServiceClient(client, logService);

/** The log delivers at least once, so any call may be repeated. */
const isTransient = (error: unknown) => isRetryable(error, true);

function print({ position, text }: Entry) {
  console.log(`${position.segment}:${position.index} ${text}`);
}

async function produce() {
  for await (const text of createInterface({ input: process.stdin })) {
    if (text === "") continue;
    const position = await retry(() => log.append({ partition, text }), isTransient);
    print({ position, text });
  }
}

/** Commits after the work, so that a failure repeats an entry instead of skipping it. */
async function consume() {
  for await (const entry of log.read({ partition, consumer })) {
    print(entry);
    await log.commit({ partition, consumer, position: entry.position });
  }
}

async function seek() {
  await log.commit({ partition, consumer, position: { segment: Number(segment), index: 0 } });
}

try {
  if (command === "produce") await produce();
  else if (command === "consume") await retry(consume, isTransient);
  else if (command === "seek") await seek();
  else throw new Error(`Unknown command ${command}. Use produce, consume or seek.`);
} catch (error) {
  console.error(String(error));
  process.exitCode = 1;
}
await client.close();
