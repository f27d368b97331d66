import { noopLogger } from "@octopii/common";
import { expect, it } from "vitest";
import { Alarms } from "../../src/replication/alarms.ts";

it("reports and logs each change of an alarm once", () => {
  const seen: string[] = [];
  const logger = { ...noopLogger, error: (_: unknown, line: string) => void seen.push(line) };
  const alarms = new Alarms(logger, ({ alarm, isActive }) =>
    seen.push(`${alarm.message} ${isActive}`),
  );
  for (const message of ["a", "a", "b"]) alarms.raise({ type: "logDiverged", message, index: 1 });
  expect(alarms.list()).toEqual([{ type: "logDiverged", message: "b", index: 1 }]);
  alarms.clear("logDiverged");
  alarms.clear("logDiverged");
  expect(alarms.list()).toEqual([]);
  expect(seen).toEqual(["Alarm raised", "a true", "Alarm raised", "b true", "b false"]);
});
