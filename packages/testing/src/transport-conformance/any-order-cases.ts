import assert from "node:assert/strict";
import type { Connection, Stream } from "@octopii/interfaces";
import type { CaseTable } from "./case-table.js";
import type { Lab } from "./lab.js";
import { StreamProbe } from "./stream-probe.js";

const rounds = 12;
const stepsPerRound = 400;
/** More than that at once are given up, the oldest first, so that a transport of low limits has room. */
const maxStreams = 40;

/** Numbers below a bound, the same in every run (xorshift32). */
function dice(seed: number): (bound: number) => number {
  let state = Math.imul(seed + 1, 0x9e3779b1) >>> 0;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % bound;
  };
}

/** Does something to a stream that its owner may do at any time, whatever has happened to it. */
function meddle(stream: Stream, roll: (bound: number) => number): void {
  const step = roll(16);
  if (step < 7) {
    try {
      stream.write(new Uint8Array(roll(3) === 0 ? roll(9_000) : roll(100)));
    } catch (error) {
      // Its direction is over, or its owner never listened to `false`: what a transport has to say to that is no failure of the case.
      assert.ok(error instanceof Error);
    }
  } else if (step < 12) stream.read();
  else if (step < 14) stream.end();
  else if (step < 15) stream.reset(roll(100));
  else stream.stop(roll(100));
}

async function anyOrder(lab: Lab): Promise<void> {
  const listener = await lab.listen();
  for (let round = 0; round < rounds; round += 1) {
    const roll = dice(round);
    const pair = await lab.pairAt(listener.address);
    const ends: readonly Connection[] = [pair.client, pair.server];
    const all: StreamProbe[] = [];
    const current: StreamProbe[] = [];
    const take = (stream: Stream): void => {
      const probe = new StreamProbe(stream, roll(3) > 0);
      all.push(probe);
      current.push(probe);
    };
    for (const end of ends) end.onStream = take;
    const over: string[] = [];
    for (const end of ends) void end.closed.then(({ by, reason }) => over.push(`${by}: ${reason}`));
    for (let step = 0; step < stepsPerRound; step += 1) {
      const choice = roll(8);
      const probe = current[roll(Math.max(1, current.length))];
      if (choice === 0)
        take((ends[roll(2)] as Connection).openStream("any", { unidirectional: roll(2) === 0 }));
      else if (choice === 1) await lab.pause(roll(3) / 2);
      else if (probe !== undefined) meddle(probe.stream, roll);
      for (const { stream } of current.splice(0, Math.max(0, current.length - maxStreams))) {
        stream.reset(1);
        stream.stop(1);
      }
      assert.deepEqual(
        over,
        [],
        `round ${round}, step ${step}: the connection was lost by an ordinary use of its streams`,
      );
    }
    pair.client.close(0, "");
    await lab.within(
      Promise.all(all.map(({ closed }) => closed)),
      `the close of every stream of round ${round}`,
    );
    await lab.pause(1);
    for (const probe of all)
      assert.deepEqual([probe.closes, probe.late], [1, 0], "onClose comes once, and last");
  }
}

/** Cases about what nobody thought of. */
export const anyOrderCases: CaseTable = {
  "streams can be used in any order": anyOrder,
};
