import { createAuthority } from "@octopii/certificates";
import { hashFnv1a } from "@octopii/common";
import {
  createRandom,
  createSimulation,
  type SimulatedProcess,
  type World,
} from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { repairWalrus } from "@octopii/walrus/tools";
import { beforeAll, describe, expect, it } from "vitest";
import {
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeEvent,
} from "../../src/index.ts";
import { createIdentity, createTestNode } from "../support/nodes.ts";

const address = "n1:7000";
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
/** Certificates of three different CAs, all for a cluster named "dev". */
let a: string;
let b: string;
let c: string;

beforeAll(async () => {
  await prepareWalrus();
  const authorities = await Promise.all([1, 2, 3].map(() => createAuthority({ cluster: "dev" })));
  [a = "", b = "", c = ""] = authorities.map(({ certificate }) => certificate);
});

type Image = ReturnType<SimulatedProcess["disk"]["durableImage"]>;

/** A single-node cluster on a simulated disk. */
class Harness {
  readonly world: World;
  process: SimulatedProcess;
  node: Node | null = null;

  constructor(seed = 1) {
    this.world = createSimulation({ seed });
    this.process = this.world.process("n1", {
      identity: { name: "n1", cluster: "dev", nodeId: 1 },
    });
  }

  get image(): Image {
    return this.process.disk.durableImage();
  }

  /** The contents of node.json. */
  get recorded(): Record<string, unknown> {
    return JSON.parse(new TextDecoder().decode(this.image.get("/data/node.json"))) as Record<
      string,
      unknown
    >;
  }

  make(authorities: string | null, onEvent: (event: NodeEvent) => void = () => undefined): Node {
    if (this.process.state === "dead") this.process = this.process.restart();
    const { clock, scheduler, random, fileSystem, transport } = this.process;
    const credentials =
      authorities === null ? {} : { credentials: { certificate: "", privateKey: "", authorities } };
    const options = {
      id: 1,
      cluster: "dev",
      directory: "/data",
      members: [{ id: 1, address }],
      tickMs: 20,
      tuning: { logSegmentBytes: 4_096, reconnectMaxMs: 10 },
      ...credentials,
    };
    this.node = createNode(options, {
      stateMachine: keyValueStore(),
      clock,
      scheduler,
      random,
      fileSystem,
      transport,
      onEvent,
    });
    return this.node;
  }

  async start(authorities: string | null): Promise<void> {
    await this.world.runUntilSettled(this.make(authorities).start());
  }

  /** Starts, writes and closes. */
  async startWriteAndClose(authorities: string | null, writes = 1): Promise<void> {
    await this.start(authorities);
    const kv = keyValueClient(this.node as Node);
    for (let i = 0; i < writes; i++)
      await this.world.runUntilSettled(kv.put(`k${i}`, new Uint8Array(3_000)));
    await this.world.runUntilSettled((this.node as Node).close());
    this.process.kill();
  }

  /** Expects startup to fail without modifying any file. */
  async expectStartupError(
    authorities: string | null,
    code: string,
    pattern: RegExp,
  ): Promise<void> {
    const before = this.image;
    const rejected = this.make(authorities)
      .start()
      .catch((error: unknown) => error);
    const message = expect.stringMatching(pattern);
    expect(await this.world.runUntilSettled(rejected)).toMatchObject({ code, message });
    expect(this.image).toEqual(before);
    expect(this.process.disk.openFiles).toBe(0);
    this.process.kill();
  }

  /** Expects startup to quarantine the files and to wait for a repair. */
  async expectQuarantine(): Promise<void> {
    await this.start(a);
    expect(this.node?.status()).toMatchObject({ isRecovering: true, lastIndex: 0 });
    expect(this.image.has("/data/quarantine/1/node.json")).toBe(true);
  }

  /** Modifies the files while the node is down, as an operator might. */
  tamper(change: (image: Map<string, Uint8Array>) => void): void {
    const image = new Map(this.image);
    change(image);
    this.process.disk.restore(image);
  }
}

const mismatch = "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH";
const logFiles = (image: Image): string[] =>
  [...image.keys()].filter((name) => name.startsWith("/data/log/"));
