import { RpcError } from "@octopii/rpc";
import { getSystem, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { CoreError, createClient, Rejection } from "../../src/index.ts";
import { counter } from "../support/counter.ts";
import { bytes } from "../support/nodes.ts";

const reasons = [
  new Rejection("The seat is taken."),
  new CoreError("OCTOPII_UNAVAILABLE", "No leader."),
  new CoreError("OCTOPII_TIMEOUT", "Timed out.", { outcome: "unknown", details: { sequence: 1 } }),
  new RpcError("CANCELLED", "Cancelled.", { outcome: "failed" }),
];
const settle = (call: Promise<unknown>) => call.catch((error: unknown) => error);

it.each(["leader", "follower", "client"] as const)(
  "reports no other call's outcome on a %s",
  async (via) => {
    const { world, run, leader, follower } = await startCluster(counter);
    const addresses = members.map(({ address }) => address);
    const client = () => createClient({ addresses }, getSystem(world.process("client")));
    const host = { leader, follower, client }[via]();
    const session = await run(host.openSession());
    for (const target of [host, session])
      for (const cause of reasons) {
        const controller = new AbortController();
        const propose = () => settle(target.propose(bytes("1"), { signal: controller.signal }));
        const { lastIndex } = leader().status();
        const sent = propose();
        await world.runUntil(() => leader().status().lastIndex > lastIndex);
        controller.abort(cause);
        for (const again of [await run(sent), await run(propose())]) {
          expect(again).toMatchObject({ name: "AbortError", cause });
          expect(again).not.toHaveProperty("outcome");
          await run(settle(session.propose(bytes("1"), { again })));
        }
        expect(leader().status().lastIndex).toBe(lastIndex + 1);
      }
  },
);
