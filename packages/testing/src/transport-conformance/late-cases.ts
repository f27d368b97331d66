import assert from "node:assert/strict";
import type { CaseTable } from "./case-table.js";
import type { Lab } from "./lab.js";
import { StreamProbe } from "./stream-probe.js";

/** The end or the reset of the peer's direction, which is the last that happens, is told before the close of the stream. */
async function readableBeforeClose(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  for (const finish of ["end", "reset"] as const) {
    const { opener, acceptor } = await lab.open(pair);
    acceptor.stream.end();
    await lab.within(opener.finished, "the end of the answer");
    const order: string[] = [];
    const { onReadable, onClose } = acceptor.stream;
    acceptor.stream.onReadable = () => {
      onReadable?.();
      order.push(acceptor.stream.ended ? "ended" : `reset ${acceptor.stream.resetCode}`);
    };
    acceptor.stream.onClose = (close) => {
      order.push("closed");
      onClose?.(close);
    };
    if (finish === "end") opener.stream.end();
    else opener.stream.reset(5);
    await lab.within(acceptor.closed, "onClose at the acceptor");
    await lab.pause();
    assert.deepEqual(order, [finish === "end" ? "ended" : "reset 5", "closed"]);
  }
}

/** Whoever gave reading up, or the whole connection, has nothing to read: also where bytes had come in that very turn. */
async function silenceAfterGivingUp(lab: Lab): Promise<void> {
  for (const how of ["stop", "close"] as const) {
    const pair = await lab.pair();
    const pairs = [
      await lab.open(pair, { acceptorReads: false }),
      await lab.open(pair, { acceptorReads: false }),
    ];
    let givenUp = false;
    let late = 0;
    const giveUp = (): void => {
      givenUp = true;
      if (how === "close") pair.server.close(1, "enough");
      else for (const { acceptor } of pairs) acceptor.stream.stop(1);
    };
    const called = (): void => {
      if (givenUp) late += 1;
      else giveUp();
    };
    for (const { acceptor } of pairs) acceptor.stream.onReadable = called;
    pair.server.onStream = called;
    for (const { opener } of pairs) opener.say("first");
    // More of it is on its way when the first is given up.
    for (let more = 0; more < 20; more += 1) {
      for (const { opener } of pairs)
        if (opener.closes === 0 && opener.drains === 0) opener.trySay("more");
      // Two at once: the first that is seen closes the connection, and the other is on its way by then.
      if (how === "close" && !givenUp)
        for (const protocol of ["one", "more"]) new StreamProbe(pair.client.openStream(protocol));
      await lab.pause(0);
    }
    await lab.pause();
    assert.ok(givenUp, "nothing came");
    assert.equal(late, 0, `${late} callbacks came for what was given up by ${how}`);
    pair.client.close(0, "");
  }
}

/** Whoever gave writing up waits for no room. */
async function noDrainAfterReset(lab: Lab): Promise<void> {
  const { opener, acceptor } = await lab.open(await lab.pair(), { acceptorReads: false });
  const piece = new Uint8Array(64 * 1024);
  for (let taken = 0; opener.stream.write(piece); taken += piece.length) {
    assert.ok(taken <= lab.config.maxBufferedBytes, "write never gave false");
  }
  opener.stream.reset(1);
  const { drains } = opener;
  acceptor.startReading();
  await lab.within(acceptor.resetByPeer, "the reset");
  await lab.pause();
  assert.equal(opener.drains, drains, "onDrain came on a direction that its owner had reset");
}

/** Cases about callbacks that would come too late, or in the wrong order. */
export const lateCases: CaseTable = {
  "the last thing that happens to a stream is told before its close": readableBeforeClose,
  "nothing comes of what was given up": silenceAfterGivingUp,
  "a reset ends the wait for room": noDrainAfterReset,
};