const fingerprint = expect.stringMatching(/^[0-9a-f]{64}$/);

describe("the CA recorded in a data directory", () => {
  it("rejects a cluster of the same name with another CA", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(a);
    expect(harness.recorded).toMatchObject({
      format: 3,
      clusterVersion: 4,
      cluster: "dev",
      nodeId: 1,
      authorities: [fingerprint],
    });
    await harness.expectStartupError(
      b,
      mismatch,
      /^\/data belongs to node 1 of another cluster named dev: .* If you replaced the CA, start once with both the old and the new one in authorities\.$/,
    );
    await harness.startWriteAndClose(a);
  });

  it("allows replacing the CA after one start with both", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(a);
    await harness.startWriteAndClose(a + b);
    expect(harness.recorded.authorities).toEqual([fingerprint, fingerprint]);
    await harness.startWriteAndClose(b);
    expect(harness.recorded.authorities).toEqual([fingerprint]);
    await harness.expectStartupError(a, mismatch, /another cluster named dev/);
    await harness.expectStartupError(c + a, mismatch, /another cluster named dev/);
  });

  it("rewrites node.json only if the set of CAs changes", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(a + b);
    const before = harness.image.get("/data/node.json");
    const touched = new Set<string>();
    harness.process.disk.faults.hook = (operation, path) => {
      if (path.startsWith("/data/node.json") && path !== "/data/node.json") touched.add(operation);
      return null;
    };
    await harness.startWriteAndClose(b + a + b);
    expect(harness.image.get("/data/node.json")).toEqual(before);
    expect([...touched]).toEqual([]);
    await harness.startWriteAndClose(a + b + c);
    expect(touched).toContain("write");
  });

  it("is recorded at the first start with credentials, and kept on starts without", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(null);
    expect(harness.recorded).not.toHaveProperty("authorities");
    await harness.startWriteAndClose(a);
    expect(harness.recorded.authorities).toEqual([fingerprint]);
    await harness.startWriteAndClose(null);
    expect(harness.recorded.authorities).toEqual([fingerprint]);
    await harness.expectStartupError(b, mismatch, /another cluster named dev/);
  });

  it("stays unchanged when startup fails for another reason", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(a, 3);
    const before = harness.image.get("/data/node.json");
    harness.process.disk.faults.hook = (operation, path) =>
      operation === "read" && path.endsWith(".wal") ? "EIO" : null;
    await expect(harness.start(a + b)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
    expect(harness.image.get("/data/node.json")).toEqual(before);
  });

  it("treats node.json as corrupt if a field is invalid", async () => {
    for (const invalidFields of [
      { authorities: "x" },
      { authorities: [1] },
      { log: 7 },
      { log: "../etc" },
    ]) {
      const harness = new Harness();
      await harness.startWriteAndClose(a);
      harness.tamper((image) =>
        image.set(
          "/data/node.json",
          bytes(JSON.stringify({ ...harness.recorded, ...invalidFields })),
        ),
      );
      await harness.expectQuarantine();
    }
  });

  it("rejects more than 256 CAs", async () => {
    const harness = new Harness();
    await harness.expectStartupError(
      a.repeat(257),
      "OCTOPII_CORE_CONFIGURATION_INVALID",
      /authorities .*257/,
    );
  });
});

