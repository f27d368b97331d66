/** A node that puts load on itself. Arguments: its options, the port of its probes, and its API. */
import { randomBytes } from "node:crypto";
import { type Round, runRound } from "../cluster/load.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import {
  createHandWrittenMap,
  createTypedMap,
  type Item,
  keyBytes,
  pageItems,
  valueBytes,
} from "./maps.ts";

const [options = "", port, api] = process.argv.slice(2);
const map = (api === "typed" ? createTypedMap : createHandWrittenMap)(JSON.parse(options));

/** A prime, so that the puts reach every key, and consecutive ones are far apart. */
const keyStride = 7_919;
const padding = randomBytes((valueBytes - keyBytes) / 2).toString("hex");
const pad = (number: number): string => String(number).padStart(keyBytes, "0");
/** Each value needs a new `version`, because a typed machine does not log an unchanged one. */
const createItem = (key: number, version: number): Item => [pad(key), pad(version) + padding];

const probes = {
  isLeader: () => map.node.status().role === "leader",
  async fill({ keys }: Pick<Round, "keys">) {
    for (let from = 0; from < keys; from += pageItems) {
      const length = Math.min(pageItems, keys - from);
      await map.putAll(Array.from({ length }, (_, at) => createItem(from + at, from + at)));
    }
  },
  run: ({ keys, ...round }: Pick<Round, "keys" | "inFlight" | "durationMs">) =>
    runRound(round, (index) => map.put(createItem((index * keyStride) % keys, keys + index))),
};
export type MapProbes = typeof probes;

await map.node.start();
serveProbes(Number(port), probes);
