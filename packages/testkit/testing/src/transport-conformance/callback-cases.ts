import assert from "node:assert/strict";
import type { Stream } from "@octopii/interfaces";
import { type CaseTable, Inbox } from "./harness.ts";
import type { StreamProbe } from "./stream-probe.ts";

/** Detects callbacks that run inside a call by the owner or inside another callback. */
class ReentrancyGuard {
  readonly violations: string[] = [];
  #calls: string[] = [];
  #callbacks: string[] = [];

  /** Wraps a call from the owner to the transport. */
  call<T>(name: string, run: () => T): T {
    this.#calls.push(name);
    try {
      return run();
    } finally {
      this.#calls.pop();
    }
  }

  /** Wraps a callback from the transport to the owner. */
  callback<A extends unknown[]>(name: string, run: (...values: A) => void): (...values: A) => void {
    return (...values) => {
      const around = this.#calls.at(-1) ?? this.#callbacks.at(-1);
      if (around !== undefined) this.violations.push(`${name} was called from inside ${around}`);
      const outer = this.#calls;
      this.#calls = [];
      this.#callbacks.push(name);
      try {
        run(...values);
      } finally {
        this.#callbacks.pop();
        this.#calls = outer;
      }
    };
  }
}

/** Guards all callbacks of a stream. Reads, and optionally echoes and ends, inside `onReadable`. */
function guardStream(
  guard: ReentrancyGuard,
  stream: Stream,
  shouldEcho: boolean,
  closes: Inbox<Stream>,
): void {
  stream.onReadable = guard.callback("onReadable", () => {
    for (
      let chunk = guard.call("read", () => stream.read());
      chunk !== null;
      chunk = guard.call("read", () => stream.read())
    ) {
      const piece = chunk;
      if (shouldEcho) guard.call("write", () => stream.write(piece));
    }
    if (stream.ended && shouldEcho) guard.call("end", () => stream.end());
  });
  stream.onDrain = guard.callback("onDrain", () => undefined);
  stream.onClose = guard.callback("onClose", () => closes.put(stream));
}

/** Cases for the timing of callbacks. */
export const callbackCases: CaseTable = {
  async "never runs a callback inside a call or another callback"(harness) {
    const guard = new ReentrancyGuard();
    const { client, server } = await harness.pair();
    // Six opened ends and two accepted echo ends must close. The transport need not deliver the
    // other streams to the peer.
    const closes = new Inbox<Stream>();
    const echoes = new Inbox<Stream>();
    const onStream = guard.callback("onStream", (stream: Stream) => {
      const isEcho = stream.protocol === "echo";
      guardStream(guard, stream, isEcho, closes);
      if (isEcho) echoes.put(stream);
    });
    for (const connection of [client, server]) connection.onStream = onStream;
    for (const connection of [client, server]) {
      const echo = guard.call("openStream", () => connection.openStream("echo"));
      guardStream(guard, echo, false, closes);
      guard.call("write", () => echo.write(new Uint8Array(100_000)));
      guard.call("end", () => echo.end());
      const dropped = guard.call("openStream", () => connection.openStream("dropped"));
      guardStream(guard, dropped, false, closes);
      guard.call("reset", () => dropped.reset(1));
      guard.call("stop", () => dropped.stop(1));
      const lost = guard.call("openStream", () => connection.openStream("lost"));
      guardStream(guard, lost, false, closes);
      guard.call("write", () => lost.write(new Uint8Array(10)));
    }
    await harness.withTimeout(echoes.take(2), "both echo streams to be accepted");
    await harness.sleep();
    guard.call("close", () => client.close(1, "done"));
    await harness.withTimeout(closes.take(8), "all streams to close");
    await harness.sleep();
    assert.deepEqual(guard.violations, []);
  },

  async "defers onClose when close() is called from a callback"(harness) {
    const pair = await harness.pair();
    const { opener, acceptor } = await harness.open(pair);
    let depth = 0;
    let nested = 0;
    acceptor.stream.onReadable = () => {
      depth += 1;
      pair.server.close(8, "from a callback");
      depth -= 1;
    };
    const onClose = acceptor.stream.onClose;
    acceptor.stream.onClose = (close) => {
      nested = Math.max(nested, depth);
      onClose?.(close);
    };
    opener.writeText("close, please");
    await harness.expectClose(acceptor, { by: "connection", code: 8 });
    await harness.expectClose(opener, { by: "connection", code: 8 });
    assert.equal(nested, 0, "onClose was called from inside close");
  },

  async "calls onClose exactly once, and last"(harness) {
    const pair = await harness.pair();
    const endings = ["end", "reset", "connection"] as const;
    const probes: StreamProbe[] = [];
    for (const ending of endings) {
      const { opener, acceptor } = await harness.open(pair);
      probes.push(opener, acceptor);
      opener.writeText("x");
      if (ending === "end") for (const probe of [opener, acceptor]) probe.stream.end();
      if (ending === "reset") for (const probe of [opener, acceptor]) probe.stream.reset(2);
    }
    await harness.sleep();
    pair.client.close(0, "");
    await harness.expectFinalClose(probes);
  },

  /** The harness checks that closed peers and failed attempts cause no unhandled rejection. */
  async "leaves no rejection unhandled"(harness) {
    const listener = await harness.listen();
    const pair = await harness.pairAt(listener.address);
    const abandoned = pair.client.openStream("abandoned");
    abandoned.write(new Uint8Array(1_000_000));
    const controller = new AbortController();
    const attempts = [
      harness.connectToUnreachable({
        signal: controller.signal,
      }),
      harness.connectToUnreachable({ timeoutMs: 20 }),
    ];
    const outcomes = Promise.allSettled(attempts);
    await harness.sleep(5);
    controller.abort(new Error("aborted by the test"));
    await harness.withTimeout(harness.fixture.server.close(), "close() of the server");
    const settled = await harness.withTimeout(outcomes, "both attempts");
    assert.deepEqual(
      settled.map((outcome) => outcome.status),
      ["rejected", "rejected"],
    );
    await harness.withTimeout(pair.client.closed, "closed at the client");
  },
};
