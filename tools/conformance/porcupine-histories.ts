import type { HistoryEvent } from "../../packages/testkit/simulator/src/linearizability/history.ts";
import type {
  AppendMapInput,
  AppendMapOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/append-map.ts";
import type { Scalar } from "../../packages/testkit/simulator/src/linearizability/models/cell.ts";
import type {
  RegisterInput,
  RegisterOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import { type Edn, isKeyword, parseEdn } from "./porcupine-edn.ts";

type RegisterEvent = HistoryEvent<RegisterInput, RegisterOutput>;
type AppendMapEvent = HistoryEvent<AppendMapInput, AppendMapOutput>;

/** A parsed log line, before completions are paired with their invocations. */
interface Line {
  readonly process: number;
  readonly type: string;
  readonly f: string;
  readonly key: Edn | undefined;
  readonly value: Edn | undefined;
}

/**
 * Parses a log of Jepsen's single-register etcd test:
 * `INFO  jepsen.util - PROCESS :TYPE :FUNCTION VALUE`.
 */
export function parseEtcdLog(text: string): RegisterEvent[] {
  return pairLines(text, parseEtcdLine, registerInput, (input, line) => {
    // A failed read has no effect, and its process goes on to invoke other operations.
    if (line.type === "fail" && input.kind === "read") return "failed";
    if (isKeyword(line.value)) return "unknown"; // :timed-out, regardless of the event type
    if (line.type === "ok") return registerOutput(input, line.value, true);
    // A compare-and-set that found a different value is logged as a failure, but is a valid result.
    if (line.type === "fail")
      return input.kind === "cas" ? registerOutput(input, line.value, false) : "failed";
    return "unknown";
  });
}

/**
 * Parses a log of Porcupine's key-value test: one EDN map per line with
 * `:process :type :f :key :value`.
 */
export function parseKeyValueLog(text: string): AppendMapEvent[] {
  return pairLines(text, parseKeyValueLine, appendMapInput, (input, line) => {
    if (line.type === "fail") return "failed";
    if (line.type !== "ok") return "unknown";
    return input.kind === "get"
      ? { kind: "get", value: expectString(line.value) }
      : { kind: input.kind };
  });
}

function pairLines<Input, Output extends object>(
  text: string,
  readLine: (line: string) => Line | undefined,
  readInput: (line: Line) => Input,
  readOutcome: (input: Input, line: Line) => Output | "failed" | "unknown",
): HistoryEvent<Input, Output>[] {
  const events: HistoryEvent<Input, Output>[] = [];
  const pending = new Map<number, Input>();
  for (const [number, content] of text.split("\n").entries()) {
    try {
      const line = readLine(content);
      if (line === undefined) continue;
      const head = { index: events.length, time: number, process: line.process };
      if (line.type === "invoke") {
        const input = readInput(line);
        pending.set(line.process, input);
        events.push({ ...head, type: "invoke", input });
        continue;
      }
      const input = pending.get(line.process);
      if (input === undefined) throw new SyntaxError("completes an operation that was not invoked");
      const outcome = readOutcome(input, line);
      if (outcome === "unknown") events.push({ ...head, type: "info", input });
      else if (outcome === "failed") events.push({ ...head, type: "fail", input });
      else events.push({ ...head, type: "ok", input, output: outcome });
    } catch (error) {
      throw new SyntaxError(
        `Line ${number + 1} ${error instanceof Error ? error.message : String(error)}.`,
        { cause: error },
      );
    }
  }
  // An empty file is an empty history. Text without operations is probably in another format.
  if (events.length === 0 && text.trim() !== "")
    throw new SyntaxError("The file contains no operations.");
  return events;
}

function parseEtcdLine(content: string): Line | undefined {
  const marker = /^INFO\s+jepsen\.util\s+-\s+(\d+)\s+(:.*)$/.exec(content.trimEnd());
  if (marker === null) {
    if (/jepsen\.util\s+-\s+\d+\s+:/.test(content))
      throw new SyntaxError(`is an event in an unknown format: ${content}`);
    return undefined;
  }
  const [type, f, value] = parseEdn(marker[2] ?? "");
  return { process: Number(marker[1]), type: keyword(type), f: keyword(f), key: undefined, value };
}

function parseKeyValueLine(content: string): Line | undefined {
  if (content.trim() === "") return undefined;
  const [map] = parseEdn(content);
  if (!(map instanceof Map)) throw new SyntaxError("is not a map");
  const process: unknown = map.get("process");
  if (typeof process !== "number") throw new SyntaxError("lacks a process number");
  return {
    process,
    type: keyword(map.get("type")),
    f: keyword(map.get("f")),
    key: map.get("key"),
    value: map.get("value"),
  };
}

function registerInput(line: Line): RegisterInput {
  if (line.f === "read") return { kind: "read" };
  if (line.f === "write") return { kind: "write", value: scalar(line.value) };
  if (line.f === "cas" && Array.isArray(line.value) && line.value.length === 2) {
    return { kind: "cas", expected: scalar(line.value[0]), value: scalar(line.value[1]) };
  }
  throw new SyntaxError(`calls ${line.f}, which the register model does not support`);
}

function registerOutput(
  input: RegisterInput,
  value: Edn | undefined,
  done: boolean,
): RegisterOutput {
  if (input.kind === "read") return { kind: "read", value: scalar(value) };
  return input.kind === "write" ? { kind: "write" } : { kind: "cas", swapped: done };
}

function appendMapInput(line: Line): AppendMapInput {
  const key = expectString(line.key);
  if (line.f === "get") return { kind: "get", key };
  if (line.f === "put" || line.f === "append")
    return { kind: line.f, key, value: expectString(line.value) };
  throw new SyntaxError(`calls ${line.f}, which the key-value model does not support`);
}

function keyword(value: Edn | undefined): string {
  if (!isKeyword(value)) throw new SyntaxError("lacks a keyword for its type or function");
  return value.keyword;
}

function scalar(value: Edn | undefined): Scalar {
  if (value === undefined || (typeof value === "object" && value !== null))
    throw new SyntaxError("lacks a scalar value");
  return value;
}

function expectString(value: Edn | undefined): string {
  if (typeof value !== "string") throw new SyntaxError("lacks a string");
  return value;
}
