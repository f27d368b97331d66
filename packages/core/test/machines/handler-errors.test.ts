import { noopLogger } from "@octopii/common";
import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { CoreError, createClient, defineStateMachine, Rejection } from "../../src/index.ts";
import { ScriptedReplica } from "../support/typed-replica.ts";

const faults = {
  bug: () => JSON.parse("{"),
  promise: () => void Promise.resolve(),
  result: () => Symbol("result"),
  outage() {
    throw new CoreError("OCTOPII_UNAVAILABLE", "This must cause no retry.");
  },
  refusal() {
    throw new Rejection("No.", { code: "NO" });
  },
};
const fail = (_state: object, fault: keyof typeof faults): unknown => faults[fault]();
const echo = (_state: object, input: unknown): unknown => input;
const machine = defineStateMachine({
  name: "faulty",
  state: {},
  commands: { failCommand: fail, echoCommand: echo },
  queries: { failQuery: fail, echoQuery: echo },
});

it("gives every caller of a command or a query the same code", async () => {
  const { run, world, leader, follower } = await startCluster(machine.create);
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    getSystem(world.process("client", { identity: asClient() })),
  );
  const callers = [leader(), follower(), client].map((target) => machine.client(target));
  for (const call of callers.flatMap((caller) => [caller.failCommand, caller.failQuery]))
    for (const fault of Object.keys(faults) as (keyof typeof faults)[]) {
      const code = fault === "refusal" ? "NO" : "OCTOPII_HANDLER_FAILED";
      await expect(run(call(fault))).rejects.toMatchObject({ code, outcome: "failed" });
    }
});

it("logs the stack of a failed query at a limited rate, and no rejection", async () => {
  const error = vi.fn();
  const replica = new ScriptedReplica({}, { logger: { ...noopLogger, error } });
  for (const fault of [faults.refusal, faults.bug, faults.bug])
    await expect(replica.read(fault)).rejects.toThrow();
  const stack = expect.stringMatching(/SyntaxError.*handler-errors.test.ts/s);
  expect(error.mock.calls).toMatchObject([[{ handler: "read", stack }, "Handler failed"]]);
});

it("passes nested DTOs as plain data, and refuses other classes with a code", async () => {
  class Line {
    sku = "tea";
  }
  class Order {
    lines = [new Line()];
  }
  const { echoCommand, echoQuery } = machine.testClient();
  for (const call of [echoCommand, echoQuery]) {
    expect(await call(new Order())).toStrictEqual({ lines: [{ sku: "tea" }] });
    await expect(call(new URL("https://example.com"))).rejects.toMatchObject({
      code: "OCTOPII_INVALID_ARGUMENT",
      message: expect.stringMatching(/^echo.*URL/),
    });
  }
});
