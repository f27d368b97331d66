import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { getPackage, validateMutant } from "../mutant.js";
import { mutants } from "../mutants/index.js";

it("matches every mutant against the current sources and tests", () => {
  const problems = mutants.flatMap((mutant) =>
    validateMutant(repositoryRoot, mutant).map((problem) => `${mutant.name}: ${problem}`),
  );
  expect(problems).toEqual([]);
});

it("gives every mutant a unique name", () => {
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
});

it("has simulator mutants in every package that the simulator runs", () => {
  const simulated = mutants.filter(({ profile }) => profile !== undefined);
  expect(simulated.length).toBeGreaterThanOrEqual(40);
  expect(new Set(simulated.map(getPackage))).toEqual(
    new Set([
      "raft",
      "raft-server",
      "walrus",
      "core",
      "rpc",
      "shipping-lane",
      "common",
      "store",
      "coordination",
    ]),
  );
});

it("reports a missing source file, missing tests and a patch that does not match", () => {
  const mutant = {
    name: "sample",
    file: "packages/raft/src/index.ts",
    patches: [{ find: "missingName", replace: "" }],
  };
  expect(validateMutant(repositoryRoot, { ...mutant, tests: ["missing"] })).toEqual([
    "no test file matches packages/raft/test/missing",
    'packages/raft/src/index.ts: "missingName" must match exactly once, but has 0 matches',
  ]);
  expect(validateMutant(repositoryRoot, { ...mutant, file: "packages/raft/gone.ts" })).toEqual([
    "has no tests and no profile",
    "packages/raft/gone.ts does not exist",
  ]);
});
