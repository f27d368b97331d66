import type { Message } from "@octopii/raft";
import type { TraceRecord } from "@octopii/testing";
import { show, type Target } from "../cluster/operations.js";
import type { HistoryEvent } from "../linearizability/index.js";
import type { Workload } from "../service/service.js";
import { messageDetail } from "./message-detail.js";

/** A line of a run's trace. */
export interface RunRecord extends TraceRecord {
  /** The other end of a message; the node that a client has asked, or was answered by. */
  readonly peer?: string;
  /** The place in the clients' history: what "called 20, returned 21" speaks of. */
  readonly index?: number;
}

/** So much of an operation is told, in characters. */
const maxTold = 200;

/** Adds to a trace what people need and its hash does not. Only a run that is traced has one, and it does nothing but look on. */
export class Narrator<Input, Output> {
  readonly #sink: (record: RunRecord) => void;
  readonly #now: () => number;
  readonly #model: Workload<Input, Output>["model"];
  /** The last packet that has reached a client's machine. */
  #arrival: TraceRecord | null = null;

  constructor(
    sink: (record: RunRecord) => void,
    now: () => number,
    { model }: Workload<Input, Output>,
  ) {
    this.#sink = sink;
    this.#now = now;
    this.#model = model;
  }

  /** Passes on what the world records. */
  readonly hear = (record: TraceRecord): void => {
    if (record.kind === "net:arrival" && !/^n\d/.test(record.node)) this.#arrival = record;
    this.#sink(record);
  };

  readonly message = (direction: "sent" | "received", message: Message): void => {
    const [node, peer] =
      direction === "sent" ? [message.from, message.to] : [message.to, message.from];
    this.tell(`n${node}`, `${direction}:${message.type}`, messageDetail(message), {
      peer: `n${peer}`,
    });
  };

  /** A client has called, or was answered. */
  readonly call = (event: HistoryEvent<Input, Output>, target: Target | null): void => {
    const { process, type, index } = event;
    // A remote client chooses by itself whom it asks: an answer is from whoever sent the packet that has just come.
    const sender =
      type === "ok" && this.#arrival?.time === this.#now()
        ? String(this.#arrival.detail)
        : undefined;
    const peer = target?.member?.host ?? sender;
    this.tell(`client${process}`, `call:${type}`, this.#describe(event), {
      index,
      ...(peer !== undefined && { peer }),
    });
  };

  tell(
    node: string,
    kind: string,
    detail: string | number,
    more: Pick<RunRecord, "peer" | "index"> = {},
  ): void {
    this.#sink({ time: this.#now(), node, kind, detail, ...more });
  }

  #describe({ type, input, output, error }: HistoryEvent<Input, Output>): string {
    try {
      const whole =
        this.#model?.describe?.(input, output) ??
        `${show(input)} -> ${type === "ok" ? show(output) : "?"}`;
      const what =
        whole.length > maxTold
          ? `${whole.slice(0, maxTold / 2)}…${whole.slice(-maxTold / 2)}`
          : whole;
      return error === undefined ? what : `${what} (${error})`;
    } catch (thrown) {
      // Thrown on, it would make a run that is traced differ from one that is not.
      return `cannot be shown: ${String(thrown)}`;
    }
  }
}
