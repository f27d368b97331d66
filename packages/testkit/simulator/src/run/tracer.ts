import type { AppendEntries, Message } from "@octopii/raft";
import type { TraceRecord } from "@octopii/testing";
import { show, type Target } from "../cluster/operations.ts";
import { shorten } from "../linearizability/format-value.ts";
import type { HistoryEvent } from "../linearizability/index.ts";
import type { Workload } from "../service/service.ts";

/** One record of a run's trace. */
export interface RunRecord extends TraceRecord {
  /** The other end of a message, or the node that handled a client call. */
  readonly peer?: string;
  /** The position in the client history, as in "called 20, returned 21". */
  readonly index?: number;
}

/**
 * Adds Raft messages and client calls to the trace, outside its hash. Exists only in traced runs
 * and does not affect them.
 */
export class Tracer {
  readonly #sink: (record: RunRecord) => void;
  readonly #now: () => number;
  readonly #model: Workload<unknown, unknown>["model"];
  /** The last packet that reached a client's machine. */
  #arrival: TraceRecord | null = null;

  constructor(
    sink: (record: RunRecord) => void,
    now: () => number,
    { model }: Workload<unknown, unknown>,
  ) {
    this.#sink = sink;
    this.#now = now;
    this.#model = model;
  }

  /** Forwards a record of the simulated world. */
  readonly forward = (record: TraceRecord): void => {
    if (record.kind === "net:arrival" && !/^n\d/.test(record.node)) this.#arrival = record;
    this.#sink(record);
  };

  readonly message = (direction: "sent" | "received", message: Message): void => {
    const [node, peer] =
      direction === "sent" ? [message.from, message.to] : [message.to, message.from];
    this.emit(`n${node}`, `${direction}:${message.type}`, describeMessage(message), {
      peer: `n${peer}`,
    });
  };

  /** Traces a client's invocation or completion. */
  readonly call = (event: HistoryEvent<unknown, unknown>, target: Target | null): void => {
    const { process, type, index } = event;
    // A remote client picks its own node, so attribute the response to the last packet's sender.
    const sender =
      type === "ok" && this.#arrival?.time === this.#now()
        ? String(this.#arrival.detail)
        : undefined;
    const peer = target?.member?.host ?? sender;
    this.emit(`client${process}`, `call:${type}`, this.#describe(event), {
      index,
      ...(peer !== undefined && { peer }),
    });
  };

  emit(
    node: string,
    kind: string,
    detail: string | number,
    more: Pick<RunRecord, "peer" | "index"> = {},
  ): void {
    this.#sink({ time: this.#now(), node, kind, detail, ...more });
  }

  #describe({ type, input, output, error }: HistoryEvent<unknown, unknown>): string {
    try {
      const whole =
        this.#model?.describe?.(input, output) ??
        `${show(input)} -> ${type === "ok" ? show(output) : "?"}`;
      const what = shorten(whole);
      return error === undefined ? what : `${what} (${error})`;
    } catch (thrown) {
      // Rethrowing would make traced and untraced runs differ.
      return `cannot be formatted: ${String(thrown)}`;
    }
  }
}

/** Summarises a Raft message. The viewer uses the text before the first comma as a label. */
const describeMessage = (message: Message): string =>
  `${formatDetail(message)}, term ${message.term}`;

function formatDetail(message: Message): string {
  switch (message.type) {
    case "AppendEntries":
      return `append ${formatRange(message)}, after ${message.prevLogIndex} of term ${message.prevLogTerm}, commit ${message.leaderCommit}`;
    case "AppendEntriesResponse":
      return message.rejected
        ? `rejects ${message.index}, try ${message.hintIndex}`
        : `ack ${message.index}`;
    case "Heartbeat":
      return `heartbeat, commit ${message.commitIndex}, round ${message.readRound}`;
    case "HeartbeatResponse":
      return `heartbeat ack, round ${message.readRound}`;
    case "RequestVote":
      return `vote?, log to ${message.lastLogIndex} of term ${message.lastLogTerm}`;
    case "PreVote":
      return `pre-vote?, log to ${message.lastLogIndex} of term ${message.lastLogTerm}`;
    case "RequestVoteResponse":
      return `vote: ${yesOrNo(message.granted)}`;
    case "PreVoteResponse":
      return `pre-vote: ${yesOrNo(message.granted)}`;
    case "InstallSnapshot":
      return `snapshot ${message.snapshot.index}`;
    case "ReadIndex":
      return `read?, request ${message.requestId}`;
    case "ReadIndexResponse":
      return `${message.rejection ?? `read at ${message.index}`}, request ${message.requestId}`;
    default:
      return message.type;
  }
}

const yesOrNo = (granted: boolean): string => (granted ? "yes" : "no");

function formatRange({ prevLogIndex, entries: { length } }: AppendEntries): string {
  if (length === 0) return "empty";
  return length === 1 ? String(prevLogIndex + 1) : `${prevLogIndex + 1}–${prevLogIndex + length}`;
}
