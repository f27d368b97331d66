import assert from "node:assert/strict";
import type { CaseTable } from "./case-table.js";
import type { Lab } from "./lab.js";

/** What a peer's silence has to be, at least, in these cases. Long enough that a busy machine does not take a pause of its own for it. */
export const silenceMs = 1_500;

async function silentPeer(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  const { opener, acceptor } = await lab.open(pair);
  // Owners that have nothing to say are no silence.
  await lab.pause(silenceMs * 1.5);
  assert.equal(
    opener.closes + acceptor.closes,
    0,
    "a connection on which nobody spoke was lost though both ends live",
  );
  const { cut } = lab.fixture;
  assert.ok(cut !== undefined, "the factory was told of `idleTimeoutMs`, and gave no `cut`");
  cut();
  opener.say("anybody there?");
  const patience = Math.max(lab.config.waitMs, silenceMs * 4);
  for (const connection of [pair.client, pair.server]) {
    const { by } = await lab.within(
      connection.closed,
      "the end of a connection whose peer fell silent",
      patience,
    );
    assert.equal(by, "timeout");
  }
  for (const probe of [opener, acceptor]) {
    assert.equal(
      (await lab.within(probe.closed, "the end of its streams")).error?.by,
      "connection",
    );
  }
}

/** Cases for which the fixture has short patience, and a network that can be cut. */
export const silenceCases: CaseTable = {
  "a peer that falls silent is noticed at both ends, and one that has nothing to say is not lost":
    silentPeer,
};
