import type { Connection, Stream, Transport } from "@octopii/interfaces";
import { describe, expect, test } from "vitest";
import { createSimulation } from "../../src/index.js";
import {
  refusalReason,
  type TransportNeeds,
  testTransport,
} from "../../src/transport-conformance/index.js";

const identity = (name: string) => ({ name, cluster: null, nodeId: null });

/** A transport with one bug: `breakStream` and `breakConnection` spoil what the sound one makes. */
interface Bug {
  readonly breakStream?: (stream: Stream) => void;
  readonly breakConnection?: (connection: Connection) => void;
  /** What a refusal tells in place of its reason. */
  readonly otherReason?: string;
  /** `connect` waits for as long as it likes. */
  readonly ignoresTimeout?: true;
}

function spoil(connection: Connection, bug: Bug): Connection {
  const openStream = connection.openStream.bind(connection);
  connection.openStream = (protocol, options) => {
    const stream = openStream(protocol, options);
    bug.breakStream?.(stream);
    return stream;
  };
  bug.breakConnection?.(connection);
  return connection;
}

function spoiled(transport: Transport, bug: Bug): Transport {
  return {
    listen: (options) =>
      transport.listen({
        ...options,
        onConnection: (connection) => options.onConnection(spoil(connection, bug)),
      }),
    connect: async (address, { signal, timeoutMs } = {}) => {
      const options = {
        ...(signal && { signal }),
        ...(timeoutMs !== undefined && !bug.ignoresTimeout && { timeoutMs }),
      };
      return spoil(await transport.connect(address, options), bug);
    },
    close: () => transport.close(),
  };
}

const patience = (idleTimeoutMs: number | null) =>
  idleTimeoutMs === null ? {} : { idleTimeoutMs };

/** Calls a stream's owner a moment after it has given something up. */
const callLate = (
  stream: Stream,
  giveUp: "stop" | "reset",
  callback: "onReadable" | "onDrain",
): void => {
  const original = stream[giveUp].bind(stream);
  stream[giveUp] = (code) => {
    original(code);
    queueMicrotask(() => stream[callback]?.());
  };
};

/** Has the streams that the peer opens spoiled, too. */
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

