import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  createMemoryKeyValue,
  createMemoryLogStorage,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.js";
import {
  decodeMessages,
  emptyConfiguration,
  encodeMessages,
  openRaftNode,
  openRaftWitness,
  surveyGroup,
} from "../../src/index.js";
import { join } from "../wire/generators.js";
import { Group, type Member, outcomeOf, set, votersOf } from "./group.js";

const identity = { id: 3, configuration: emptyConfiguration };

/** Node 1 leads node 2, and has compacted its log; node 3, whose disk is the quickest, waits to be added. */
async function open(tailEntries = 0, writeMs = 3) {
  const group = await Group.open({ voters: [1, 2], writeMs, options: { tailEntries } });
  const leader = await group.elect();
  await group.write(leader, 5, "secret");
  await group.settled(leader.node.snapshot());
  const { clock, scheduler } = group.time;
  const disk = { storage: createMemoryLogStorage(), snapshots: createMemorySnapshotStorage() };
  const ports = {
    ...disk,
    network: group.hub.connect(3),
    clock,
    scheduler,
    random: createRandom("witness"),
  };
  const witness = await openRaftWitness(identity, ports, { tickMs: 10 });
  return { group, leader, other: group.member(2), witness, ports };
}

async function witnessed(writeMs?: number) {
  const all = await open(0, writeMs);
  expect(await all.group.settled(all.leader.node.addWitness(3))).toEqual({
    ...votersOf(1, 2, 3),
    witnesses: [3],
  });
  return all;
}

/** Node 4, a witness that waits to be added. */
function openAnother(group: Group, ports: Parameters<typeof openRaftWitness>[1]) {
  const own = {
    storage: createMemoryLogStorage(),
    snapshots: createMemorySnapshotStorage(),
    network: group.hub.connect(4),
  };
  return openRaftWitness({ ...identity, id: 4 }, { ...ports, ...own }, { tickMs: 10 });
}

const degradationsOf = ({ events }: Member) =>
  events.flatMap((event) => (event.type === "degraded" ? [event.cause] : []));

