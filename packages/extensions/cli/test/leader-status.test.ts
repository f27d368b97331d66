import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { fetchLeaderStatus } from "../src/client/leader-status.ts";
import type { ClientConfig } from "../src/config/client-config.ts";

it("stops looking for the leader of an unavailable cluster at the timeout", async () => {
  const status = () =>
    Promise.reject(new CoreError("OCTOPII_UNAVAILABLE", "No member is reachable."));
  const client = { status } as unknown as Client;
  const config = { addresses: ["127.0.0.1:7001"] } as unknown as ClientConfig;
  await expect(fetchLeaderStatus({ client, config, timeoutMs: 300 })).rejects.toThrow(
    /did not respond within 0\.3 s/,
  );
});

describe("fetchLeaderStatus when members disagree", () => {
  const member = (id: number) => ({ id, address: `m:${id}`, membership: "voter" });
  const createStatus = (
    id: number,
    leaderId: number,
    appliedIndex: number,
    ids: readonly number[],
  ) => ({ id, leaderId, appliedIndex, members: ids.map(member) }) as unknown as NodeStatus;
  const fetchFrom = (responses: Readonly<Record<string, NodeStatus>>) => {
    // The members respond in the listed order.
    const status = async (address: string) => {
      for (let i = 0; i < 10 * Object.keys(responses).indexOf(address); i++)
        await Promise.resolve();
      return (
        responses[address] ??
        Promise.reject(new CoreError("OCTOPII_UNAVAILABLE", "No member is reachable."))
      );
    };
    const addresses = Object.keys(responses);
    return fetchLeaderStatus({
      client: { status } as unknown as Client,
      config: { addresses } as unknown as ClientConfig,
      timeoutMs: 30_000,
    });
  };

  it("prefers the leader to a removed member that responds first", async () => {
    const leader = createStatus(3, 3, 9, [3]);
    expect(await fetchFrom({ "m:2": createStatus(2, 0, 8, [2, 3]), "m:3": leader })).toBe(leader);
    expect(
      await fetchFrom({
        "m:1": createStatus(1, 2, 7, [1, 2, 3]),
        "m:2": createStatus(2, 0, 8, [2, 3]),
        "m:3": leader,
      }),
    ).toBe(leader);
  });

  it("returns the status with the highest applied index if there is no leader", async () => {
    const newest = createStatus(3, 0, 9, [3]);
    expect(await fetchFrom({ "m:2": createStatus(2, 0, 8, [2, 3]), "m:3": newest })).toBe(newest);
  });
});