describe("the log recorded in a data directory", () => {
  const isShutdownMarker = (name: string): boolean => name.endsWith("closed.mark");
  const isSegment = (name: string): boolean => name.endsWith(".wal");

  it.each([
    ["the whole log is missing", () => true],
    [
      "the segments and the clean shutdown marker are missing",
      (name: string) => isSegment(name) || isShutdownMarker(name),
    ],
    ["the segments of a cleanly closed log are missing", isSegment],
  ] as const)("waits for a repair if %s", async (_what, isGone) => {
    const harness = new Harness();
    await harness.startWriteAndClose(a);
    harness.tamper((image) => {
      for (const name of logFiles(image).filter(isGone)) image.delete(name);
    });
    await harness.expectQuarantine();
  });

  it("quarantines the log of another node", async () => {
    const [harness, other] = [new Harness(1), new Harness(2)];
    await harness.startWriteAndClose(a);
    await other.startWriteAndClose(a);
    harness.tamper((image) => {
      for (const name of logFiles(image)) image.delete(name);
      for (const name of logFiles(other.image))
        image.set(name, other.image.get(name) ?? new Uint8Array(0));
    });
    await harness.expectQuarantine();
  });

  it.each([
    ["quarantines a log that lost data in a repair", 2_000, true],
    ["accepts a log that was repaired without data loss", -30, false],
  ])("%s", async (_what, at, lostData) => {
    const harness = new Harness();
    await harness.startWriteAndClose(a, 3);
    harness.tamper((image) => {
      const [path = ""] = logFiles(image).sort();
      const corrupted = (image.get(path) ?? new Uint8Array(0)).slice();
      const place = at < 0 ? corrupted.length + at : at;
      corrupted[place] = (corrupted[place] ?? 0) ^ 1;
      image.set(path, corrupted);
    });
    harness.process = harness.process.restart();
    const { fileSystem, random } = harness.process;
    const report = await harness.world.runUntilSettled(
      repairWalrus("/data/log", {}, { fileSystem, random }),
    );
    expect(report).toMatchObject({ changed: true, newLogId: lostData ? expect.any(String) : null });
    harness.process.kill();
    if (lostData) await harness.expectQuarantine();
    else await harness.startWriteAndClose(a);
  });

  it("records the log ID before the node can vote", async () => {
    const harness = new Harness();
    const recorded: unknown[] = [];
    const node = harness.make(a, () => recorded.push(harness.recorded.log));
    await harness.world.runUntilSettled(node.start());
    await harness.world.runUntil(() => node.status().role === "leader");
    expect(recorded.length).toBeGreaterThan(0);
    expect(new Set(recorded)).toEqual(new Set([expect.stringMatching(/^[0-9a-f]+$/)]));
  });

  it("records a missing log ID at the next start", async () => {
    const harness = new Harness();
    await harness.startWriteAndClose(a);
    const { log, checksum: _, ...older } = harness.recorded;
    const file = JSON.stringify({ ...older, checksum: hashFnv1a(JSON.stringify(older)) });
    harness.tamper((image) => image.set("/data/node.json", bytes(file)));
    await harness.startWriteAndClose(a);
    expect(harness.recorded.log).toBe(log);
  });

  it("starts after a crash at any point of the first starts", async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 60; seed++) {
      const harness = new Harness(seed);
      for (let starts = 0; starts < 3; starts++) {
        const started = harness.make(a).start();
        let state = "starting";
        started.then(
          () => (state = "started"),
          (error: unknown) => (state = String(error)),
        );
        await harness.world.runFor(
          harness.world.random.fork(`crash ${seed} ${starts}`).uint32() % 12,
        );
        outcomes.add(
          `${state} ${harness.image.has("/data/node.json")} ${harness.image.has("/data/node.json") && "log" in harness.recorded}`,
        );
        harness.process.crash();
      }
      await harness.startWriteAndClose(a);
    }
    // Crashes occurred before node.json existed, before it had the log ID, and afterwards.
    expect(outcomes).toContain("starting false false");
    expect(outcomes).toContain("starting true false");
    expect([...outcomes].filter((outcome) => !/^start(ing|ed) /.test(outcome))).toEqual([]);
    expect([...outcomes].some((outcome) => outcome.endsWith("true true"))).toBe(true);
  });
});

it("gives two nodes different log IDs even if they share a random seed", async () => {
  const world = createSimulation({ seed: 1 });
  const ids = new Set<unknown>();
  for (const id of [1, 2]) {
    const process = world.process(`n${id}`, createIdentity(id));
    await world.runUntilSettled(
      createTestNode(process, id, keyValueStore(), [], {}, { random: createRandom(7) }).start(),
    );
    ids.add(
      JSON.parse(Buffer.from(process.disk.durableImage().get("/data/node.json") ?? []).toString())
        .log,
    );
  }
  expect(ids.size).toBe(2);
});
