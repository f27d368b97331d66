import { hash } from "node:crypto";
import { basename, dirname } from "node:path";
import { ifMissing, sleep } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { type FileJob, type FileStep, runFileJob } from "@octopii/system";
import type { ResolvedDependencies } from "../dependencies.ts";
import { getSystemCode } from "../errors.ts";
import { foldName, temporaryPrefix } from "../name.ts";

/** The length of the digest that ends the name of a claim or a candidate. */
export const tagLength = 32;
const claimPrefix = `${temporaryPrefix}claim-`;
/** Two writers may evict each other. A random pause of up to this length separates them. */
const maxPauseMs = 20;

/** A complete temporary file, and its destination in the same directory. */
interface Rename {
  readonly temporary: string;
  readonly path: string;
}

interface Attempt extends Rename {
  readonly tag: string;
  readonly candidate: string;
  readonly claim: string;
}

/**
 * Renames files to unused paths, so that of two processes with one path, only one succeeds.
 *
 * `rename()` overwrites, so a check before it does not exclude a second writer. A lock file would,
 * but one that a crash leaves behind must be broken after some time. Its owner may only be paused,
 * and would then overwrite a confirmed file. Writers therefore take away each other's file instead:
 *
 * 1. A writer renames its file to a candidate, whose name ends with a digest of the destination's.
 * 2. It creates the destination's claim, an empty file. If that exists already, the writer lists
 *    the directory, and evicts all other candidates by giving them their old names back.
 * 3. It checks that the path is unused, and renames its candidate. An evicted writer starts again.
 * 4. It removes the claim.
 *
 * Of two writers in step 3, the later one to reach step 2 has found the claim and the other's
 * candidate. So the other has either been evicted, or has published before the later one's check.
 * No writer waits for a crashed one, and only a conflict costs a listing.
 *
 * @returns the error of each file, or undefined if it was renamed. The code `EEXIST` means that
 *   its path is taken. A file that failed keeps its temporary name. Never rejects.
 */
export async function renameExclusively(
  dependencies: ResolvedDependencies,
  files: readonly Rename[],
  job: Pick<FileJob, "root" | "signal" | "onWork">,
): Promise<unknown[]> {
  const attempts = files.map(planAttempt);
  const sequences = attempts.map(({ temporary, candidate, claim, path }): FileStep[] => [
    ["rename", temporary, candidate],
    ["createEmpty", claim],
    ["expectUnused", path],
    ["rename", candidate, path],
    ["tryRemove", claim],
  ]);
  const results = await runFileJob(dependencies.fileSystem, { ...job, sequences });
  const errors: unknown[] = [];
  for (const [at, attempt] of attempts.entries()) {
    const error = results[at]?.error;
    errors.push(error === undefined ? undefined : await recover(dependencies, attempt, error, job));
  }
  return errors;
}

/** Continues after a failed first attempt, and returns the final error, if any. */
async function recover(
  { fileSystem, random, scheduler }: ResolvedDependencies,
  attempt: Attempt,
  cause: unknown,
  job: Pick<FileJob, "signal" | "onWork">,
): Promise<unknown> {
  try {
    if (!["EEXIST", "ENOENT"].includes(getSystemCode(cause))) throw cause;
    await fileSystem.rename(attempt.candidate, attempt.temporary).catch(ifMissing(undefined));
    while (!(await renameAmongRivals(fileSystem, attempt))) {
      job.signal.throwIfAborted();
      job.onWork();
      const pauseMs = random.uint32() % maxPauseMs;
      await sleep(scheduler, pauseMs);
    }
    return undefined;
  } catch (error) {
    // If this fails too, the candidate remains as a partial file.
    await fileSystem.rename(attempt.candidate, attempt.temporary).catch(() => undefined);
    return error;
  } finally {
    // A claim that remains only costs the next writer a listing, and a sweep removes it.
    await releaseClaim(fileSystem, attempt).catch(() => undefined);
    job.onWork();
  }
}

/** Runs steps 1 to 3. Returns false if another writer has evicted this one. */
async function renameAmongRivals(fileSystem: FileSystem, attempt: Attempt): Promise<boolean> {
  const { temporary, candidate, claim, path, tag } = attempt;
  await fileSystem.rename(temporary, candidate);
  await fileSystem.open(claim, { mode: "create" }).then(
    (file) => file.close(),
    (error: unknown) => {
      if (getSystemCode(error) !== "EEXIST") throw error;
    },
  );
  for (const name of findCandidates(await fileSystem.readDirectory(dirname(path)), tag)) {
    if (name === basename(candidate)) continue;
    const rival = `${dirname(path)}/${name}`;
    await fileSystem.rename(rival, rival.slice(0, -tagLength)).catch(ifMissing(undefined));
  }
  const existing = await fileSystem.stat(path, { followLinks: false }).catch(ifMissing(null));
  if (existing !== null) throw Object.assign(new Error(`${path} exists`), { code: "EEXIST" });
  return fileSystem.rename(candidate, path).then(() => true, ifMissing(false));
}

/** The last writer to leave removes the claim, because the others rely on it. */
async function releaseClaim(fileSystem: FileSystem, { claim }: Attempt): Promise<void> {
  const names = await fileSystem.readDirectory(dirname(claim));
  if (!isClaimInUse(basename(claim), names)) await fileSystem.remove(claim);
}

/** Whether `name` is a claim for which its directory, with these names, has a candidate. */
export function isClaimInUse(name: string, names: readonly string[]): boolean {
  return name.startsWith(claimPrefix) && findCandidates(names, name.slice(-tagLength)).length > 0;
}

function findCandidates(names: readonly string[], tag: string): string[] {
  return names.filter(
    (name) => name.endsWith(tag) && name.startsWith(temporaryPrefix) && name !== claimPrefix + tag,
  );
}

function planAttempt({ temporary, path }: Rename): Attempt {
  // Names such as `a` and `A` may be one file, so they share a claim.
  const tag = hash("sha256", foldName(basename(path))).slice(0, tagLength);
  const claim = `${dirname(path)}/${claimPrefix}${tag}`;
  return { temporary, path, tag, candidate: temporary + tag, claim };
}
