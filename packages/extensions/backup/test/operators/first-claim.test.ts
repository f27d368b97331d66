import { sleep } from "@octopii/common";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { type BackupHead, encodeHead } from "../../src/backup-head.ts";
import { isEmpty } from "../../src/backup-objects.ts";
import type { BackupDestination } from "../../src/index.ts";
import { BackupChecker } from "./backup-checker.ts";
import { Site } from "./site.ts";

/** `slow` finds the destination empty. While its head is in flight, `fast` backs up a write. */
async function startRace() {
  const world = createSimulation({ seed: 1 });
  const checker = new BackupChecker(world.process("operator"));
  const violations: string[] = [];
  const startSite = (name: string, headDelayMs: number) => {
    const site = new Site(world, name, [1], () => ({ backup: { destination, maxLagMs: 1_000 } }));
    const watched = checker.watch(site, (error) => violations.push(String(error)));
    const arrival = sleep(world.scheduler(), headDelayMs);
    const destination: BackupDestination = {
      ...watched,
      putHead: (bytes, expected) => arrival.then(() => watched.putHead(bytes, expected)),
    };
    site.start(1);
    return { site, destination };
  };
  const slow = startSite("slow", 15_000);
  await world.runFor(5_000);
  const fast = startSite("fast", 0);
  await world.runFor(5_000);
  void fast.site.leader?.propose(Buffer.from("1"));
  await world.runFor(3_000);
  expect(checker.last?.site.name).toBe("fast");
  return { world, checker, violations, slow, fast, head: checker.last?.head as BackupHead };
}

it("stops both clusters if a head is deleted during a first claim", async () => {
  const { world, checker, violations, slow, fast, head } = await startRace();
  checker.deleteObject("head");
  await world.runFor(60_000);
  expect(checker.last?.site.name).toBe("slow");
  expect(violations).toEqual([]);
  expect(fast.site.leader?.status().alarms).toMatchObject([{ type: "backupLate" }]);
  const alarms = [
    { type: "backupLate", message: expect.stringContaining(`also has history ${head.history}`) },
  ];
  expect(slow.site.leader?.status().alarms).toMatchObject(alarms);
  slow.site.start(1);
  await world.runFor(10_000);
  expect(slow.site.leader?.status().alarms).toMatchObject(alarms);
  expect(checker.last?.head.last).toBe(0);

  const restore = (target = {}) => world.runUntilSettled(checker.restore(checker.stored, target));
  expect(String(await restore())).toContain(`the head of history ${head.history} is missing`);
  expect(await restore({ history: head.history })).toMatchObject({ state: fast.site.state });
  fast.site.claims += 1;
  void fast.site.leader?.claimBackup();
  await world.runFor(10_000);
  expect(await restore()).toMatchObject({ state: fast.site.state, problems: [] });
});

it("reports the takeover if no operator deleted the head", async () => {
  const { world, checker, violations } = await startRace();
  checker.stored.objects.delete("head");
  await world.runFor(5_000);
  expect(violations[0]).toContain("slow takes over without a command");
});

it("reports the takeover if the node has listed the other cluster's objects", async () => {
  const { world, checker, violations, slow } = await startRace();
  expect(await isEmpty(slow.destination)).toBe(false);
  checker.deleteObject("head");
  await world.runFor(5_000);
  expect(violations[0]).toContain("slow takes over without a command");
});

it("reports a new history of a node that has written a head since its listing", async () => {
  const { checker, violations, fast, head } = await startRace();
  checker.deleteObject("head");
  await fast.destination.putHead(encodeHead({ ...head, history: head.history + 1 }), null);
  expect(violations[0]).toContain("fast takes over without a command");
});
