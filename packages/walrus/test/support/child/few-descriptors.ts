/**
 * Uses a log with no free file descriptors, then while each freed descriptor is taken at once, then
 * normally. Prints the results as JSON. Run it with a low `ulimit -n`. Argument: the directory.
 */
import { closeSync, openSync } from "node:fs";
import { openWalrus, type WalrusError } from "../../../src/index.ts";

const options = { directory: process.argv[2] ?? "", segmentBytes: 4096 };

function takeAllDescriptors(): number[] {
  const taken: number[] = [];
  for (;;) {
    try {
      taken.push(openSync("/dev/null", "r"));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EMFILE") throw error;
      return taken;
    }
  }
}

const toCodes = ({ code, cause }: WalrusError): unknown => ({
  code,
  cause: (cause as NodeJS.ErrnoException | undefined)?.code,
});

const [log, plain] = [
  await openWalrus(options),
  await openWalrus({ directory: `${options.directory}/plain` }),
];
const taken = takeAllDescriptors();
// Short synced writes trigger preallocation, and unsynced writes use the other handle.
for (let at = 0; at < 10; at++)
  await plain.append("a", new Uint8Array(100), { sync: at % 4 !== 3 });
await plain.sync();
await log.append("a", new Uint8Array(100));
const read = await log.read("a", 1).catch(toCodes);
// A new segment needs only the descriptors that the previous one released.
for (let at = 1; at < 40; at++) await log.append("a", new Uint8Array(500));
const segments = log.status().lastSegment;

let acknowledged = 40;
let written: unknown = null;
const thief = setInterval(() => taken.push(...takeAllDescriptors()), 0);
while (written === null) {
  // An append that waits for descriptors fails once the log closes.
  const stalled = setTimeout(() => void log.close(), 2000);
  await log.append("a", new Uint8Array(500)).then(
    () => acknowledged++,
    (error: WalrusError) => {
      written = toCodes(error);
    },
  );
  clearTimeout(stalled);
}
const withoutRolling = await plain.append("a", new Uint8Array(100));
await log.close();
clearInterval(thief);
for (const descriptor of taken) closeSync(descriptor);
await plain.close();
const reopened = await openWalrus(options);
const found = (await reopened.read("a", 1)).length;
const next = await reopened.append("a", new Uint8Array(5000));
await reopened.close();
process.stdout.write(
  JSON.stringify({ read, segments, written, acknowledged, found, next, withoutRolling }),
);
