import type { Connection, Stream, Transport } from "@octopii/interfaces";
import { describe, expect, test } from "vitest";
import { createSimulation } from "../../src/index.ts";
import {
  rejectionReason,
  type TransportRequirements,
  testTransport,
} from "../../src/transport-conformance/index.ts";
import { createPeerFactory, identify } from "../memory-transport/peer-factory.ts";

const identity = (name: string) => ({ name, cluster: "test", nodeId: null });

/** A bug to inject into a correct transport. */
interface Bug {
  readonly breakStream?: (stream: Stream) => void;
  readonly breakConnection?: (connection: Connection) => void;
  /** Replaces the reason of an identity rejection. */
  readonly otherReason?: string;
  /** The side that accepts forged identities. */
  readonly trustsAll?: "server" | "client";
  /** Makes `connect()` ignore `timeoutMs`. */
  readonly ignoresTimeout?: true;
}

function injectBug(connection: Connection, bug: Bug): Connection {
  const openStream = connection.openStream.bind(connection);
  connection.openStream = (protocol, options) => {
    const stream = openStream(protocol, options);
    bug.breakStream?.(stream);
    return stream;
  };
  bug.breakConnection?.(connection);
  return connection;
}

function createBuggyTransport(transport: Transport, bug: Bug): Transport {
  return {
    listen: (options) =>
      transport.listen({
        ...options,
        onConnection: (connection) => options.onConnection(injectBug(connection, bug)),
      }),
    connect: async (address, { signal, timeoutMs } = {}) => {
      const options = {
        ...(signal && { signal }),
        ...(timeoutMs !== undefined && !bug.ignoresTimeout && { timeoutMs }),
      };
      return injectBug(await transport.connect(address, options), bug);
    },
    close: () => transport.close(),
  };
}

const idleOptions = (idleTimeoutMs: number | null) =>
  idleTimeoutMs === null ? {} : { idleTimeoutMs };

/** Makes the stream run `callback` just after its owner has aborted it. */
const callLate = (
  stream: Stream,
  method: "stop" | "reset",
  callback: "onReadable" | "onDrain",
): void => {
  const original = stream[method].bind(stream);
  stream[method] = (code) => {
    original(code);
    queueMicrotask(() => stream[callback]?.());
  };
};

/** Also injects the bug into incoming streams. */
const breakIncoming = (connection: Connection, breakStream: (stream: Stream) => void): void => {
  let owner: Connection["onStream"] = null;
  const deliver = (stream: Stream): void => {
    breakStream(stream);
    owner?.(stream);
  };
  Object.defineProperty(connection, "onStream", {
    get: () => owner && deliver,
    set: (next: Connection["onStream"]) => {
      owner = next;
    },
  });
};

/** Returns the titles of the cases that fail. `only` restricts which cases run. */
async function failures(bug: Bug, only?: readonly string[]): Promise<string[]> {
  const failed: string[] = [];
  const make = (seed: number) => {
    const world = createSimulation({ seed });
    const create = (name: string, idleTimeoutMs: number | null) => {
      const options = {
        identity: identity(name),
        transport: idleOptions(idleTimeoutMs),
        ...(bug.trustsAll !== name && { identify }),
      };
      return createBuggyTransport(world.process(name, options).transport, bug);
    };
    const factory = async ({ idleTimeoutMs }: TransportRequirements) => ({
      server: create("server", idleTimeoutMs),
      client: create("client", idleTimeoutMs),
      createPeer: createPeerFactory("test", (host, own) =>
        createBuggyTransport(world.process(host, { identity: own }).transport, bug),
      ),
      listenAddress: "server:0",
      unreachableAddress: "unreachable:1",
      rejectingPeer: {
        transport: world.process("rejecting", {
          identify: () => ({ accepted: false, reason: bug.otherReason ?? rejectionReason }),
        }).transport,
        listenAddress: "rejecting:0",
      },
      serverIdentity: identity("server"),
      clientIdentity: identity("client"),
      cut: () => world.network.partition(["server"], ["client"]),
    });
    const sizes = {
      largeBytes: 512 * 1024,
      streamCount: 50,
      streamTotal: 500,
      connectionBytes: 1024 * 1024,
    };
    const options = { scheduler: world.scheduler(), waitMs: 1_000, quietMs: 200, ...sizes };
    return { world, cases: testTransport("bug", factory, options) };
  };
  for (const [index, { name }] of make(0).cases.entries()) {
    const title = name.slice(5);
    if (only?.includes(title) === false) continue;
    const { world, cases } = make(index);
    const { run } = cases[index] as (typeof cases)[number];
    await world.runUntilSettled(run()).catch(() => failed.push(title));
  }
  return failed;
}

