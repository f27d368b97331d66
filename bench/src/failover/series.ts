/**
 * Repeats one kind of event on a new cluster. Takes a {@link Series} as its argument, and prints
 * one `Outage` per line, both as JSON. It is a separate process so that it can have its own network
 * namespace.
 */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Member } from "../cluster/cluster.ts";
import { withDirectory } from "../store/cluster.ts";
import { createNetwork, type Network } from "./network.ts";
import { type System, type SystemChoice, startSystem } from "./systems.ts";
import { type Outage, Writer } from "./writer.ts";

export type EventName = "rolling" | "sigkill" | "partitioned";

export interface Series {
  readonly system: SystemChoice;
  readonly event: EventName;
  readonly count: number;
}

/** Causes one event, and returns when all members are healthy again. */
async function runEvent(
  event: EventName,
  system: System,
  writer: Writer,
  network: Network | null,
): Promise<Outage> {
  const { members } = system.cluster;
  const leader = await system.cluster.findLeader();
  const position = members.indexOf(leader);
  const rejoin = async (member: Member): Promise<void> => {
    await system.waitForMember(member);
    // Lets connections settle. The random part varies the event's phase between two heartbeats.
    await sleep(500 + randomInt(100));
  };
  if (event === "rolling")
    return writer.observe(async () => {
      for (const member of members) {
        await member.stop("SIGTERM");
        member.start();
        await rejoin(member);
      }
    });
  const outage = await writer.observe(async () => {
    if (event === "partitioned") network?.setConnected(position, false);
    else await leader.stop("SIGKILL");
    // The first responses may have been sent before the fault.
    await sleep(200);
    await writer.waitForWrites(2);
  });
  if (event === "partitioned") network?.setConnected(position, true);
  else leader.start();
  await rejoin(leader);
  await writer.waitForWrites(10);
  return outage;
}

async function runSeries({ system: choice, event, count }: Series, directory: string) {
  const network = event === "partitioned" ? await createNetwork() : null;
  const system = await startSystem(choice, { directory, hosts: network?.hosts });
  const writer = new Writer(system.clientCommand);
  try {
    await Promise.all(system.cluster.members.map((member) => system.waitForMember(member)));
    await writer.waitForWrites(200);
    for (let done = 0; done < count; done++)
      process.stdout.write(`${JSON.stringify(await runEvent(event, system, writer, network))}\n`);
  } finally {
    writer.close();
    await system.cluster.close();
    network?.close();
  }
}

// Exiting kills the members.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
await withDirectory((directory) => runSeries(JSON.parse(process.argv[2] ?? ""), directory));
