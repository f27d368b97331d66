import type { Connection } from "@octopii/interfaces";
import { createSimulation, type LinkOptions, type World } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createRpc, isRpcError, type Rpc, type RpcClient, textCodec } from "../src/index.ts";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { rejection } from "./support/harness.ts";

// Ports the transport and RPC tests of the Rust Octopii, at the same scale or larger, to a
// simulated network that can drop, duplicate and delay packets.

const bytes = (text: string): Uint8Array => textCodec.encode(text);
const text = (payload: Uint8Array): string => textCodec.decode(payload);

interface Server {
  readonly rpc: Rpc;
  readonly accepted: Connection[];
}

/** Starts a server at `server:1`. */
async function serve(world: World): Promise<Server> {
  const { transport, clock, scheduler } = world.process("server");
  const rpc = createRpc({ clock, scheduler });
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection): void => {
    accepted.push(connection);
    rpc.serve(connection);
  };
  await world.runUntilSettled(transport.listen({ address: "server:1", onConnection }));
  return { rpc, accepted };
}

async function connect(world: World, name: string): Promise<RpcClient> {
  const { transport, clock, scheduler } = world.process(name);
  const rpc = createRpc({ clock, scheduler });
  return rpc.client(await transport.connect("server:1", { timeoutMs: 60_000 }));
}

describe("scenarios from the Rust Octopii", () => {
  it("reuses one connection for many calls", async () => {
    const world = createSimulation({ seed: 1 });
    const { rpc, accepted } = await serve(world);
    rpc.router.handle(bytesMethod("echo"), (payload) => payload);
    const client = await world.runUntilSettled(connect(world, "client"));
    for (let i = 0; i < 50; i++)
      expect(
        text(await world.runUntilSettled(client.call(bytesMethod("echo"), bytes(`${i}`)))),
      ).toBe(`${i}`);
    expect(accepted).toHaveLength(1);
  });

  it("times out after 300 ms, discards the late response and recovers", async () => {
    const world = createSimulation({ seed: 2 });
    const { rpc } = await serve(world);
    let isSlow = true;
    rpc.router.handle(bytesMethod("work"), async (payload) => {
      if (isSlow)
        await new Promise<void>((resolve) =>
          world.process("server").scheduler.setTimer(1_000, resolve),
        );
      return payload;
    });
    const client = await world.runUntilSettled(connect(world, "client"));
    const startedAt = world.now();
    const late = await world.runUntilSettled(
      rejection(client.call(bytesMethod("work"), bytes("slow"), { timeoutMs: 300 })),
    );
    expect(late).toMatchObject({ code: "OCTOPII_RPC_DEADLINE_EXCEEDED", outcome: "unknown" });
    expect(world.now() - startedAt).toBeGreaterThanOrEqual(300);
    expect(world.now() - startedAt).toBeLessThan(310);
    isSlow = false;
    expect(
      text(
        await world.runUntilSettled(
          client.call(bytesMethod("work"), bytes("quick"), { timeoutMs: 300 }),
        ),
      ),
    ).toBe("quick");
    await world.runFor(1_500);
    expect(
      text(
        await world.runUntilSettled(
          client.call(bytesMethod("work"), bytes("after the late response")),
        ),
      ),
    ).toBe("after the late response");
  });

  it("delivers one-way messages with the sender's identity", async () => {
    const world = createSimulation({ seed: 3 });
    const { rpc } = await serve(world);
    const received: string[] = [];
    rpc.router.onOneWay(
      bytesOneWay("heartbeat"),
      (payload, { peer }) => void received.push(`${peer.name}: ${text(payload)}`),
    );
    const client = await world.runUntilSettled(connect(world, "client"));
    for (let i = 0; i < 100; i++)
      expect(client.notify(bytesOneWay("heartbeat"), bytes(`${i}`))).toBe(true);
    await world.runUntil(() => received.length === 100);
    expect(received).toEqual(Array.from({ length: 100 }, (_, i) => `client: ${i}`));
  });

  it("completes 1,000 calls while another on the same connection is stuck", async () => {
    const world = createSimulation({ seed: 4 });
    const { rpc } = await serve(world);
    rpc.router.handle(bytesMethod("stuck"), () => new Promise<never>(() => undefined));
    rpc.router.handle(bytesMethod("echo"), (payload) => payload);
    const client = await world.runUntilSettled(connect(world, "client"));
    const stuck = rejection(client.call(bytesMethod("stuck"), bytes(""), { timeoutMs: 5_000 }));
    const calls = Array.from({ length: 1_000 }, (_, i) =>
      client.call(bytesMethod("echo"), bytes(`${i}`), { timeoutMs: 1_000 }),
    );
    expect((await world.runUntilSettled(Promise.all(calls))).map(text)).toEqual(
      Array.from({ length: 1_000 }, (_, i) => `${i}`),
    );
    expect(await world.runUntilSettled(stuck)).toMatchObject({
      code: "OCTOPII_RPC_DEADLINE_EXCEEDED",
    });
  });
});