/** Hides unhandled rejections from the test runner, which would report them as failures. */
async function ignoreUnhandledRejections<T>(body: () => Promise<T>): Promise<T> {
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  const ignore = (): void => undefined;
  process.on("unhandledRejection", ignore);
  try {
    return await body();
  } finally {
    // Node.js reports the last unhandled rejections one turn later.
    await new Promise(setImmediate);
    process.off("unhandledRejection", ignore);
    for (const listener of listeners) process.on("unhandledRejection", listener);
  }
}

/** Replaces fields of every peer's identity. The value `undefined` removes a field. */
const misreport = (fields: object): Bug => ({
  breakConnection(connection) {
    const value = JSON.parse(JSON.stringify({ ...connection.peer, ...fields }));
    Object.defineProperty(connection, "peer", { value });
  },
});
const clientCase = "reports the role and serial number of each client";
const nodeCase = "reports the ID and serial number of a node, whichever side dials";
const forgeryCase = "rejects a forged identity, whichever side dials";

const bugs: Readonly<Record<string, { readonly bug: Bug; readonly detectedBy: string }>> = {
  "the role is omitted": { bug: misreport({ role: undefined }), detectedBy: clientCase },
  "the role is constant": { bug: misreport({ role: "admin" }), detectedBy: clientCase },
  "the cluster is omitted": { bug: misreport({ cluster: null }), detectedBy: clientCase },
  "the cluster is constant": {
    bug: misreport({ cluster: "test" }),
    detectedBy: "rejects a node of another cluster, or reports its cluster",
  },
  "a client's serial number is omitted": {
    bug: misreport({ serialNumber: undefined }),
    detectedBy: clientCase,
  },
  "a node's serial number is omitted": {
    bug: misreport({ serialNumber: undefined }),
    detectedBy: nodeCase,
  },
  "the serial number is constant": { bug: misreport({ serialNumber: "A1" }), detectedBy: nodeCase },
  "the node ID is omitted": { bug: misreport({ nodeId: null }), detectedBy: nodeCase },
  "the listener verifies nothing": { bug: { trustsAll: "server" }, detectedBy: forgeryCase },
  "the dialer verifies nothing": { bug: { trustsAll: "client" }, detectedBy: forgeryCase },
  "write never returns false": {
    bug: {
      breakStream: (stream) => {
        const write = stream.write.bind(stream);
        stream.write = (bytes) => write(bytes) || true;
      },
    },
    detectedBy: "applies back-pressure to the opener of a stream",
  },
  "one byte is corrupted": {
    bug: {
      breakStream: (stream) => {
        const write = stream.write.bind(stream);
        stream.write = (bytes) =>
          write(bytes.map((byte, index) => (index === 1_000 ? byte ^ 1 : byte)));
      },
    },
    detectedBy: "delivers bytes completely and in order",
  },
  "onClose runs inside stop": {
    bug: {
      breakStream: (stream) => {
        const stop = stream.stop.bind(stream);
        stream.stop = (code) => {
          stop(code);
          stream.onClose?.({ error: { by: "local", code } });
        };
      },
    },
    detectedBy: "never runs a callback inside a call or another callback",
  },
  "the close reason is lost": {
    bug: {
      breakConnection: (connection) => {
        const close = connection.close.bind(connection);
        connection.close = (code) => close(code, "");
      },
    },
    detectedBy: "delivers the close code and reason to the peer",
  },
  "end also stops the other direction": {
    bug: {
      breakStream: (stream) => {
        const end = stream.end.bind(stream);
        stream.end = () => {
          end();
          stream.stop(0);
        };
      },
    },
    detectedBy: "keeps one direction open after the other ends",
  },
  "a reset is reported only when both directions have finished": {
    bug: {
      breakConnection: (connection) =>
        breakIncoming(
          connection,
          (stream) =>
            void Object.defineProperty(stream, "resetCode", {
              get: () => null,
              set: () => undefined,
            }),
        ),
    },
    detectedBy: "delivers a reset while the other direction is open",
  },
  "connect ignores timeoutMs": {
    bug: { ignoresTimeout: true },
    detectedBy: "fails to connect to an unreachable address within timeoutMs",
  },
  "stream credit is never replenished": {
    bug: {
      breakConnection: (connection) => {
        const openStream = connection.openStream.bind(connection);
        let left = 400;
        connection.openStream = (protocol, options) => {
          const stream = openStream(protocol, options);
          left -= 1;
          // Simulate a stream that never gets credit: its callbacks never run.
          if (left < 0)
            for (const name of ["onClose", "onReadable"])
              Object.defineProperty(stream, name, { get: () => null, set: () => undefined });
          return stream;
        };
      },
    },
    detectedBy: "replenishes stream credit indefinitely",
  },
  "the connection window is never replenished": {
    bug: {
      breakConnection: (connection) => {
        const openStream = connection.openStream.bind(connection);
        let left = 700 * 1024;
        connection.openStream = (protocol, options) => {
          const stream = openStream(protocol, options);
          const write = stream.write.bind(stream);
          stream.write = (bytes) => {
            left -= bytes.length;
            return left > 0 && write(bytes);
          };
          return stream;
        };
      },
    },
    detectedBy: "replenishes the connection window indefinitely",
  },
  "the idle timeout is never reported": {
    bug: {
      breakConnection: (connection) => {
        const closed = connection.closed.then((close) =>
          close.by === "timeout" ? new Promise<never>(() => undefined) : close,
        );
        Object.defineProperty(connection, "closed", { value: closed });
      },
    },
    detectedBy: "keeps an idle connection open, and times out both ends after a network cut",
  },
  "onReadable runs after stop": {
    bug: {
      breakConnection: (connection) =>
        breakIncoming(connection, (stream) => callLate(stream, "stop", "onReadable")),
    },
    detectedBy: "calls neither onReadable nor onStream after a stop or close",
  },
  "onDrain runs after reset": {
    bug: { breakStream: (stream) => callLate(stream, "reset", "onDrain") },
    detectedBy: "does not call onDrain after a reset",
  },
  "the rejection reason is lost": {
    bug: { otherReason: "no" },
    detectedBy: "sets details.rejection when the listener rejects the dialer",
  },
};

describe("the conformance suite", () => {
  test("passes a correct transport", async () => {
    expect(await failures({})).toEqual([]);
  });

  for (const [name, { bug, detectedBy }] of Object.entries(bugs)) {
    test(`detects that ${name}`, async () => {
      expect(await ignoreUnhandledRejections(() => failures(bug, [detectedBy]))).toEqual([
        detectedBy,
      ]);
    });
  }

  test("detects an unhandled rejection", async () => {
    const bug: Bug = {
      breakConnection: (connection) =>
        void connection.closed.then(() => Promise.reject(new Error("stray"))),
    };
    // Node.js reports the rejection so late that it fails the next case.
    const cases = ["calls onClose exactly once, and last", "leaves no rejection unhandled"];
    expect(await ignoreUnhandledRejections(() => failures(bug, cases))).toContain(
      "leaves no rejection unhandled",
    );
  });
});
