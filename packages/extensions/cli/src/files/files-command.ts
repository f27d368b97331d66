import { lstatSync } from "node:fs";
import { open } from "node:fs/promises";
import { type FileInfo, isCoreError } from "@octopii/core";
import { refPrefix } from "@octopii/core/internal";
import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { defaultTimeoutMs, runChange, runQuery } from "../client/requests.ts";
import { parsePath } from "../command/argument-parsers.ts";
import { toAction, toActionWith } from "../command/command.ts";
import { showKey } from "../data/json.ts";
import { writeOutput } from "../data/replace-file.ts";
import { failedError, inputError, usageError } from "../errors.ts";
import { withProgress } from "../lane/progress.ts";
import { findMembersLackingFiles } from "../status/cluster-health.ts";
import { pollNodes, responseTimeoutMs } from "../status/status-command.ts";
import { printNote, printResult, withExactStdout, writeAndDrain } from "../terminal/output.ts";
import { showTime } from "../terminal/text.ts";

const help = `
The path "-" is stdin or stdout. --timeout limits the time without progress.
With --json, each file is one line. A client that is no admin needs the nodes'
allowFileClients.

Examples:
  octopii files put builds/42.tgz app.tgz
  octopii files get builds/42.tgz - | tar xz
  octopii files list builds/
  octopii files list ${refPrefix}    # the uploads

Exit codes: 0 success; 1 failure, or a member lacks files; 2 invalid input.`;

const pageSize = 1_000;

interface ReplaceOptions {
  readonly replace?: boolean;
}

export function addFilesCommand(program: Command): void {
  const files = addClusterOptions(program.command("files")).addHelpText("after", help);
  files
    .command("put <name> <path>")
    .description("Store a file durably on a majority of the nodes")
    .option("--replace", "replace other content under this name")
    .action(toActionWith(withCluster, put));
  files
    .command("get <name> <path>")
    .description("Copy a file to this machine")
    .option("--replace", "replace an existing local file, and keep its mode")
    .action(
      toAction((invocation, name: string, path: string, options: ReplaceOptions) =>
        withExactStdout(path === "-", invocation.io, () =>
          withCluster(invocation, (call) => get(call, name, parsePath(path), options)),
        ),
      ),
    );
  files
    .command("list [prefix]")
    .description("Print the time, size and name of each file")
    .action(toActionWith(withCluster, list));
  files
    .command("delete <name>")
    .description("Delete a file from all nodes")
    .action(toActionWith(withCluster, remove));
  files
    .command("missing")
    .description("List the files that each member lacks, up to 1,000")
    .action(toActionWith(withCluster, listMissing));
}

async function put(
  call: ClusterCall,
  name: string,
  path: string,
  { replace = false }: ReplaceOptions,
): Promise<void> {
  const { client, timeoutMs, io } = call;
  await using file = path === "-" ? null : await open(parsePath(path));
  try {
    const info = await withProgress(io, "The put was interrupted.", (progress, signal) =>
      runChange(
        (limits) =>
          client.files.put(name, file?.createReadStream({ highWaterMark: 1 << 20 }) ?? io.stdin, {
            ...limits,
            replace,
            signal,
            onProgress: ({ member, bytes, size }) =>
              progress.update(`node ${member}`, { transferredBytes: bytes, totalBytes: size }),
          }),
        { what: `${showKey(name)} was stored`, check: "octopii files list", timeoutMs },
      ),
    );
    printResult(call, info);
  } catch (error) {
    if (!isCoreError(error, "OCTOPII_CORE_FILE_EXISTS")) throw error;
    throw failedError(
      `${showKey(name)} exists with other content. Use another name, or pass --replace.`,
    );
  }
}

