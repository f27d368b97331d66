import { describe, expect, it } from "vitest";
import { toOperations } from "../../src/linearizability/history.ts";
import {
  checkEvents,
  createHistoryRecorder,
  registerModel,
} from "../../src/linearizability/index.ts";
import type { RegisterInput, RegisterOutput } from "../../src/linearizability/models/register.ts";

function recorder<Input = RegisterInput, Output = RegisterOutput>() {
  let time = 0;
  const clock = {
    now: () => {
      time += 0.5;
      return time;
    },
  };
  return createHistoryRecorder<Input, Output>({ clock });
}

const write = (value: number) => ({ kind: "write", value }) as const;
const read = { kind: "read" } as const;

describe("HistoryRecorder", () => {
  it("converts events to operations in call order", () => {
    const history = recorder();
    const [a, b, c] = [history.newProcess(), history.newProcess(), history.newProcess()];
    history.invoke(a, write(1));
    history.invoke(b, read);
    history.ok(b, { kind: "read", value: null });
    history.ok(a, { kind: "write" });
    history.invoke(a, write(2));
    history.fail(a, "not the leader");
    history.invoke(b, write(3));
    history.info(b, "timed out");
    history.invoke(c, read);
    expect(toOperations(history.events)).toEqual([
      { client: a, input: write(1), output: { kind: "write" }, call: 0, return: 3 },
      { client: b, input: read, output: { kind: "read", value: null }, call: 1, return: 2 },
      { client: b, input: write(3), output: undefined, call: 6, return: Infinity },
      { client: c, input: read, output: undefined, call: 8, return: Infinity },
    ]);
    expect(checkEvents(registerModel(), history.events).verdict).toBe("linearizable");
    expect(history.events.map(({ time }) => time)).toEqual([0.5, 1, 1.5, 2, 2.5, 3, 3.5, 4, 4.5]);
  });

  it("keeps the recording order of events with equal times", () => {
    const history = createHistoryRecorder<RegisterInput, RegisterOutput>({
      clock: { now: () => 7 },
    });
    const process = history.newProcess();
    history.invoke(process, write(1));
    history.ok(process, { kind: "write" });
    history.invoke(process, read);
    history.ok(process, { kind: "read", value: null });
    expect(checkEvents(registerModel(), history.events).verdict).toBe("violation");
  });

  it("rejects invalid sequences of calls", () => {
    const history = recorder();
    expect(() => history.invoke(0, read)).toThrow(/Unknown process 0.*newProcess/);
    const process = history.newProcess();
    expect(() => history.ok(process, { kind: "write" })).toThrow(/no operation in flight/);
    history.invoke(process, read);
    expect(() => history.invoke(process, read)).toThrow(/in flight/);
    history.info(process);
    expect(() => history.invoke(process, read)).toThrow(/newProcess/);
    expect(() => history.ok(process, { kind: "read", value: null })).toThrow(
      /no operation in flight/,
    );
    expect(history.events).toHaveLength(2);
  });
});

describe("toOperations", () => {
  it("rejects overlapping calls, calls after info and completions without a call", () => {
    const event = (type: "invoke" | "ok" | "info", index: number) => ({
      index,
      time: index,
      process: 4,
      type,
      input: read,
    });
    expect(() => toOperations([event("invoke", 0), event("invoke", 1)])).toThrow(
      /Event 1: process 4/,
    );
    expect(() => toOperations([event("invoke", 0), event("info", 1), event("invoke", 2)])).toThrow(
      /Event 2: process 4/,
    );
    expect(() => toOperations([event("ok", 0)])).toThrow(/Event 0: process 4/);
  });
});
