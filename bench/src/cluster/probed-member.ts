import { basename, dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "../load/timing.ts";
import { planCluster } from "../store/cluster.ts";
import { findFreePort, loopback, Member, readCpuMs, waitForLeader } from "./cluster.ts";

import type { Probes } from "./serve-probes.ts";

/** A member whose process serves probes at its `address`. */
export class ProbedMember<Served extends Probes> extends Member {
  async call<Name extends keyof Served & string>(
    name: Name,
    ...[input]: Parameters<Served[Name]>
  ): Promise<Awaited<ReturnType<Served[Name]>>> {
    try {
      const body = JSON.stringify(input ?? null);
      const response = await fetch(`http://${this.address}/${name}`, { method: "POST", body });
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as Awaited<ReturnType<Served[Name]>>;
    } catch (cause) {
      throw new Error(`${name} failed. The member's log ends with:\n${this.readLog()}`, { cause });
    }
  }

  /** Waits until the process listens for probes. Throws if it exits first. */
  waitUntilServing(): Promise<void> {
    return waitFor(() => {
      if (!this.isRunning)
        throw new Error(`A process exited. Its log ends with:\n${this.readLog()}`);
      return fetch(`http://${this.address}`).then(Boolean, () => false);
    });
  }
}

/** Returns the command that runs `script`, whose path is relative to this file. */
export function getScriptCommand(script: string, profile: string, ...args: string[]): string[] {
  const file = join(import.meta.dirname, script);
  return [process.execPath, ...getProfileFlags(profile), ...process.execArgv, file, ...args];
}

/** Returns the Node.js flags that write a CPU profile to `$OCTOPII_BENCH_PROFILES/name`, if set. */
export function getProfileFlags(name: string): string[] {
  const { OCTOPII_BENCH_PROFILES: profiles, INIT_CWD: base = "." } = process.env;
  if (profiles === undefined) return [];
  return ["--cpu-prof", `--cpu-prof-dir=${resolve(base, profiles, name)}`];
}

/** Names a profile after the last two folders of a process's path. */
export const getProfileName = (home: string): string =>
  `${basename(dirname(home))}-${basename(home)}`;

/**
 * Returns a process that runs `script` with `options` as JSON, the port for its probes, and `args`.
 * Its log and its profile are named after `home`.
 */
export async function createProbedProcess<Served extends Probes>(
  script: string,
  options: object,
  home: string,
  ...args: string[]
): Promise<ProbedMember<Served>> {
  const port = await findFreePort();
  const command = getScriptCommand(
    script,
    getProfileName(home),
    JSON.stringify(options),
    `${port}`,
    ...args,
  );
  return new ProbedMember(`${loopback.ip}:${port}`, command, `${home}.log`);
}

/** Returns three nodes and a client that all run `script`. They have not started. */
export async function createProbedCluster<Served extends Probes>(
  script: string,
  directory: string,
  ...args: string[]
): Promise<{ members: ProbedMember<Served>[]; client: ProbedMember<Served>; addresses: string[] }> {
  const { nodes, client } = await planCluster({ directory });
  const create = (options: object, home: string) =>
    createProbedProcess<Served>(script, options, home, ...args);
  return {
    members: await Promise.all(nodes.map((options) => create(options, options.directory))),
    client: await create(client, join(directory, "client")),
    addresses: client.addresses,
  };
}

/** Waits until all members serve their probes, and one of them leads. Throws after 30 s. */
export function findLeader<One extends Member & { call(name: "isLeader"): Promise<unknown> }>(
  members: readonly One[],
): Promise<One> {
  return waitForLeader(members, () =>
    Promise.all(members.map((member) => member.call("isLeader"))).then(
      (answers) => members[answers.indexOf(true)],
      () => undefined,
    ),
  );
}

/** Waits until the members hardly use the CPU, so that no snapshot slows the next round. */
export function waitUntilIdle(members: readonly Member[], windowMs = 200): Promise<void> {
  // V8's profiler takes about a tenth of a core in each of the three processes, even an idle one.
  const maxCores = process.env.OCTOPII_BENCH_PROFILES === undefined ? 0.25 : 0.6;
  return waitFor(async () => {
    const beforeMs = readCpuMs(members);
    await sleep(windowMs);
    return readCpuMs(members) - beforeMs < windowMs * maxCores;
  }, 120_000);
}
