import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { findFreePort } from "../cluster/cluster.ts";
import { time } from "../load/timing.ts";

const run = promisify(execFile);

/** `rsync --fsync` through a private sshd on loopback. */
export interface Rsync {
  /** Copies `from` and returns the milliseconds that it took, without the SSH login. */
  copy(from: string, to: string, flags?: string[]): Promise<number>;
  close(): void;
}

/**
 * Starts sshd with temporary keys in `directory`, and checks that a copy works.
 * @throws if rsync or OpenSSH is missing or cannot run.
 */
export async function startRsync(directory: string): Promise<Rsync> {
  const [key, knownHosts] = [join(directory, "key"), join(directory, "known-hosts")];
  const port = await findFreePort();
  await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
  writeFileSync(knownHosts, `[127.0.0.1]:${port} ${readFileSync(`${key}.pub`, "utf8")}`);
  const close = await startSshd(port, key);
  const shell = `ssh -F none -p ${port} -i '${key}' -o BatchMode=yes -o IdentitiesOnly=yes -o 'UserKnownHostsFile=${knownHosts}'`;
  const timeCopy = (from: string, to: string, flags: string[] = []): Promise<number> =>
    time(() => run("rsync", ["--fsync", ...flags, "-e", shell, from, `127.0.0.1:${to}`]));
  const timeLogin = (): Promise<number> =>
    timeCopy(knownHosts, `${knownHosts}.copy`).finally(() =>
      rmSync(`${knownHosts}.copy`, { force: true }),
    );
  try {
    const loginMs = Math.min(await timeLogin(), await timeLogin());
    return { copy: async (from, to, flags) => (await timeCopy(from, to, flags)) - loginMs, close };
  } catch (error) {
    close();
    throw error;
  }
}

/** @returns A function that stops the server. */
async function startSshd(port: number, key: string): Promise<() => void> {
  // As root, sshd needs this empty directory, which its service normally creates.
  if (process.platform === "linux" && process.getuid?.() === 0)
    mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
  const settings = [
    `ListenAddress=127.0.0.1:${port}`,
    `AuthorizedKeysFile=${key}.pub`,
    "AuthenticationMethods=publickey",
    "StrictModes=no",
    "PidFile=none",
  ].flatMap((setting) => ["-o", setting]);
  const sshd = spawn("/usr/sbin/sshd", ["-D", "-e", "-f", "/dev/null", "-h", key, ...settings], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  await once(sshd, "spawn");
  let output = "";
  for await (const line of createInterface({ input: sshd.stderr })) {
    output += line;
    if (!line.includes("Server listening")) continue;
    sshd.stderr.resume();
    return () => void sshd.kill();
  }
  throw new Error(`sshd exited: ${output}`);
}
