import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeEach, expect, it, vi } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { runStep } from "../../shared/run.ts";

const timeoutMs = 900_000;
vi.setConfig({ testTimeout: timeoutMs });

const model = join(import.meta.dirname, "../voters.pml");
const hasPrograms = findProgram("spin") !== null && findProgram("gcc") !== null;
beforeEach(({ skip }) =>
  skip(!hasPrograms, "It needs Spin and GCC. Run .ci/install-tools --long."),
);

/** Searches the model's states up to the first violation, and returns Spin's report. */
async function search(parameters: string): Promise<string> {
  const cwd = createTestDirectory();
  const execute = (program: string, ...args: string[]): Promise<string> =>
    runStep({ cwd, timeoutMs }, findProgram(program) ?? program, ...args);
  const definitions = parameters.split(" ").map((parameter) => `-D${parameter}`);
  await execute("spin", ...definitions, "-o2", "-a", model);
  await execute("gcc", "-O1", "-w", "-DSAFETY", "-DNOREDUCE", "-DMEMLIM=4000", "-opan", "pan.c");
  // -E accepts states without a next step, which the bounds cause. -n omits the unreached lines.
  return execute(join(cwd, "pan"), "-E", "-n");
}

// The default bounds are 3 node IDs, 4 directories, 2 terms and 4 entries.
it.each([
  "START=Recorded",
  "START=Recorded TERMS=3 ENTRIES=2",
  "START=Recorded IDS=2 DIRECTORIES=4 TERMS=3",
  "START=Bootstrap",
  "START=TwoCoordinators",
  "START=Restored",
  "START=FormerMember",
])("keeps every write and one leader per term with %s", async (parameters) => {
  const report = await search(parameters);
  expect(report).toContain("errors: 0");
  // Spin also reports no errors if it reaches its limit of memory or depth.
  expect(report).not.toMatch(/not completed|too small/);
});

it.each(["Recorded", "Bootstrap", "Restored"])(
  "lets a replacement lead and commit within the bounds with START=%s",
  async (start) => {
    expect(await search(`START=${start} WITNESS`)).toContain("violated replacementNeverCommits");
  },
);

it.each([
  ["CountVotesByNodeId", "Recorded"],
  ["CountAcksByNodeId", "Recorded"],
  ["CountMisdeliveredVotes", "Recorded"],
  ["MoveInOneChange", "Recorded"],
  ["ForgetPreviousCommit", "Recorded"],
  ["VoteWhileRecovering", "Bootstrap"],
  ["CountAcksWhileRecovering", "Restored"],
  ["RecordWhileRecovering", "Restored"],
  ["BootstrapWithMajority", "TwoCoordinators"],
  ["PromoteUnrecorded", "FormerMember"],
])("finds a counterexample with WEAKENED=%s START=%s", async (rule, start) => {
  const report = await search(`WEAKENED=${rule} START=${start}`);
  expect(report).toMatch(/assertion violated (noWriteIsLost|oneLeaderPerTerm)/);
});
