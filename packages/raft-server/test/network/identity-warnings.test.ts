import type { Connection, Logger, PeerIdentity, Transport } from "@octopii/interfaces";
import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { PeerLink } from "../../src/network/peers/peer-link.ts";
import {
  createEmptyKnownPeers,
  drainMicrotasks,
  encodeHandshakeBytes,
  ScriptedConnection,
} from "../support/scripted-connection.ts";

/** The result of a dial: an error, or the identity of the peer that accepted. */
type Outcome = Error | PeerIdentity;

const node2: PeerIdentity = { name: "node-2", cluster: "test", nodeId: 2 };
const rejected = (by: "local" | "remote", reason: string): Error =>
  Object.assign(new Error("rejected"), { details: { rejection: { by, reason } } });
const unreachable = (): Error =>
  Object.assign(new Error("connect timed out"), {
    code: "OCTOPII_TRANSPORT_UNREACHABLE",
    details: { address: "a" },
  });

class Harness {
  readonly time = createManualTime();
  readonly warnings: string[] = [];
  readonly outcomes: Outcome[] = [];
  dials = 0;
  #connection: ScriptedConnection | null = null;
  readonly #link: PeerLink;

  constructor() {
    const note = (_fields: object, message: string): number => this.warnings.push(message);
    const noop = (): void => undefined;
    const logger = {
      trace: noop,
      debug: noop,
      info: noop,
      warn: note,
      error: note,
    } as Logger;
    const transport = { connect: () => this.#connect() } as unknown as Transport;
    const { clock, scheduler } = this.time;
    const dependencies = { transport, clock, scheduler, random: createRandom(1), logger };
    const observer = {
      admit: () => true,
      findOtherAddress: () => undefined,
      dialed: noop,
      disconnected: noop,
      isAddressOf: () => false,
    };
    this.#link = new PeerLink(
      2,
      { id: 1, incarnation: 7, knownPeers: createEmptyKnownPeers() },
      { ...dependencies, backoff: { minMs: 100, maxMs: 2_000 } },
      observer,
    );
    this.#link.moveTo("10.0.0.2:7001");
  }

  /** Makes the link dial once per outcome, advancing the clock past each backoff. */
  async dial(...outcomes: Outcome[]): Promise<void> {
    for (const outcome of outcomes) {
      this.outcomes.push(outcome);
      void this.#link.connection;
      await drainMicrotasks();
      this.time.advance(2_000);
    }
    expect(this.outcomes).toEqual([]);
  }

  /** Closes the connection from the remote side, which makes the link dial at once. */
  async disconnect(redial: Outcome): Promise<void> {
    this.outcomes.push(redial);
    this.#connection?.disconnect({ by: "remote", code: 0, reason: "" });
    await drainMicrotasks();
    this.time.advance(2_000);
  }

  async #connect(): Promise<Connection> {
    this.dials += 1;
    const outcome = this.outcomes.shift();
    if (outcome instanceof Error) throw outcome;
    if (outcome === undefined) throw new Error("unexpected dial");
    this.#connection = new ScriptedConnection(outcome, encodeHandshakeBytes("accept", 9, 0));
    return this.#connection;
  }
}

describe("PeerLink identity warnings", () => {
  it("warns once about a rejected identity, with the side, reason and remedy", async () => {
    const harness = new Harness();
    const reason = "TLS alert 48, unknown authority";
    await harness.dial(
      rejected("remote", reason),
      rejected("remote", reason),
      rejected("remote", reason),
      rejected("remote", reason),
    );
    expect(harness.warnings).toEqual([
      expect.stringMatching(
        /^Node 2 at 10\.0\.0\.2:7001 rejected the identity of this node: TLS alert 48, unknown authority\. .*certificate.*\.$/,
      ),
    ]);
    await harness.dial(rejected("local", reason), rejected("local", reason));
    expect(harness.warnings.slice(1)).toEqual([
      expect.stringMatching(
        /^This node rejected the identity of node 2 at 10\.0\.0\.2:7001: TLS alert 48, unknown authority\. /,
      ),
    ]);
    expect(harness.dials).toBe(6);
  });

  it("repeats a warning only after a successful connection", async () => {
    const harness = new Harness();
    await harness.dial(rejected("remote", "expired"), rejected("remote", "expired"), node2);
    await harness.disconnect(rejected("remote", "expired"));
    await harness.dial(rejected("remote", "expired"));
    expect(harness.warnings).toHaveLength(2);
  });

  it("warns if another node responds at the peer's address", async () => {
    const harness = new Harness();
    const node3 = { ...node2, name: "node-3", nodeId: 3 };
    await harness.dial(node3, node3);
    expect(harness.warnings).toEqual([
      expect.stringMatching(
        /^This node rejected .* node 2 at 10\.0\.0\.2:7001: .*node-3.*\. .*members/,
      ),
    ]);
  });

  it("strips control characters from the reason and truncates it", async () => {
    const harness = new Harness();
    await harness.dial(
      rejected("remote", `x\r\n2030-01-01 info \u001b[2J\u2028${"y".repeat(5_000)}`),
    );
    expect(harness.warnings[0]).not.toMatch(/[\p{Cc}\u2028]/u);
    expect(harness.warnings[0]?.length).toBeLessThan(1_000);
  });

  it("does not report an unreachable peer as a rejection", async () => {
    const harness = new Harness();
    await harness.dial(unreachable(), unreachable(), unreachable());
    expect(harness.warnings).toEqual(["Peer is unreachable"]);
    expect(harness.dials).toBe(3);
  });

  it("bounds the number of distinct warnings per peer", async () => {
    const harness = new Harness();
    for (let i = 0; i < 100; i++) await harness.dial(rejected("remote", `reason ${i}`));
    expect(harness.warnings.length).toBeGreaterThan(1);
    expect(harness.warnings.length).toBeLessThan(20);
    expect(harness.dials).toBe(100);
  });
});
