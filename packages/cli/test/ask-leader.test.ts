import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { askLeader } from "../src/config/ask-leader.js";
import type { ClientConfig } from "../src/config/client-config.js";

it("Asking who leads a cluster that is down takes no longer than its caller wants to wait", async () => {
  const status = () =>
    Promise.reject(new CoreError("OCTOPII_CORE_UNAVAILABLE", "Nobody is there."));
  const client = { status } as unknown as Client;
  const config = { addresses: ["127.0.0.1:7001"] } as unknown as ClientConfig;
  await expect(askLeader(client, config, 300)).rejects.toThrow(/did not answer within 0\.3 s/);
});

describe("Of members that answer differently", () => {
  const member = (id: number) => ({ id, address: `m:${id}`, membership: "voter" });
  const says = (id: number, leaderId: number, appliedIndex: number, ids: readonly number[]) =>
    ({ id, leaderId, appliedIndex, members: ids.map(member) }) as unknown as NodeStatus;
  const ask = (answers: Readonly<Record<string, NodeStatus>>) => {
    // In this order, each a moment later.
    const status = async (address: string) => {
      for (let i = 0; i < 10 * Object.keys(answers).indexOf(address); i++) await Promise.resolve();
      return (
        answers[address] ??
        Promise.reject(new CoreError("OCTOPII_CORE_UNAVAILABLE", "Nobody is there."))
      );
    };
    const addresses = Object.keys(answers);
    return askLeader(
      { status } as unknown as Client,
      { addresses } as unknown as ClientConfig,
      300,
    );
  };

  it("the leader is believed, not one that was removed and answers first", async () => {
    const leader = says(3, 3, 9, [3]);
    expect(await ask({ "m:2": says(2, 0, 8, [2, 3]), "m:3": leader })).toBe(leader);
    expect(
      await ask({ "m:1": says(1, 2, 7, [1, 2, 3]), "m:2": says(2, 0, 8, [2, 3]), "m:3": leader }),
    ).toBe(leader);
  });

  it("without a leader, whoever has applied most is", async () => {
    const newest = says(3, 0, 9, [3]);
    expect(await ask({ "m:2": says(2, 0, 8, [2, 3]), "m:3": newest })).toBe(newest);
  });
});
