/**
 * Writes one payload, recovers it as after a crash, and reads it. Prints the peak memory in bytes
 * after each step as JSON, including the caller's copy. Arguments: the directory and the payload
 * length.
 */
import { rm } from "node:fs/promises";
import { openWalrus } from "../../../src/index.js";

const [directory = "", length = ""] = process.argv.slice(2);
const options = { directory, maxRecordBytes: Number(length) };
const peak = (): number => process.resourceUsage().maxRSS * 1024;

const payload = Buffer.alloc(
  Number(length),
  "an odd-length pattern, so that misplaced blocks differ.",
);
payload.writeUInt32LE(payload.length, payload.length - 4);
const before = peak();
const log = await openWalrus(options);
await log.append("large", payload);
await log.close();
const written = peak();

await rm(`${directory}/closed.mark`);
const reopened = await openWalrus(options);
const recovered = peak();
const [entry] = await reopened.read("large", 1);
const read = peak();
const isSame = entry !== undefined && Buffer.compare(entry.payload, payload) === 0;
await reopened.close();
process.stdout.write(JSON.stringify({ before, written, recovered, read, isSame }));