/** The names of the cases that fail. @param only - those to run; all of them by default. */
async function failures(bug: Bug, only?: readonly string[]): Promise<string[]> {
  const failed: string[] = [];
  const make = (seed: number) => {
    const world = createSimulation({ seed });
    const factory = async ({ idleTimeoutMs }: TransportNeeds) => ({
      server: spoiled(
        world.process("server", { transport: patience(idleTimeoutMs) }).transport,
        bug,
      ),
      client: spoiled(
        world.process("client", { transport: patience(idleTimeoutMs) }).transport,
        bug,
      ),
      listenAddress: "server:0",
      unreachableAddress: "nobody:1",
      stranger: {
        transport: world.process("stranger", {
          identify: () => ({ accepted: false, reason: bug.otherReason ?? refusalReason }),
        }).transport,
        listenAddress: "stranger:0",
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

/** Keeps stray rejections from the test runner, which takes them for failures of its own. */
async function unwatched<T>(body: () => Promise<T>): Promise<T> {
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection");
  const ignore = (): void => undefined;
  process.on("unhandledRejection", ignore);
  try {
    return await body();
  } finally {
    // The process tells of the last ones a turn later.
    await new Promise(setImmediate);
    process.off("unhandledRejection", ignore);
    for (const listener of listeners) process.on("unhandledRejection", listener);
  }
}

const bugs: Readonly<Record<string, { readonly bug: Bug; readonly seenBy: string }>> = {
  "write never says wait": {
    bug: {
      breakStream: (stream) => {
        const write = stream.write.bind(stream);
        stream.write = (bytes) => write(bytes) || true;
      },
    },
    seenBy: "a writer waits for its reader",
  },
  "one byte is wrong": {
    bug: {
      breakStream: (stream) => {
        const write = stream.write.bind(stream);
        stream.write = (bytes) =>
          write(bytes.map((byte, index) => (index === 1_000 ? byte ^ 1 : byte)));
      },
    },
    seenBy: "bytes arrive complete and in order",
  },
  "onClose comes from inside reset": {
    bug: {
      breakStream: (stream) => {
        const stop = stream.stop.bind(stream);
        stream.stop = (code) => {
          stop(code);
          stream.onClose?.({ error: { by: "local", code } });
        };
      },
    },
    seenBy: "callbacks never come from inside a call or another callback",
  },
  "the reason of a close is lost": {
    bug: {
      breakConnection: (connection) => {
        const close = connection.close.bind(connection);
        connection.close = (code) => close(code, "");
      },
    },
    seenBy: "the code and reason of a close reach the peer",
  },
  "an end also ends the other direction": {
    bug: {
      breakStream: (stream) => {
        const end = stream.end.bind(stream);
        stream.end = () => {
          end();
          stream.stop(0);
        };
      },
    },
    seenBy: "one direction ends while the other goes on",
  },
  "a reset is told only when both directions are over": {
    bug: {
      breakConnection: (connection) =>
        breakIncoming(
          connection,
          (stream) => void Object.defineProperty(stream, "resetCode", { value: null }),
        ),
    },
    seenBy: "a reset reaches a reader whose own direction goes on",
  },
  "timeoutMs of connect is ignored": {
    bug: { ignoresTimeout: true },
    seenBy: "connecting to nobody ends by its timeoutMs",
  },
  "the credit for streams never grows": {
    bug: {
      breakConnection: (connection) => {
        const openStream = connection.openStream.bind(connection);
        let left = 400;
        connection.openStream = (protocol, options) => {
          const stream = openStream(protocol, options);
          left -= 1;
          // The stream waits for ever: its owner hears nothing.
          if (left < 0)
            for (const name of ["onClose", "onReadable"])
              Object.defineProperty(stream, name, { get: () => null, set: () => undefined });
          return stream;
        };
      },
    },
    seenBy: "streams can be opened for as long as the connection lives",
  },
  "the window of the connection never grows": {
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
    seenBy: "bytes can be sent for as long as the connection lives",
  },
  "the silence of a peer is not noticed": {
    bug: {
      breakConnection: (connection) => {
        const closed = connection.closed.then((close) =>
          close.by === "timeout" ? new Promise<never>(() => undefined) : close,
        );
        Object.defineProperty(connection, "closed", { value: closed });
      },
    },
    seenBy:
      "a peer that falls silent is noticed at both ends, and one that has nothing to say is not lost",
  },
  "onReadable comes after stop": {
    bug: {
      breakConnection: (connection) =>
        breakIncoming(connection, (stream) => callLate(stream, "stop", "onReadable")),
    },
    seenBy: "nothing comes of what was given up",
  },
  "onDrain comes after reset": {
    bug: { breakStream: (stream) => callLate(stream, "reset", "onDrain") },
    seenBy: "a reset ends the wait for room",
  },
  "the reason of a refusal is lost": {
    bug: { otherReason: "no" },
    seenBy: "a dialer that its peer refuses learns why in details.refusal",
  },
};

describe("the suite finds a transport's bugs", () => {
  test("and none in a sound one", async () => {
    expect(await failures({})).toEqual([]);
  });

  for (const [name, { bug, seenBy }] of Object.entries(bugs)) {
    test(name, async () => {
      expect(await unwatched(() => failures(bug, [seenBy]))).toEqual([seenBy]);
    });
  }

  test("a rejection that nobody handles", async () => {
    const bug: Bug = {
      breakConnection: (connection) =>
        void connection.closed.then(() => Promise.reject(new Error("stray"))),
    };
    // The process tells of it so late that the next case fails for it.
    const cases = ["onClose comes once, and nothing after it", "no rejection goes unhandled"];
    expect(await unwatched(() => failures(bug, cases))).toContain("no rejection goes unhandled");
  });
});
