/**
 * A node, or a client if its options have `client`, that runs paced transfers and checks their
 * bytes. Its messages name one of `actions`, and it sends the result.
 */
import { createCipheriv } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { noopLogger } from "@octopii/common";
import { connect, createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { continuousBackup } from "../../src/index.ts";
import { serveActions } from "./process-actions.ts";

export interface Transfer {
  readonly kind: "put" | "read";
  readonly name: string;
  readonly size: number;
  /**
   * How long it takes at least, unless `release()` is called. With `paused`, it stops after its
   * first chunk until then. Default: 0.
   */
  readonly pace?: number | "paused";
}

const options = JSON.parse(process.argv[2] as string);
const error = (fields: object, message: string): void =>
  console.error(`Node ${options.id}: ${message} ${JSON.stringify(fields).slice(0, 160)}`);
const node = options.client
  ? null
  : createNode(options, {
      stateMachine: keyValueStore(),
      allowFileClients: true,
      continuousBackup,
      logger: { ...noopLogger, error },
    });
const target = node ?? (await connect(options.client));
const kv = keyValueClient(target);

/** A prime, so that a block in the wrong place has other bytes. */
const period = 1_000_003;
const chunkBytes = 64 * 1024;
const key = Buffer.alloc(16);
const random = createCipheriv("aes-128-ctr", key, key).update(Buffer.alloc(period));
const pattern = Buffer.concat([random, random.subarray(0, chunkBytes)]);

/** Returns up to `chunkBytes` of a file. Its name determines them, so any process knows them. */
function getContent(name: string, offset: number, length: number): Buffer {
  const start = (crc32(name) + offset) % period;
  return pattern.subarray(start, start + Math.min(length, chunkBytes));
}

const released = Promise.withResolvers<void>();
const counts = { begun: 0, ended: 0 };
const failures: string[] = [];
const running = new Set<Promise<void>>();

/** Returns a function that waits until the transfer may go on from an offset. */
function createPacer({ size, pace = 0 }: Transfer): (offset: number) => Promise<void> {
  const startedAt = performance.now();
  let hasBegun = false;
  return async (offset) => {
    if (!hasBegun) counts.begun++;
    hasBegun = true;
    if (pace === "paused") return released.promise;
    const waitMs = startedAt + (pace * offset) / size - performance.now();
    if (waitMs > 0) await Promise.race([released.promise, sleep(waitMs)]);
  };
}

async function put(transfer: Transfer): Promise<void> {
  const { name, size } = transfer;
  const waitAt = createPacer(transfer);
  async function* generate(): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < size;) {
      // A copy, because a request's body also has new memory for each chunk.
      const chunk = Buffer.from(getContent(name, offset, size - offset));
      offset += chunk.length;
      yield chunk;
      await waitAt(offset);
    }
  }
  await target.files.put(name, generate());
}

async function read(transfer: Transfer): Promise<void> {
  const { name, size } = transfer;
  const waitAt = createPacer(transfer);
  let offset = 0;
  for await (const chunk of (await target.files.open(name)) as AsyncIterable<Buffer>)
    for (let at = 0; at < chunk.length; at += chunkBytes) {
      const piece = chunk.subarray(at, at + chunkBytes);
      if (!getContent(name, offset, piece.length).equals(piece))
        throw new Error(`It has wrong bytes after offset ${offset}.`);
      offset += piece.length;
      await waitAt(offset);
    }
  if (offset !== size) throw new Error(`It has ${offset} bytes instead of ${size}.`);
}

async function runOne(transfer: Transfer): Promise<void> {
  try {
    await (transfer.kind === "put" ? put : read)(transfer);
  } catch (cause) {
    const { code = "", message } = cause as NodeJS.ErrnoException;
    failures.push(`${transfer.kind} ${transfer.name}: ${code} ${message}`);
  }
  counts.ended++;
}

async function time(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

const actions = {
  /** Resolves once the cluster has applied a command of this process. */
  async start() {
    await node?.start();
    await kv.put("started", Buffer.alloc(1), { timeoutMs: 60_000 });
  },
  status: async () => (node as Node).status(),
  /** Returns how long `close()` took. The process stays, so that it can report its failures. */
  close: () => time(() => target.close()),
  /** Starts all of `transfers` at once, without waiting for them. */
  async begin(transfers: Transfer[]) {
    for (const transfer of transfers) {
      const ended = runOne(transfer).then(() => void running.delete(ended));
      running.add(ended);
    }
  },
  /** A transfer has begun once its first chunk has passed. */
  getProgress: async () => ({ ...counts, failures }),
  release: async () => released.resolve(),
  /** Waits for the running transfers. Returns the failures of all transfers so far. */
  async finish() {
    await Promise.all(running);
    return failures;
  },
  timeSmallPut: (name: string) =>
    time(() => target.files.put(name, Buffer.from(getContent(name, 0, 4_096)))),
  timeCommand: (name: string) => time(() => kv.put(name, Buffer.from(name))),
  /** On Linux, `maxRSS` includes the memory that the parent had when it forked. */
  async getPeakBytes() {
    const status = existsSync("/proc/self/status") ? readFileSync("/proc/self/status", "utf8") : "";
    return 1_024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? process.resourceUsage().maxRSS);
  },
};

export type Actions = typeof actions;

serveActions(actions);
