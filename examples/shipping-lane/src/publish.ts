/**
 * An `onOffer` handler, for Linux and macOS, that publishes each complete directory as the symbolic
 * link `live`. Its file operations are synchronous, so two transfers cannot interleave.
 */
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { type IncomingOffer, isLaneError } from "@octopii/shipping-lane";

export async function publish(offer: IncomingOffer) {
  if (offer.directoryId === null) return offer.reject("send a directory");
  const prefix = `trees/staging-${encodeURIComponent(offer.peer.name)}@`;
  const staging = prefix + offer.directoryId;
  const options = { recursive: true, replace: true, links: true };
  const { directory } = await offer.saveTo(staging, options).catch((error) => {
    if (isLaneError(error, "OCTOPII_LANE_CORRUPT")) remove(staging);
    throw error;
  });
  if (!directory) return limitStaging(prefix, staging);
  // A new name keeps a repeated call from writing to the live tree.
  const release = `trees/release-${randomUUID()}`;
  fs.renameSync(staging, release);
  fs.symlinkSync(release, `${release}.link`);
  fsync("trees");
  const previous = findLive();
  fs.renameSync(`${release}.link`, "live");
  fsync(".");
  // The readers of the previous release get a day to finish.
  if (previous) fs.utimesSync(previous, new Date(), new Date());
}

/** Each retry of a changing tree stages another copy, so keep only a peer's latest four. */
function limitStaging(prefix: string, current: string) {
  const others = listTrees().filter((path) => path.startsWith(prefix) && path !== current);
  others.sort((one, other) => fs.lstatSync(other).ctimeMs - fs.lstatSync(one).ctimeMs);
  for (const path of others.slice(3)) remove(path);
}

/** Removes abandoned staging directories and replaced releases. */
export function sweep(maxAgeMs = 86_400_000) {
  for (const path of listTrees()) {
    if (path !== findLive() && Date.now() - fs.lstatSync(path).ctimeMs > maxAgeMs) remove(path);
  }
}

const listTrees = () => fs.readdirSync("trees").map((name) => `trees/${name}`);
const findLive = () => (fs.existsSync("live") ? fs.readlinkSync("live") : null);

function remove(path: string) {
  if (fs.lstatSync(path).isDirectory()) {
    fs.chmodSync(path, 0o700); // It may have arrived read-only.
    for (const name of fs.readdirSync(path)) remove(`${path}/${name}`);
    fs.rmdirSync(path);
  } else fs.unlinkSync(path);
}

function fsync(path: string) {
  const descriptor = fs.openSync(path, "r");
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

fs.mkdirSync("trees", { recursive: true });
sweep();
setInterval(() => {
  try {
    sweep();
  } catch (error) {
    console.error(error);
  }
}, 3_600_000).unref();
