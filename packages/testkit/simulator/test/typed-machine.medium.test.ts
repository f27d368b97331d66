import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { defineStateMachine, isCoreError, Rejection, type Replicated } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { simulate, testStateMachine } from "../src/index.ts";

const { create, client } = defineStateMachine({
  name: "tickets",
  version: 2,
  state: { tickets: [] as string[] },
  commands: {
    issue({ tickets }, number: number) {
      if (number % 5 === 0) throw new Rejection("sold out");
      const times = [Date.now(), new Date().toISOString(), performance.now()];
      const ids = [randomUUID(), crypto.randomUUID(), randomBytes(4).toString("hex")];
      const numbers = [Math.random(), randomInt(1e9), crypto.getRandomValues(new Uint32Array(1))];
      tickets.push([times, ids, numbers].join());
      return tickets.at(-1);
    },
    crash() {
      throw new TypeError("planted bug");
    },
  },
  queries: {
    list: ({ tickets }) => ({ tickets, now: Date.now() }),
    misread() {
      throw new TypeError("planted bug");
    },
  },
});

type Write = (target: Replicated, number: number) => Promise<unknown>;

const runners: Record<string, (seed: number, write: Write) => Promise<unknown>> = {
  async simulate(seed, call) {
    const { failure } = await simulate({
      seed,
      nodes: 3,
      operations: 30,
      stateMachine: create,
      workload: { next: ({ number }) => number, call },
    });
    if (failure !== null) throw new Error(failure.message);
  },
  testStateMachine: (seed, write) =>
    testStateMachine({
      seed,
      commands: 20,
      create,
      write: (target, random) => write(target, random.below(100)),
      read: (target) => client(target).list(),
    }),
};

describe.each(Object.entries(runners))("%s of a typed machine", { timeout: 60_000 }, (_, run) => {
  it("derives clocks and randomness from the seed, and restores the globals", async () => {
    const listGlobals = () => [Date, Math.random, performance.now, randomUUID, crypto.randomUUID];
    const before = listGlobals();
    const issue = async (seed: number): Promise<unknown[]> => {
      const tickets: unknown[] = [];
      await run(seed, async (target, number) => tickets.push(await client(target).issue(number)));
      return tickets;
    };
    const tickets = await issue(1);
    expect(new Set(tickets).size).toBe(tickets.length);
    expect(await issue(1)).toEqual(tickets);
    expect(await issue(2)).not.toEqual(tickets);
    expect(listGlobals()).toEqual(before);
  });

  it.each(["crash", "misread"] as const)("reports an ignored error of %s()", async (name) => {
    const write: Write = (target, number) =>
      number % 2 === 0 ? client(target).issue(number) : client(target)[name]().catch(String);
    await expect(run(1, write)).rejects.toThrow("planted bug");
  });
});

it.each([
  ["nodes", 0],
  ["clients", 3],
])(
  "resolves unknown outcomes of typed commands on %s",
  { timeout: 60_000 },
  async (_, remoteClients) => {
    let resolved = 0;
    const call: Write = async (target, number) => {
      const { issue } = client(target);
      try {
        await issue(number, { timeoutMs: 1 + (number % 20) });
      } catch (error) {
        await issue(number, { again: error });
        if (isCoreError(error) && error.outcome === "unknown") resolved++;
      }
    };
    for (let seed = 1; seed <= 10 && resolved === 0; seed++) {
      const { failure } = await simulate({
        seed,
        nodes: 3,
        operations: 40,
        plan: { clients: 3, remoteClients },
        stateMachine: create,
        workload: { next: ({ number }) => number, call },
      });
      expect(failure).toBeNull();
    }
    expect(resolved).toBeGreaterThan(0);
  },
);
