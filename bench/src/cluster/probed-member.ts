import { basename, dirname } from "node:path";
import type { NodeOptions } from "@octopii/core";
import { findFreePort, loopback, Member, waitForLeader } from "./cluster.js";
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
  const directory = options.directory as string;
  const port = await findFreePort();
  const listenAddress = options.members?.find(({ id }) => id === options.id)?.address;
  const flags = getProfileFlags(`${basename(dirname(directory))}-${basename(directory)}`);
  const command = getScriptCommand(script, JSON.stringify({ ...options, listenAddress }), flags);
  command.push(String(port), ...args);
  return new ProbedMember(`${loopback.ip}:${port}`, command, `${directory}.log`);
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
