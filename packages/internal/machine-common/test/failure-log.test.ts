import { randomBytes } from "node:crypto";
import { noopLogger } from "@octopii/common";
import type { Random } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { FailureLog } from "../src/index.ts";

function create(random: Random | null = { bytes: randomBytes } as unknown as Random) {
  const lines: { errorId?: string; error: Error; suppressed: number }[] = [];
  const clock = { time: 0, now: () => clock.time };
  const logger = { ...noopLogger, error: (fields: object) => void lines.push(fields as never) };
  const failures = new FailureLog({ clock, logger, random });
  const report = (text: unknown, handler = "add") => failures.report(handler, text);
  return { lines, clock, report };
}

it("gives a repeated failure the ID of its line, and logs it again in the next window", () => {
  const { lines, clock, report } = create();
  const ids = ["a", "b", "a", "a"].map((text) => report(text).options.details?.errorId);
  expect(lines.map(({ error }) => error)).toEqual(["a", "b"]);
  expect(ids).toEqual([0, 1, 0, 0].map((at) => lines[at]?.errorId));
  clock.time = 10_000;
  const { text } = report("a");
  expect(lines[2]).toMatchObject({ error: "a", suppressed: 2 });
  expect(text).toBe(`The node logged the cause with the error ID ${lines[2]?.errorId}.`);
});

it("bounds a handler's lines, and says when an ID is that of another failure", () => {
  const { lines, report } = create();
  const reports = Array.from({ length: 1_100 }, (_, at) => report(`secret ${at}`));
  expect(lines.map(({ errorId, error }) => [errorId, error])).toEqual(
    reports.slice(0, 1_000).map(({ options }, at) => [options.details?.errorId, `secret ${at}`]),
  );
  expect(lines.filter((line) => "stack" in line)).toHaveLength(10);
  expect(reports[1_099]?.text).toMatch(new RegExp(`an earlier failure .* ${lines[999]?.errorId}`));
  expect(JSON.stringify(reports)).not.toContain("secret");
  expect(report("secret 3")).toEqual(reports[3]);
  expect(report("other", "remove").options.details).toEqual({ errorId: lines[1_000]?.errorId });
});

it("reveals the text and the cause without a source of IDs", () => {
  const cause = new Error("Failed", { cause: new Error("no disk") });
  expect(create(null).report(cause)).toEqual({
    text: "Cause: Failed: no disk.",
    options: { cause },
  });
});

it("reports a value whose every access throws", () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect(create().report(proxy).text).toContain("error ID");
});