/** The result of one call in the stress test. */
interface Outcome {
  readonly id: string;
  readonly outcome: "succeeded" | "failed" | "unknown";
}

/**
 * Runs 8 clients × 30 calls. Every tenth call closes a connection, and the handler is repeatedly
 * added and removed.
 */
async function runStressTest(
  seed: number,
  network: LinkOptions,
): Promise<{ outcomes: Outcome[]; executed: Map<string, number>; rpc: Rpc }> {
  const world = createSimulation({ seed, network, transport: { idleTimeoutMs: 2_000 } });
  const { rpc, accepted } = await serve(world);
  const executed = new Map<string, number>();
  const handler = (payload: Uint8Array): Uint8Array => {
    const id = text(payload);
    executed.set(id, (executed.get(id) ?? 0) + 1);
    return payload;
  };
  const { scheduler } = world.process("server");
  let isFinished = false;
  let isRegistered = false;
  const flap = (): void => {
    if (isRegistered) rpc.router.remove("work");
    else rpc.router.handle(bytesMethod("work"), handler);
    isRegistered = !isRegistered;
    if (!isFinished) scheduler.setTimer(isRegistered ? 40 : 10, flap);
  };
  flap();
  const outcomes: Outcome[] = [];
  const run = async (name: string): Promise<void> => {
    let client = await connect(world, name);
    for (let i = 0; i < 30; i++) {
      const id = `${name}/${i}`;
      const call = client.call(bytesMethod("work"), bytes(id), { timeoutMs: 300 });
      if (i % 10 === 9) accepted[i % accepted.length]?.close(1, "dropped on purpose");
      const outcome = await call.then(
        (response) => {
          expect(text(response)).toBe(id);
          return "succeeded" as const;
        },
        (error: unknown) => (isRpcError(error) ? error.outcome : "unknown"),
      );
      outcomes.push({ id, outcome });
      if (outcome !== "succeeded") {
        client.connection.close(0, "again");
        client = await connect(world, `${name}-${i}`);
      }
    }
  };
  const clients = Array.from({ length: 8 }, (_, i) => run(`client-${i}`));
  await world.runUntilSettled(Promise.all(clients), { withinMs: 600_000, maxEvents: 5_000_000 });
  isFinished = true;
  await world.runFor(5_000);
  return { outcomes, executed, rpc };
}

describe("a stress test of 8 × 30 calls", () => {
  it.each([1, 2, 3])(
    "reports accurate outcomes with 20% loss, disconnects and handler churn (seed %i)",
    async (seed) => {
      const { outcomes, executed, rpc } = await runStressTest(seed, {
        minDelayMs: 1,
        meanDelayMs: 5,
        lossPerMillion: 200_000,
        duplicatePerMillion: 50_000,
      });
      expect(outcomes).toHaveLength(240);
      const succeeded = outcomes.filter(({ outcome }) => outcome === "succeeded");
      expect(succeeded.length).toBeGreaterThanOrEqual(50);
      for (const { id } of succeeded) expect(executed.get(id)).toBe(1);
      for (const { id, outcome } of outcomes)
        if (outcome === "failed") expect(executed.get(id)).toBeUndefined();
      for (const times of executed.values()) expect(times).toBe(1);
      expect(new Set(outcomes.map(({ outcome }) => outcome)).size).toBeGreaterThan(1);
      expect(rpc.stats()).toMatchObject({ runningHandlers: 0, malformedStreams: 0 });
    },
  );
});