async function get(
  call: ClusterCall,
  name: string,
  path: string,
  { replace = false }: ReplaceOptions,
): Promise<void> {
  const { client, timeoutMs = defaultTimeoutMs, json, io } = call;
  if (path === "-" && io.stdout.isTTY === true)
    throw usageError("A file may be binary, so redirect stdout or name a path");
  const refuseExisting = (): void => {
    if (path !== "-" && !replace && lstatSync(path, { throwIfNoEntry: false }))
      throw inputError(`${path} exists. Choose another path, or pass --replace.`);
  };
  refuseExisting();
  const info = await withProgress(io, "The download was interrupted.", async (progress, signal) => {
    const stream = await client.files.open(name, { signal, timeoutMs });
    async function* readChunks(): AsyncGenerator<Uint8Array> {
      let transferredBytes = 0;
      for await (const chunk of stream) {
        transferredBytes += chunk.length;
        progress.update(showKey(name), { transferredBytes, totalBytes: stream.file.size });
        yield chunk;
      }
      // Another program may have created the file during a long download.
      refuseExisting();
    }
    await writeOutput(path, readChunks(), io, { signal, isPrivate: false });
    return stream.file;
  });
  if (json) printNote(path === "-" ? io.stderr : io.stdout, `${JSON.stringify(info)}\n`);
}

async function list(call: ClusterCall, prefix = ""): Promise<void> {
  const { client, timeoutMs, json, io } = call;
  const toLine = (file: FileInfo): string =>
    json
      ? `${JSON.stringify(file)}\n`
      : `${showTime(file.createdAt)} ${String(file.size).padStart(11)}  ${showKey(file.name)}\n`;
  const readPage = (after: string): Promise<FileInfo[]> =>
    runQuery((limits) => client.files.list({ prefix, after, limit: pageSize, ...limits }), {
      timeoutMs,
    });
  for (let after: string | undefined = ""; after !== undefined;) {
    const page = await readPage(after);
    if (!(await writeAndDrain(io.stdout, page.map(toLine).join("")))) return;
    after = page[pageSize - 1]?.name;
  }
  if (prefix === "" && (await hasUploads(call)))
    printNote(io.stderr, `There are also uploads. Run "octopii files list ${refPrefix}".\n`);
}

/** A node's `authorize` may let a caller list the named files, but not the uploads. */
async function hasUploads({ client, timeoutMs }: ClusterCall): Promise<boolean> {
  const readFirst = (limits: object): Promise<FileInfo[]> =>
    client.files.list({ prefix: refPrefix, limit: 1, ...limits }).catch((error: unknown) => {
      if (isCoreError(error, "OCTOPII_PERMISSION_DENIED")) return [];
      throw error;
    });
  return (await runQuery(readFirst, { timeoutMs })).length > 0;
}

async function remove(call: ClusterCall, name: string): Promise<void> {
  const { client, timeoutMs } = call;
  const existed = await runChange((limits) => client.files.delete(name, limits), {
    what: `${showKey(name)} was deleted`,
    check: "octopii files list",
    timeoutMs,
  });
  printResult(call, { name, existed });
  if (!existed) throw failedError(`File ${showKey(name)} not found.`);
}

/** @returns The exit code. */
async function listMissing(call: ClusterCall): Promise<number> {
  const { client, config, timeoutMs, json, io } = call;
  const rows = await pollNodes(client, config.addresses, timeoutMs ?? responseTimeoutMs);
  let isComplete = findMembersLackingFiles(rows).length === 0;
  for (const { id, address, status, error } of rows) {
    if (status === null) io.stderr.write(`No status from ${address}: ${error}\n`);
    isComplete &&= status !== null;
    if (!status?.files?.missingCount) continue;
    const files = await runQuery((limits) => client.listMissingFilesAt(address, limits), call);
    isComplete &&= files.length === 0;
    for (const file of files) {
      const line = `node ${id}  ${file.isLost ? "lost" : "missing"}  ${showKey(file.name)}`;
      await writeAndDrain(io.stdout, `${json ? JSON.stringify({ node: id, ...file }) : line}\n`);
    }
  }
  return isComplete ? 0 : 1;
}
