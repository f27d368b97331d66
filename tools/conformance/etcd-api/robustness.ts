import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { buildGoProgram, downloadModules } from "./go-module.js";
import type { PartContext } from "./part.js";
import { createCluster, findLeader, retry, type Server, withServers } from "./servers.js";

/** The output of go/robustness. A validation that did not run has an empty verdict. */
interface Outcome {
  readonly counts: Readonly<Record<string, number>>;
  readonly verdict: Readonly<Record<string, string>>;
  readonly verdictWithoutEvent: Readonly<Record<string, string>>;
}

const traffics = {
  EtcdPutDeleteLease: ["memory", "lmdb", "memory"],
  Kubernetes: ["lmdb", "memory", "lmdb"],
} as const;

const minCounts = { calls: 500, failedCalls: 6, writes: 300, oldReads: 10, events: 1_000 };
/** Longer than the timeout of the driver's calls, so that each fault fails some. */
const minFaultMs = 2_000;

/** Runs the traffic of etcd's robustness tests under faults, and validates it with their model. */
export async function runRobustness({ directory, check, note, skip }: PartContext): Promise<void> {
  const problem = await downloadModules();
  if (problem !== null) return skip(problem);
  const program = await buildGoProgram("robustness", "./robustness");
  for (const [traffic, engines] of Object.entries(traffics)) {
    const controlPorts = await reservePorts(engines.length);
    const servers = await createCluster(join(directory, traffic), engines, controlPorts);
    const controls = controlPorts.map((port) => `http://127.0.0.1:${port}`);
    await withServers(servers, async () => {
      const args = [traffic, `${controls[0]}/writes`, ...servers.map(({ address }) => address)];
      const driver = promisify(execFile)(program, args, { maxBuffer: Infinity });
      try {
        await check(`${traffic}: continues under faults`, () =>
          Promise.all([
            driver,
            injectFaults(servers, controls).then(() => driver.child.stdin?.end()),
          ]),
        );
      } finally {
        driver.child.kill("SIGKILL");
      }
      const { stdout, stderr } = await driver;
      // etcd's packages also print to stdout.
      const json = stdout.slice(stdout.lastIndexOf('{"counts"'));
      const { counts, verdict, verdictWithoutEvent }: Outcome = JSON.parse(json);
      note(`${traffic}: ${JSON.stringify(counts)}`);
      for (const name of ["linearization", "watch", "serializable"])
        await check(`${traffic}: ${name}`, async () =>
          assert.equal(verdict[name], "Success", `${verdict[name]}\n${stderr.slice(0, 10_000)}`),
        );
      await check(`${traffic}: has enough traffic`, async () => {
        for (const [name, min] of Object.entries(minCounts))
          assert.ok((counts[name] ?? 0) >= min, `Expected at least ${min} ${name}.`);
      });
      await check(`${traffic}: detects a dropped event`, async () =>
        assert.match(verdictWithoutEvent.watch ?? "", /^Failure: broke Reliable/),
      );
    });
  }
}

/** Kills, pauses and isolates first the leader and then a follower. */
async function injectFaults(servers: readonly Server[], controls: readonly string[]) {
  async function isolate(target?: Server): Promise<void> {
    for (const [at, server] of servers.entries()) {
      const isCut = (peer: Server) => (peer === target) !== (server === target);
      const ids = servers.flatMap((peer, index) => (isCut(peer) ? [index + 1] : []));
      assert.ok((await fetch(`${controls[at]}/partition?${ids}`)).ok);
    }
  }
  const faults: Record<"begin" | "end", (target: Server) => unknown>[] = [
    { begin: (target) => target.stop("SIGKILL"), end: (target) => target.start() },
    { begin: (target) => target.signal("SIGSTOP"), end: (target) => target.signal("SIGCONT") },
    { begin: isolate, end: () => isolate() },
  ];
  await waitForWrites(servers[0] as Server);
  for (const { begin, end } of faults)
    for (const hitsLeader of [true, false]) {
      const leader = await findLeader(servers);
      const target = servers.find((server) => (server === leader) === hitsLeader) as Server;
      const others = servers.filter((server) => server !== target);
      await begin(target);
      // If the target was the leader, this proves that the fault has forced an election.
      await Promise.all([findLeader(others).then(waitForWrites), sleep(minFaultMs)]);
      await end(target);
      await target.waitUntilReady();
      await waitForWrites(target);
    }
}

/** Waits until a server has applied 30 more revisions. */
async function waitForWrites({ client, name }: Server): Promise<void> {
  let first: number | undefined;
  await retry(async () => {
    const { header } = await client.call("KV/Range", { key: Buffer.from("-"), serializable: true });
    first ??= Number(header.revision);
    assert.ok(Number(header.revision) >= first + 30, `${name} applies no writes.`);
  });
}
