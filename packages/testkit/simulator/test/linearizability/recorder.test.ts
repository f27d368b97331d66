import { describe, expect, it } from "vitest";
import { toOperations } from "../../src/linearizability/history.js";
import {
  checkEvents,
  createHistoryRecorder,
  encodeEdn,
  encodeJson,
  registerModel,
  type StoreInput,
  type StoreOutput,
  storeJepsen,
  toJepsen,
} from "../../src/linearizability/index.js";
import type { JepsenCodec } from "../../src/linearizability/jepsen.js";
import type { RegisterInput, RegisterOutput } from "../../src/linearizability/models/register.js";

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

const getArgument = (input: RegisterInput) =>
  input.kind === "cas"
    ? [input.expected, input.value]
    : input.kind === "write"
      ? input.value
      : null;

const registerJepsen: JepsenCodec<RegisterInput, RegisterOutput> = {
  invoke: (input) => ({ f: input.kind, value: getArgument(input) }),
  complete: (input, output) => ({
    type: output.kind === "cas" && !output.swapped ? "fail" : "ok",
    value: output.kind === "read" ? output.value : getArgument(input),
  }),
};

describe("history export", () => {
  it("encodes EDN in Jepsen's format", () => {
    const history = recorder();
    const [a, b] = [history.newProcess(), history.newProcess()];
    history.invoke(a, write(1));
    history.ok(a, { kind: "write" });
    history.invoke(b, { kind: "cas", expected: 1, value: 2 });
    history.ok(b, { kind: "cas", swapped: false });
    history.invoke(b, read);
    history.ok(b, { kind: "read", value: 1 });
    history.invoke(a, write(3));
    history.info(a, 'said "no"\n');
    expect(encodeEdn(toJepsen(history.events, registerJepsen)).split("\n")).toEqual([
      "{:index 0, :time 500000, :process 0, :type :invoke, :f :write, :value 1}",
      "{:index 1, :time 1000000, :process 0, :type :ok, :f :write, :value 1}",
      "{:index 2, :time 1500000, :process 1, :type :invoke, :f :cas, :value [1 2]}",
      "{:index 3, :time 2000000, :process 1, :type :fail, :f :cas, :value [1 2]}",
      "{:index 4, :time 2500000, :process 1, :type :invoke, :f :read, :value nil}",
      "{:index 5, :time 3000000, :process 1, :type :ok, :f :read, :value 1}",
      "{:index 6, :time 3500000, :process 0, :type :invoke, :f :write, :value 3}",
      '{:index 7, :time 4000000, :process 0, :type :info, :f :write, :value 3, :error "said \\"no\\"\\n"}',
      "",
    ]);
  });

  it("exports a store as one register per key, with false for a missing key", () => {
    const history = recorder<StoreInput, StoreOutput>();
    const process = history.newProcess();
    history.invoke(process, { kind: "put", key: "k", value: "v\u0001" });
    history.ok(process, { kind: "put" });
    history.invoke(process, { kind: "delete", key: "k" });
    history.ok(process, { kind: "delete", existed: true });
    history.invoke(process, { kind: "get", key: "k" });
    history.ok(process, { kind: "get", value: null });
    history.invoke(process, { kind: "compare-and-set", key: "k", expected: null, value: "w" });
    history.ok(process, { kind: "compare-and-set", swapped: true });
    history.invoke(process, { kind: "get", key: "k" });
    history.ok(process, { kind: "get", value: "w" });
    const lines = encodeEdn(toJepsen(history.events, storeJepsen)).split("\n");
    expect(lines.map((line) => line.replace(/^.*:type /, ""))).toEqual([
      ':invoke, :f :write, :value ["k" "v\\u0001"]}',
      ':ok, :f :write, :value ["k" "v\\u0001"]}',
      ':invoke, :f :write, :value ["k" false]}',
      ':ok, :f :write, :value ["k" false]}',
      ':invoke, :f :read, :value ["k" nil]}',
      ':ok, :f :read, :value ["k" false]}',
      ':invoke, :f :cas, :value ["k" [false "w"]]}',
      ':ok, :f :cas, :value ["k" [false "w"]]}',
      ':invoke, :f :read, :value ["k" nil]}',
      ':ok, :f :read, :value ["k" "w"]}',
      "",
    ]);
  });

  it("encodes JSON with the same fields, one event per line", () => {
    const events = [
      {
        index: 0,
        time: 1,
        process: 0,
        type: "invoke",
        input: { kind: "put", key: "k", value: "v" },
      },
      {
        index: 1,
        time: 2,
        process: 0,
        type: "info",
        input: { kind: "put", key: "k", value: "v" },
        error: "gone",
      },
    ] as const;
    const text = encodeJson(toJepsen(events, storeJepsen));
    expect(text.split("\n")).toHaveLength(5);
    expect(JSON.parse(text)).toEqual([
      { index: 0, time: 1_000_000, process: 0, type: "invoke", f: "write", value: ["k", "v"] },
      {
        index: 1,
        time: 2_000_000,
        process: 0,
        type: "info",
        f: "write",
        value: ["k", "v"],
        error: "gone",
      },
    ]);
    expect(JSON.parse(encodeJson([]))).toEqual([]);
  });

  it("rejects a function name that is not a valid EDN keyword", () => {
    expect(() =>
      encodeEdn([{ index: 0, time: 0, process: 0, type: "invoke", f: "a b", value: null }]),
    ).toThrow(/keyword/);
  });
});
