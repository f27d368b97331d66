import assert from "node:assert/strict";
import type { Connection, Stream } from "@octopii/interfaces";
import type { CaseTable } from "./harness.ts";
import { StreamProbe } from "./stream-probe.ts";

const rounds = 12;
const stepsPerRound = 400;
/** Beyond this count the oldest streams are aborted, to suit transports with low stream limits. */
const maxStreams = 40;

/** Returns a deterministic generator of integers below a bound (xorshift32). */
function createGenerator(seed: number): (bound: number) => number {
  let state = Math.imul(seed + 1, 0x9e3779b1) >>> 0;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % bound;
  };
}

/** Performs a random operation that the owner may call in any stream state. */
function performRandomOperation(stream: Stream, draw: (bound: number) => number): void {
  const step = draw(16);
  if (step < 7) {
    try {
      stream.write(new Uint8Array(draw(3) === 0 ? draw(9_000) : draw(100)));
    } catch (error) {
      // Throwing is correct if the sending side has finished or back-pressure was ignored.
      assert.ok(error instanceof Error);
    }
  } else if (step < 12) stream.read();
  else if (step < 14) stream.end();
  else if (step < 15) stream.reset(draw(100));
  else stream.stop(draw(100));
}

/** Cases that run random sequences of stream operations. */
export const randomOperationCases: CaseTable = {
  async "survives stream operations in any order"(harness) {
    const listener = await harness.listen();
    for (let round = 0; round < rounds; round += 1) {
      const draw = createGenerator(round);
      const pair = await harness.pairAt(listener.address);
      const ends: readonly Connection[] = [pair.client, pair.server];
      const all: StreamProbe[] = [];
      const current: StreamProbe[] = [];
      const take = (stream: Stream): void => {
        const probe = new StreamProbe(stream, draw(3) > 0);
        all.push(probe);
        current.push(probe);
      };
      for (const end of ends) end.onStream = take;
      const closeReasons: string[] = [];
      for (const end of ends)
        void end.closed.then(({ by, reason }) => closeReasons.push(`${by}: ${reason}`));
      for (let step = 0; step < stepsPerRound; step += 1) {
        const choice = draw(8);
        const probe = current[draw(Math.max(1, current.length))];
        if (choice === 0)
          take((ends[draw(2)] as Connection).openStream("any", { unidirectional: draw(2) === 0 }));
        else if (choice === 1) await harness.sleep(draw(3) / 2);
        else if (probe !== undefined) performRandomOperation(probe.stream, draw);
        for (const { stream } of current.splice(0, Math.max(0, current.length - maxStreams))) {
          stream.reset(1);
          stream.stop(1);
        }
        assert.deepEqual(
          closeReasons,
          [],
          `round ${round}, step ${step}: valid stream operations closed the connection`,
        );
      }
      pair.client.close(0, "");
      await harness.expectFinalClose(all, 1);
    }
  },
};
