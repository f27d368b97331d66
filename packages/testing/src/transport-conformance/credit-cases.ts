import assert from "node:assert/strict";
import type { Stream } from "@octopii/interfaces";
import type { CaseTable } from "./case-table.js";
import type { Lab, Pair } from "./lab.js";
import { StreamProbe } from "./stream-probe.js";

const piece = 16 * 1024;

/** How the streams of a crowd come to their end: each way has to make room for others. */
const endings: readonly ((opener: Stream, index: number) => void)[] = [
  (opener) => opener.end(),
  (opener) => {
    opener.write(new Uint8Array(100));
    opener.end();
  },
  (opener, index) => {
    opener.write(new Uint8Array(100));
    opener.reset(index);
    opener.stop(index);
  },
];

/** Takes every stream of the peer, and ends, refuses or gives up its own direction in turns. */
function takeAll(pair: Pair): void {
  let count = 0;
  pair.server.onStream = (stream) => {
    count += 1;
    if (count % 7 === 0) stream.reset(2);
    if (count % 5 === 0) {
      stream.stop(1);
      stream.end();
    }
    const take = (): void => {
      while (stream.read() !== null);
      if (stream.ended || stream.resetCode !== null) stream.end();
    };
    stream.onReadable = take;
    take();
  };
}

async function streamsWithoutEnd(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  takeAll(pair);
  const atOnce = 250;
  for (const unidirectional of [false, true]) {
    for (let opened = 0; opened < lab.config.streamTotal; opened += atOnce) {
      const probes = Array.from({ length: atOnce }, (_, index) => {
        const stream = pair.client.openStream("one-of-many", { unidirectional });
        const probe = new StreamProbe(stream);
        endings[index % endings.length]?.(stream, index);
        return probe;
      });
      const what = `the end of streams ${opened} to ${opened + atOnce}: does what is over make room for more?`;
      await lab.within(Promise.all(probes.map(({ closed }) => closed)), what);
    }
  }
}

/** Sends `bytes` on each of many streams, of which the reader does with them what `reader` says, until all windows were used up. */
async function sendBeyondWindows(
  lab: Lab,
  pair: Pair,
  title: string,
  reader: (stream: StreamProbe) => void,
): Promise<void> {
  const bytes = 8 * piece;
  for (let sent = 0; sent < lab.config.connectionBytes; sent += bytes) {
    const opener = new StreamProbe(pair.client.openStream("beyond", { unidirectional: true }));
    const acceptor = await lab.within(
      pair.serverStreams.next(),
      `onStream after ${sent} bytes that were ${title}`,
    );
    const given = opener.send(new Uint8Array(bytes), piece).catch(() => undefined);
    reader(acceptor);
    await lab.within(given, `room to write after ${sent} bytes that were ${title}`);
    if (opener.closes === 0) opener.stream.end();
    await lab.within(acceptor.closed, `the end of a stream after ${sent} bytes that were ${title}`);
  }
}

async function bytesWithoutEnd(lab: Lab): Promise<void> {
  await sendBeyondWindows(lab, await lab.pair(), "read", (acceptor) => acceptor.startReading());
}

async function discardedWithoutEnd(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  await sendBeyondWindows(lab, pair, "given up while they came", (acceptor) =>
    acceptor.stream.stop(1),
  );
  const room = 4 * piece;
  for (let sent = 0; sent < lab.config.connectionBytes; sent += room) {
    const opener = new StreamProbe(pair.client.openStream("left", { unidirectional: true }));
    const acceptor = await lab.within(
      pair.serverStreams.next(),
      `onStream after ${sent} bytes that nobody read`,
    );
    const came = new Promise<void>((resolve) => {
      acceptor.stream.onReadable = resolve;
    });
    opener.stream.write(new Uint8Array(room));
    await lab.within(came, `bytes after ${sent} that nobody read`);
    // Given up by one side or the other, with its bytes in the stream.
    if ((sent / room) % 2 === 0) acceptor.stream.stop(1);
    else opener.stream.reset(1);
    await lab.within(
      Promise.all([opener.closed, acceptor.closed]),
      "the end of a stream that was given up",
    );
  }
}

async function tooManyWait(lab: Lab): Promise<void> {
  const pair = await lab.pair();
  const probes: StreamProbe[] = [];
  const { maxOpenStreams } = lab.config;
  assert.throws(
    () => {
      while (probes.length <= maxOpenStreams)
        probes.push(new StreamProbe(pair.client.openStream("waits")));
    },
    (error) => !(error instanceof assert.AssertionError),
    `${maxOpenStreams} streams were opened although the peer ends none`,
  );
  assert.ok(
    probes.length >= lab.config.streamCount,
    `only ${probes.length} streams may be open at once`,
  );
  for (const { stream } of probes) {
    stream.reset(1);
    stream.stop(1);
  }
  await lab.within(Promise.all(probes.map(({ closed }) => closed)), "the end of all streams");
  await lab.pause();
  new StreamProbe(pair.client.openStream("has room again")).stream.end();
}

/** Cases about limits that have to grow again, and one that must not give way. */
export const creditCases: CaseTable = {
  "streams can be opened for as long as the connection lives": streamsWithoutEnd,
  "bytes can be sent for as long as the connection lives": bytesWithoutEnd,
  "bytes that nobody reads make room once they are given up": discardedWithoutEnd,
  "too many streams that wait for credit are refused": tooManyWait,
};
