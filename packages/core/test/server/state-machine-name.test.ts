import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  counter,
  counterClient,
  createClient,
  keyValueClient,
  type Replicated,
  type StateMachine,
} from "../../src/index.js";
import { bytes, members, startCluster, type TestCluster } from "../support/cluster.js";
import { getOutcome } from "../support/promises.js";

beforeAll(() => prepareWalrus());

const mismatch = { code: "OCTOPII_CORE_STATE_MACHINE_MISMATCH", outcome: "failed" };

const createMachine = (name?: string): StateMachine => ({
  ...(name !== undefined && { name }),
  apply: (command) => command,
  query: (request) => request,
});

async function listTargets({ world, leader, follower }: TestCluster): Promise<Replicated[]> {
  const { transport, clock, scheduler, random } = world.process("client");
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  const sessions = Promise.all([client.openSession(), follower().openSession()]);
  return [leader(), follower(), client, ...(await world.runUntilSettled(sessions))];
}

describe("a call that names a state machine", () => {
  it.each([
    ["bank", 'runs the state machine "bank"'],
    [undefined, "runs a state machine without a name"],
  ])("is rejected before the log by a state machine named %s", async (name, cause) => {
    const cluster = await startCluster(1, () => createMachine(name));
    const targets = await listTargets(cluster);
    const { lastIndex } = cluster.leader().status();
    for (const target of targets) {
      const calls = [
        keyValueClient(target).put("a", bytes("b")),
        keyValueClient(target).get("a", { consistency: "stale" }),
        keyValueClient(target).keys(),
        counterClient(target).add(1, { timeoutMs: 1_000 }),
        counterClient(target).value(),
      ];
      for (const error of await cluster.world.runUntilSettled(Promise.all(calls.map(getOutcome))))
        expect(error).toMatchObject({ ...mismatch, message: expect.stringContaining(cause) });
    }
    expect(cluster.leader().status().lastIndex).toBe(lastIndex);
  });

  it("is accepted by that state machine, as is a call without a name", async () => {
    const cluster = await startCluster(1, () => createMachine("bank"));
    for (const target of await listTargets(cluster)) {
      for (const options of [{ stateMachine: "bank" }, {}]) {
        const calls = [target.propose(bytes("a"), options), target.query(bytes("b"), options)];
        expect(await cluster.world.runUntilSettled(Promise.all(calls))).toEqual([
          bytes("a"),
          bytes("b"),
        ]);
      }
    }
  });
});

it.each<[object, string]>([
  [{ name: "" }, "stateMachine.name must be"],
  [{ name: 7 }, "stateMachine.name must be"],
  [{ digest: "abc" }, "stateMachine.digest must be a function, got string"],
  [{ restore: undefined }, "both snapshot() and restore()"],
])("rejects a state machine with %o", async (fields, message) => {
  await expect(startCluster(1, () => ({ ...counter(), ...fields }))).rejects.toThrow(message);
});
