import { expect, it } from "vitest";
import { Group } from "./group.ts";

it("retries a log read for a follower when the first read hangs", async () => {
  const group = await Group.open({ writeMs: 1, options: { maxCacheBytes: 1 } });
  const leader = await group.elect(1);
  await group.member(3).crash();
  await group.write(leader, 50);
  const { read } = leader.log;
  let hung = 0;
  leader.log.read = (...range) =>
    hung++ === 0 ? new Promise(() => undefined) : read.apply(leader.log, range);
  await group.start(3);
  await group.until(() => hung > 0);
  await group.until(() => group.member(3).machine.get("key 49") !== null, 500);
  expect(hung).toBeGreaterThan(1);
  await group.close();
});

it("sends a snapshot, and keeps leading, when entries for a follower are unreadable", async () => {
  const group = await Group.open({ options: { maxCacheBytes: 1 } });
  const leader = await group.elect(1);
  await group.member(3).crash();
  await group.write(leader, 5);
  leader.log.read = () => Promise.reject(new Error("EIO"));
  await group.start(3);
  await group.until(() => group.member(3).machine.get("key 4") !== null, 500);
  expect(group.member(3).count("restored")).toBe(1);
  expect([leader.node.stoppedBy, leader.node.status().role]).toEqual([null, "leader"]);
  await group.close();
});

it("takes no snapshot for unreadable entries while they are retained", async () => {
  const group = await Group.open({ options: { maxCacheBytes: 1 } });
  const leader = await group.elect(1);
  leader.node.retainLog(0);
  await group.member(3).crash();
  await group.write(leader, 5);
  leader.log.read = () => Promise.reject(new Error("EIO"));
  await group.start(3);
  await group.until(() => leader.count("logUnreadable") > 1, 500);
  expect(leader.node.status().snapshotIndex).toBe(0);
  leader.node.retainLog(Infinity);
  await group.until(() => group.member(3).machine.get("key 4") !== null, 2_000);
  await group.close();
});
