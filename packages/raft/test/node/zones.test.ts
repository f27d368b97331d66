import { describe, expect, it } from "vitest";
import { twoZonesIndex } from "../../src/quorum/index.js";
import { Seeded } from "../property/seeded.js";
import { Group, outcomeOf, set } from "./group.js";

const zones = { 1: "east", 2: "east", 3: "west" };

describe("voters in several zones", () => {
  it("commit nothing that one zone holds alone, though that is a quorum", async () => {
    const group = await Group.open({ options: { zones } });
    const { node, machine, events } = await group.elect();
    group.hub.isolate(3);
    const written = node.propose(set("a"));
    await group.pass(300);
    expect(machine.get("a")).not.toBe("a");
    group.hub.heal();
    group.hub.isolate(2);
    await group.settled(written);
    await group.pass(100);
    expect(events.flatMap((event) => (event.type === "degraded" ? [event.cause] : []))).toEqual([
      "oneZone",
      null,
    ]);
    await group.close();
  });

  it("go on in one zone at the operator's word", async () => {
    const group = await Group.open({ options: { zones } });
    const { node } = await group.elect();
    group.hub.isolate(3);
    const written = node.propose(set("a"));
    await group.pass(50);
    await group.pass(200);
    await expect(group.settled(node.removeMember(3))).rejects.toThrow("call setZones(null)");
    expect(() => node.setZones(new Map() as never)).toThrow(/zones must be/);
    node.setZones(null);
    await group.settled(written, 2);
    await group.close();
  });

  it("keep the last voter that works in a second zone", async () => {
    const group = await Group.open({
      voters: [1, 2, 3, 4],
      options: { zones: { ...zones, 4: "west" } },
    });
    const { node } = await group.elect();
    group.hub.isolate(4);
    await group.pass(300);
    expect(await group.settled(outcomeOf(node.removeMember(3)))).toMatchObject({
      details: { refusal: "wouldLoseQuorum" },
    });
    await group.settled(node.removeMember(4));
    await group.close();
  });

  it("hold in two zones what the best pair of them from different ones holds", () => {
    const random = new Seeded(1);
    for (let round = 0; round < 1_000; round++) {
      const nodes = [1, 2, 3, 4, 5].map((id) => ({
        id,
        zone: random.pick(["a", "a", "b", "c", ""]),
        held: random.below(5),
      }));
      const placed = nodes.filter(({ zone }) => zone !== "");
      const pairs = placed.flatMap((a) =>
        placed.filter((b) => a.zone !== b.zone).map((b) => Math.min(a.held, b.held)),
      );
      const found = twoZonesIndex(
        [1, 2, 3, 4, 5],
        Object.fromEntries(placed.map(({ id, zone }) => [id, zone])),
        (id) => nodes[id - 1]?.held ?? 0,
      );
      expect(found).toBe(Math.max(0, ...pairs));
    }
  });

  it("give a zone's last vote to no newcomer whose place is unknown", async () => {
    const group = await Group.open({ options: { zones } });
    const { node } = await group.elect();
    await group.start(4);
    await expect(group.settled(node.replaceMember(3, 4))).rejects.toThrow(
      /not in two zones.*setZones/,
    );
    node.setZones({ ...zones, 4: "west" });
    await group.settled(node.replaceMember(3, 4));
    await group.close();
  });
});
