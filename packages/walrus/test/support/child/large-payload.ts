/**
 * Writes one payload, or recovers it as after a crash and reads it. Prints the peak memory in bytes
 * after each step as JSON, including the caller's copy. Arguments: the directory, the payload
 * length, and `write` or `read`.
 */
import { rm } from "node:fs/promises";
import { openWalrus } from "../../../src/index.ts";

const [directory = "", length = "", step] = process.argv.slice(2);
const options = { directory, maxRecordBytes: Number(length) };
const peak = (): number => process.resourceUsage().maxRSS * 1024;

const payload = Buffer.alloc(
  Number(length),
  "an odd-length pattern, so that misplaced blocks differ.",
);
payload.writeUInt32LE(payload.length, payload.length - 4);
const before = peak();
if (step === "write") {
  const log = await openWalrus(options);
  await log.append("large", payload);
  await log.close();
  process.stdout.write(JSON.stringify({ before, written: peak() }));
} else {
  await rm(`${directory}/closed.mark`);
  const log = await openWalrus(options);
  const recovered = peak();
  const [entry] = await log.read("large", 1);
  const read = peak();
  const isSame = entry !== undefined && Buffer.compare(entry.payload, payload) === 0;
  await log.close();
  process.stdout.write(JSON.stringify({ before, recovered, read, isSame }));
}
