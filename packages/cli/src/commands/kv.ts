import { once } from "node:events";
import { createReadStream } from "node:fs";
import { isCoreError, keyValueClient } from "@octopii/core";
import type { Command } from "commander";
import { integerParser } from "../argument-parsers.js";
import { addClusterOptions, type ClusterCall, withCluster } from "../cluster-command.js";
import { type CommandContext, type Io, usageError } from "../command.js";
import { describeFileError } from "../config/config-file.js";
import { CliError } from "../errors.js";
import { defaultTimeoutMs, runChange, runRead } from "../requests.js";
import { type KeyValueChange, SessionWriter } from "../session-writer.js";

const help = `
Examples:
  octopii kv put colour green
  octopii kv put logo --file logo.png
  octopii kv get logo > copy.png
  octopii kv put -- flags -x       use -- before arguments that start with -

put and del are retried until the cluster responds, and are applied at most
once. After a timeout the outcome may be unknown: the write may have been
applied, or may be applied later. stderr reports this, and with --json stdout
has "outcome": "unknown". With --json, a value is in base64, or null if missing.

keys reads one page at a time, and --timeout applies to each page. With --json
and --limit, "next" is the value for --after if more keys follow.

Exit codes: 0 success; 1 key not found, no quorum, or unknown outcome; 2 invalid
input.`;

/** The default entry size limit of nodes and clients. */
const maxValueBytes = 16 * 1024 * 1024;

export function addKvCommand(program: Command, { io }: CommandContext): void {
  const kv = addClusterOptions(program.command("kv"), defaultTimeoutMs)
    .description("Read and write the key-value store of a cluster")
    .enablePositionalOptions(false)
    .addHelpText("after", help);
  kv.command("put <key> [value]")
    .description("Store a value durably on a majority of the nodes")
    .option("--file <file>", 'read the value from a file ("-" for stdin)')
    .action((key: string, text: string | undefined, { file }: { file?: string }) => {
      if ((text === undefined) === (file === undefined))
        throw usageError("kv put requires either a value or --file, but not both");
      return withCluster(kv, io, async (call) => {
        const value =
          file === undefined ? new TextEncoder().encode(text) : await readInput(file, io);
        await put(key, value, call);
      });
    });
  kv.command("get <key>")
    .description("Print the bytes of a value (a linearizable read)")
    .action((key: string) => withCluster(kv, io, (call) => get(key, call)));
  kv.command("del <key>")
    .description("Remove a key")
    .action((key: string) => withCluster(kv, io, (call) => del(key, call)));
  kv.command("keys [prefix]")
    .description("List the keys in order, one per line")
    .option("--after <key>", "start after this key")
    .option("--limit <count>", "list at most this many keys", integerParser(1))
    .action((prefix: string | undefined, range: KeyRange) =>
      withCluster(kv, io, (call) => listKeys(prefix ?? "", range, call)),
    );
}

interface KeyRange {
  readonly after?: string;
  readonly limit?: number;
}

async function put(key: string, value: Uint8Array, call: ClusterCall): Promise<void> {
  const { json, io } = call;
  const existed = await write(key, call, "stored", (kv, limits) => kv.put(key, value, limits));
  if (json) io.stdout.write(`${JSON.stringify({ key, bytes: value.length, existed })}\n`);
}

async function get(key: string, { client, timeoutMs, json, io }: ClusterCall): Promise<void> {
  const kv = keyValueClient(client);
  // The client fails over from a silent member. A short attempt would restart a large download.
  const limits = { timeoutMs, attemptTimeoutMs: Number.POSITIVE_INFINITY };
  const value = await runRead((limit) => kv.get(key, { timeoutMs: limit }), limits);
  if (json)
    io.stdout.write(
      `${JSON.stringify({ key, value: value === null ? null : Buffer.from(value).toString("base64") })}\n`,
    );
  if (value === null) throw createNoSuchKeyError(key);
  if (!json)
    io.stdout.write(io.stdout.isTTY === true ? Buffer.concat([value, Buffer.from("\n")]) : value);
}

async function del(key: string, call: ClusterCall): Promise<void> {
  const { json, io } = call;
  const existed = await write(key, call, "removed", (kv, limits) => kv.delete(key, limits));
  if (json) io.stdout.write(`${JSON.stringify({ key, existed })}\n`);
  if (!existed) throw createNoSuchKeyError(key);
}

async function listKeys(
  prefix: string,
  { after, limit = Number.MAX_SAFE_INTEGER }: KeyRange,
  { client, timeoutMs, json, io }: ClusterCall,
): Promise<void> {
  const kv = keyValueClient(client);
  // JSON is printed at the end, so that a failure leaves no partial document.
  const keys: string[] = [];
  let next = after ?? null;
  let remaining = limit;
  do {
    const range = { after: next, limit: remaining };
    const page = await runRead((ms) => kv.keyPage(prefix, { ...range, timeoutMs: ms }), {
      timeoutMs,
    });
    if (json) keys.push(...page.keys);
    else if (!io.stdout.write(page.keys.map((key) => `${key}\n`).join(""))) {
      try {
        await once(io.stdout, "drain");
      } catch {
        // `run` reports a failed write, unless the reader has closed the pipe.
        return;
      }
    }
    remaining -= page.keys.length;
    next = page.next;
  } while (next !== null && remaining > 0);
  if (json) io.stdout.write(`${JSON.stringify({ keys, ...(next !== null && { next }) })}\n`);
}

async function write(
  key: string,
  { client, timeoutMs, json, io }: ClusterCall,
  verb: "stored" | "removed",
  operation: KeyValueChange<boolean>,
): Promise<boolean> {
  // Users paste the suggested command into a shell, so include the key only if it needs no quotes.
  const check = `octopii kv get ${/^[\w./:@][\w./:@-]*$/.test(key) ? key : "KEY"}`;
  const writer = new SessionWriter(client);
  try {
    return await runChange((limit) => writer.write({ timeoutMs: limit }, operation), {
      what: `${JSON.stringify(key)} was ${verb}`,
      check,
      timeoutMs,
    });
  } catch (error) {
    if (json && isCoreError(error) && error.outcome === "unknown")
      io.stdout.write(`${JSON.stringify({ key, outcome: "unknown" })}\n`);
    throw error;
  } finally {
    await writer.close();
  }
}

function createNoSuchKeyError(key: string): CliError {
  return new CliError("OCTOPII_CLI_NO_SUCH_KEY", `Key ${JSON.stringify(key)} not found.`);
}

/**
 * Reads a value from a file or stdin, and stops as soon as it exceeds the size limit.
 * @throws `OCTOPII_CLI_USAGE` if the input is unreadable or too large.
 */
async function readInput(file: string, { stdin }: Io): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of file === "-" ? stdin : createReadStream(file)) {
      chunks.push(chunk as Uint8Array);
      size += (chunk as Uint8Array).length;
      if (size > maxValueBytes) break;
    }
  } catch (error) {
    const message = `${describeFileError(error, file)}. Pass a readable file to --file.`;
    throw new CliError("OCTOPII_CLI_USAGE", message, { cause: error });
  }
  if (size <= maxValueBytes) return Buffer.concat(chunks);
  throw new CliError(
    "OCTOPII_CLI_USAGE",
    `The value exceeds the limit of ${maxValueBytes} bytes. Split it across several keys.`,
  );
}
