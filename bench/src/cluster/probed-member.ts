import { basename, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createAuthority, issueClientCertificate } from "@octopii/certificates";
import type { NodeOptions } from "@octopii/core";
import { waitFor } from "../load/timing.js";
import { planCluster } from "../store/cluster.js";
import { findFreePort, loopback, Member, readCpuMs, waitForLeader } from "./cluster.js";
import { getScriptCommand } from "./contenders.js";
import { getProfileFlags } from "./octopii-cluster.js";
import type { Probes } from "./serve-probes.js";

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
}

/**
 * Returns a member that runs `script`, whose path is relative to this file. The script's arguments
 * are `options` as JSON, the port for its probes, and `args`.
 */
export async function createProbedNode<Served extends Probes>(
  script: string,
  options: NodeOptions,
  ...args: string[]
): Promise<ProbedMember<Served>> {
  const listenAddress = options.members?.find(({ id }) => id === options.id)?.address;
  const directory = options.directory as string;
  return createProbedProcess(script, { ...options, listenAddress }, directory, ...args);
}

/**
 * Like {@link createProbedNode}, for any process. Its log and its profile are named after `home`.
 */
export async function createProbedProcess<Served extends Probes>(
  script: string,
  options: object,
  home: string,
  ...args: string[]
): Promise<ProbedMember<Served>> {
  const port = await findFreePort();
  const flags = getProfileFlags(`${basename(dirname(home))}-${basename(home)}`);
  const command = [...getScriptCommand(script, JSON.stringify(options), flags), `${port}`, ...args];
  return new ProbedMember(`${loopback.ip}:${port}`, command, `${home}.log`);
}

/** Returns three nodes and a client that all run `script`. They have not started. */
export async function createProbedCluster<Served extends Probes>(
  script: string,
  directory: string,
  ...args: string[]
): Promise<{ members: ProbedMember<Served>[]; client: ProbedMember<Served> }> {
  const authority = await createAuthority({ cluster: "bench" });
  const nodes = await planCluster(directory, 3, authority);
  const members = await Promise.all(
    nodes.map((options) => createProbedNode<Served>(script, options, ...args)),
  );
  const issued = await issueClientCertificate(authority, { cluster: "bench", name: "client" });
  const options = {
    addresses: nodes[0]?.members?.map(({ address }) => address),
    credentials: { ...issued, authorities: authority.certificate },
  };
  const home = join(directory, "client");
  return { members, client: await createProbedProcess<Served>(script, options, home, ...args) };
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
  ) as Promise<One>;
}

/** Waits until the members hardly use the CPU, so that no snapshot slows the next round. */
export function waitUntilIdle(members: readonly Member[]): Promise<void> {
  const windowMs = 200;
  // V8's profiler takes about a tenth of a core in each of the three processes, even an idle one.
  const maxCores = process.env.OCTOPII_BENCH_PROFILES === undefined ? 0.25 : 0.6;
  return waitFor(async () => {
    const beforeMs = readCpuMs(members);
    await sleep(windowMs);
    return readCpuMs(members) - beforeMs < windowMs * maxCores;
  }, 120_000);
}