describe("a witness", () => {
  it("is sent neither commands nor state, and what it is sent survives the wire", async () => {
    const { group, leader, witness, ports } = await witnessed();
    await group.write(leader, 5, "secret");
    await group.settled(leader.node.snapshot());
    await group.until(() => witness.status().appliedIndex === leader.node.status().lastIndex);
    const messages = leader.sent.flatMap((batch) => (batch.to === 3 ? batch.messages : []));
    const frame = join(encodeMessages(messages));
    expect(decodeMessages(frame)).toEqual(messages);
    expect(Buffer.from(frame).includes("secret")).toBe(false);
    const { done } = await ports.snapshots
      .read(0, witness.status().snapshotIndex)
      [Symbol.asyncIterator]()
      .next();
    expect(done).toBe(true);
  });

  it("has the other replica take over from a leader that dies with writes under way", async () => {
    const { group, leader, other } = await witnessed();
    await group.settled(leader.node.propose(set("a")));
    group.hub.cut(1, 2);
    void outcomeOf(leader.node.propose(set("b")));
    await group.pass(20);
    await leader.crash();
    await group.until(() => other.isLeader);
    expect(await group.settled(other.node.propose(set("a", "again")), 30)).toBe("a");
  });

  it("commits in the place of a replica that failed, and elects nobody who lacks that", async () => {
    const { group, leader, other, witness } = await witnessed();
    await other.crash();
    await group.settled(leader.node.propose(set("a")), 220);
    await group.settled(leader.node.propose(set("b")), 10);
    expect(leader.events).toContainEqual({ type: "degraded", cause: "witnessStandsIn" });
    await leader.crash();
    await group.start(2);
    await group.pass(1_000);
    expect([other.node.leaderId, witness.leaderId]).toEqual([0, 0]);
    await group.start(1);
    await group.until(() => other.machine.get("b") === "b");
  });

  it("stands in without waiting for a tick where the leader's storage is done at once", async () => {
    const { group, leader, other } = await witnessed(0);
    await other.crash();
    await group.settled(leader.node.propose(set("a")), 220);
    const begun = group.time.clock.now();
    for (let at = 0; at < 20; at++) await group.settled(leader.node.propose(set(`key ${at}`)));
    expect(group.time.clock.now() - begun).toBeLessThan(100);
  });

  it("is said to stand in until the replica holds all that it helped to commit", async () => {
    const { group, leader, other } = await witnessed();
    other.mayPass = () => false;
    await group.settled(leader.node.propose(set("a")));
    // The replica has "a" and is heard of again, but is sent nothing newer.
    leader.mayPass = (message) =>
      message.to !== 2 || message.type !== "AppendEntries" || message.entries.length === 0;
    await group.settled(leader.node.propose(set("b")));
    other.mayPass = () => true;
    await group.pass(300);
    expect(degradationsOf(leader)).toEqual(["witnessStandsIn"]);
    leader.mayPass = () => true;
    await group.pass(300);
    expect(degradationsOf(leader)).toEqual(["witnessStandsIn", null]);
  });

  it("is not said to stand in where every replica is sound, though every quorum has one", async () => {
    const { group, leader, ports } = await witnessed();
    await openAnother(group, ports);
    await group.settled(leader.node.addWitness(4));
    await group.pass(500);
    expect(degradationsOf(leader)).toEqual([]);
  });

  it("is not handed the leadership, is no majority, and is not made of a replica", async () => {
    const { group, leader, other } = await witnessed();
    const refusalOf = (call: Promise<unknown>): Promise<unknown> =>
      group.settled(outcomeOf(call), 5);
    expect(await refusalOf(leader.node.transferLeadership(3))).toMatchObject({
      code: "OCTOPII_RAFT_TRANSFER_FAILED",
    });
    expect(await refusalOf(leader.node.addWitness(2))).toMatchObject({
      details: { refusal: "notWitness" },
    });
    await group.settled(leader.node.removeMember(1));
    await group.pass(50);
    expect(await refusalOf(other.node.removeMember(2))).toMatchObject({
      details: { refusal: "tooManyWitnesses" },
    });
    expect(await group.settled(other.node.removeMember(3))).toEqual(votersOf(2));
  });

  it.each([0, 100])(
    "never passes for a replica, nor a replica for it, with %d entries kept in the log",
    async (tailEntries) => {
      const { group, leader, witness, ports } = await open(tailEntries);
      const replica = await group.start(4);
      const calls = [leader.node.addVoter(3), leader.node.addWitness(4)].map(outcomeOf);
      for (const outcome of await group.settled(Promise.all(calls), 5_000))
        expect(outcome).toBeInstanceOf(Error);
      expect(leader.node.status().configuration.voters).toEqual([1, 2]);
      expect([witness.status().lastIndex, replica.node.status().lastIndex]).toEqual([0, 0]);
      await group.settled(witness.close());
      await expect(
        openRaftNode(identity, { ...ports, stateMachine: createMemoryKeyValue() }),
      ).rejects.toThrow(/storage of a witness/);
      await expect(surveyGroup(ports)).rejects.toThrow(/storage of a witness/);
      await expect(openRaftWitness(identity, { ...ports, storage: replica.log })).rejects.toThrow(
        /storage of a replica/,
      );
      await expect(
        openRaftWitness({ id: 3, configuration: votersOf(1, 2, 3) }, ports),
      ).rejects.toThrow(/is no witness/);
    },
  );

  it.each([false, true])(
    "does not help the only holder of an entry to give up its vote; restarted meanwhile: %s",
    async (restarts) => {
      const { group, leader, other } = await witnessed();
      await other.crash();
      void outcomeOf(leader.node.removeMember(1));
      await group.pass(20);
      if (restarts) await leader.crash().then(() => group.start(1));
      await group.pass(1_000);
      await group.start(2);
      await group.until(() => other.isLeader);
      await group.settled(other.node.propose(set("a")));
    },
  );

  it("stands in under a restarted leader, which has to read its log to know that it stays", async () => {
    const { group, leader, other } = await witnessed();
    await other.crash();
    void outcomeOf(leader.node.propose(set("a")));
    await group.pass(20);
    await leader.crash();
    await group.start(1);
    await group.until(() => leader.machine.get("a") === "a");
  });

  it("does not stand in for a replica that a new leader has yet to hear of", async () => {
    const { group, leader, other, witness } = await witnessed();
    leader.mayPass = () => leader.isLeader;
    await group.settled(leader.node.transferLeadership(2));
    await group.pass(50);
    expect(witness.status().lastIndex).toBeLessThan(other.node.status().lastIndex);
  });

  it("is not sent what the zones keep from being committed", async () => {
    const { group, leader, other } = await witnessed();
    leader.node.setZones({ 1: "east", 2: "west", 3: "north" });
    group.hub.cut(1, 2);
    await group.settled(outcomeOf(leader.node.propose(set("a"))));
    await leader.crash();
    await group.until(() => other.isLeader);
  });

  it("is replaced by another in one call", async () => {
    const { group, leader, ports } = await witnessed();
    group.hub.isolate(3);
    await openAnother(group, ports);
    expect(await group.settled(leader.node.replaceMember(3, 4))).toEqual({
      ...votersOf(1, 2, 4),
      witnesses: [4],
    });
  });
});
