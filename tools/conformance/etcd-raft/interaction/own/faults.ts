import type { Arguments } from "../arguments.ts";
import type { Command } from "../commands.ts";
import {
  describeEntry,
  describeEnvelope,
  describeHardState,
  describeSnapshot,
} from "../describe.ts";
import { type Envelope, isLocal } from "../envelope.ts";
import type { Environment } from "../environment.ts";

/** Commands that inject node and network faults. */
export const faultCommands: Readonly<Record<string, Command>> = {
  crash: { options: ["lose-unsynced"], run: crash },
  restart: { options: [], run: restart },
  dup: { options: ["from", "to", "type"], run: duplicate },
  reorder: { options: ["to", "order"], run: reorder },
  partition: { options: [], run: partition },
  heal: { options: [], run: heal },
  "fail-snapshot": { options: ["from", "to"], run: failSnapshot },
  "report-snapshot": { options: ["from", "to", "delivered"], run: reportSnapshot },
};

/**
 * `crash ID [lose-unsynced=false]`: stops a node. Its pending writes are lost, or completed with
 * `lose-unsynced=false`.
 */
function crash(environment: Environment, args: Arguments): void {
  const { threads } = environment.takeDown(args.id(0));
  const isLost = args.text("lose-unsynced", "true") !== "false";
  for (const write of threads.unsynced) {
    const verb = isLost ? "lost" : "stored";
    if (write.hardState !== null)
      environment.printer.line(`${verb} HardState ${describeHardState(write.hardState)}`);
    if (write.snapshot !== null)
      environment.printer.line(`${verb} Snapshot ${describeSnapshot(write.snapshot)}`);
    for (const entry of write.entries) environment.printer.line(`${verb} ${describeEntry(entry)}`);
  }
  // The node is down, so the responses are discarded.
  if (!isLost) while (threads.hasWork("append")) threads.process("append", () => undefined);
}

/** `restart ID`: restarts a crashed node. */
function restart(environment: Environment, args: Arguments): void {
  const id = args.id(0);
  if (!environment.isDown(id)) throw new Error(`node ${id} is up: crash it first`);
  environment.put(environment.nodeIncludingDown(id).restart());
}

/** Returns the in-flight messages between nodes that match `from`, `to` and `type`. */
function selected(environment: Environment, args: Arguments): Envelope[] {
  const matches = (key: string, value: string | number): boolean =>
    !args.has(key) || args.text(key, "") === String(value);
  return environment.inFlight.filter((envelope) => {
    const { from, to, type } = envelope;
    return (
      !isLocal(envelope) && matches("from", from) && matches("to", to) && matches("type", type)
    );
  });
}

/**
 * `dup [from=ID] [to=ID] [type=NAME]`: queues a duplicate of each matching message after all
 * messages in flight.
 */
function duplicate(environment: Environment, args: Arguments): void {
  for (const envelope of selected(environment, args)) {
    environment.inFlight.push({ ...envelope });
    environment.printer.line(`again: ${describeEnvelope(envelope)}`);
  }
}

/**
 * `reorder to=ID [order=(N,…)]`: reorders a node's incoming messages. The default is reverse order.
 */
function reorder(environment: Environment, args: Arguments): void {
  const before = selected(environment, args);
  const order = args.has("order") ? args.list("order") : before.map((_, at) => before.length - at);
  const after = order.map((place) => {
    const envelope = before[place - 1];
    if (envelope === undefined)
      throw new Error(`there is no message ${place} among ${before.length}`);
    return envelope;
  });
  if (new Set(after).size !== before.length)
    throw new Error(`the order must name each of the ${before.length} messages once`);
  const moved = new Set(before);
  environment.inFlight = [
    ...environment.inFlight.filter((envelope) => !moved.has(envelope)),
    ...after,
  ];
  for (const envelope of after) environment.printer.line(describeEnvelope(envelope));
}

/** `partition ID…`: drops all messages between these nodes and the others. */
function partition(environment: Environment, args: Arguments): void {
  environment.partition = new Set(args.ids);
}

/** `heal`: removes the partition. */
function heal(environment: Environment): void {
  environment.partition = new Set();
}

/**
 * `fail-snapshot from=ID to=ID`: drops an in-flight snapshot and reports the failure to the sender.
 */
function failSnapshot(environment: Environment, args: Arguments): void {
  const to = args.required("to");
  const lost = selected(environment, args).filter(({ type }) => type === "MsgSnap");
  if (lost.length === 0) throw new Error(`no snapshot is in flight to node ${to}`);
  for (const envelope of lost) environment.printer.line(`dropped: ${describeEnvelope(envelope)}`);
  environment.inFlight = environment.inFlight.filter((envelope) => !lost.includes(envelope));
  environment
    .node(args.required("from"))
    .step({ snapshotReports: [{ peer: to, delivered: false }] });
}

/**
 * `report-snapshot from=ID to=ID [delivered=true]`: reports the result of a transfer to the sender.
 */
function reportSnapshot(environment: Environment, args: Arguments): void {
  const report = { peer: args.required("to"), delivered: args.flag("delivered") };
  environment.node(args.required("from")).step({ snapshotReports: [report] });
}
