import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.js";
import { checkBuild, program, type Run, start } from "../support/program.js";
import { createSingleNode } from "../support/single-node.js";

const directory = temporaryDirectory();
beforeAll(checkBuild);

/**
 * Runs `octopii ARGS | cat`. Node.js gives a child a socket, so only a shell creates a real pipe.
 * The command's process id is written to `NAME.pid`, and its exit code to stderr.
 */
function startPiped(line: string): Run {
  const args = line.split(" ");
  const command = `sh -c 'echo $$ > "$2.pid"; exec "$0" "$@"' "$@"`;
  const script = `cd "$0"; { ${command}; echo "exit $?" >&2; } | cat`;
  return start(args, null, ["sh", "-c", script, directory, process.execPath, program]);
}

async function expectExit(run: Run, code = 0): Promise<string> {
  const { stdout, stderr } = await run.ended;
  expect(stderr).toMatch(new RegExp(`exit ${code}\\n$`));
  return stdout + stderr;
}

const runPiped = (line: string, code = 0): Promise<string> => expectExit(startPiped(line), code);

describe("commands whose output is piped", { timeout: 240_000 }, () => {
  const noShell = "Windows has no POSIX shell";

  it("runs the commands that need no running node", async ({ skip }) => {
    skip(process.platform === "win32", noShell);
    expect(await runPiped("certs init --cluster c")).toContain("authority.pem");
    expect(await runPiped("certs issue --client ada")).toContain("ada.pem");
    expect(await runPiped("certs show ada.pem")).toContain("ada");
    expect(await runPiped("dev --once --nodes 1")).toContain("leader");
    expect(await runPiped("sim --seeds 1 --start 1 --repeat 0")).toContain("0 failures");
  });

  it("runs a node, its clients and the commands for its files", async ({ skip }) => {
    skip(process.platform === "win32", noShell);
    const { authority, client, port, configure } = await createSingleNode(directory);
    configure("node", {});
    writeFileSync(join(directory, "client.pem"), client.certificate);
    writeFileSync(join(directory, "client.key"), client.privateKey);
    writeFileSync(join(directory, "trusted.pem"), authority.certificate);
    const config = {
      cluster: "lone",
      addresses: [`127.0.0.1:${port}`],
      certificate: "client.pem",
      privateKey: "client.key",
      authorities: "trusted.pem",
    };
    writeFileSync(join(directory, "client.json"), JSON.stringify(config));
    const runClient = (line: string, code = 0) => runPiped(`${line} --config client.json`, code);

    const node = startPiped("node --config node.json --inbox inbox");
    let isRunning = true;
    const stop = (): void => {
      if (isRunning) process.kill(Number(readFileSync(join(directory, "node.pid"), "utf8")));
      isRunning = false;
    };
    await node.seen(/Node started/);
    onTestFinished(stop);
    await runClient("kv put a piped");
    expect(await runClient("kv get a")).toContain("piped");
    expect(await runClient("status")).toContain("leader");
    expect(await runClient("members")).toContain(String(port));
    await runClient("transfer 1");
    await runClient("snapshot");
    expect(await runClient("skip 1", 1)).toMatch(/halted/);
    expect(await runClient(`send client.pem --to 127.0.0.1:${port}`)).toContain("client.pem");
    stop();
    await expectExit(node);

    const address = `127.0.0.1:${port}`;
    const receiver = startPiped(
      `receive --config node.json --listen ${address} --directory in --count 1`,
    );
    await receiver.seen(new RegExp(address));
    await runClient(`send client.pem --to ${address}`);
    expect(await expectExit(receiver)).toContain("client.pem");
    await runPiped("wal verify data/log");
    await runPiped("recover --config node.json");
  });
});
