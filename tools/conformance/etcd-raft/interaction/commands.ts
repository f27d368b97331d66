import type { Directive } from "../../data-driven.ts";
import { addNodes, addNodesOptions, electionTicks } from "./add-nodes.ts";
import { type Arguments, parseChanges, parseNatural } from "./arguments.ts";
import {
  describeEntry,
  describeEnvelope,
  describeProgress,
  hexadecimal,
  roleNames,
} from "./describe.ts";
import { toEnvelope } from "./envelope.ts";
import type { Environment } from "./environment.ts";
import type { ConfigurationChange } from "./raft.ts";

/** Executes a directive. The message of a thrown error becomes part of the output. */
export interface Command {
  /** The accepted option names. */
  readonly options: readonly string[];
  run(environment: Environment, args: Arguments, directive: Directive): void;
}

const forEachNode = (
  what: string,
  process: (environment: Environment, id: number) => void,
): Command => ({
  options: [],
  run(environment, { ids }) {
    for (const id of ids) {
      if (ids.length === 1) {
        process(environment, id);
      } else {
        environment.printer.line(`> ${id} ${what}`);
        environment.printer.indented(() => process(environment, id));
      }
    }
  },
});

/** Creates a command that needs only its parsed arguments. */
const createCommand = (
  options: readonly string[],
  run: (environment: Environment, args: Arguments) => void,
): Command => ({ options, run });

function throwIfError(errorText: string | null): void {
  if (errorText !== null) throw new Error(errorText);
}

/** The commands of etcd's own scenarios. */
export const etcdCommands: Readonly<Record<string, Command>> = {
  "add-nodes": createCommand(addNodesOptions, (environment, args) =>
    addNodes(environment, args, true),
  ),
  campaign: createCommand(
    [],
    (environment, args) => void environment.node(args.id(0)).step({ campaign: true }),
  ),
  compact: createCommand([], compact),
  "deliver-msgs": { options: ["drop", "type"], run: deliver },
  "forget-leader": createCommand([], forgetLeader),
  "log-level": createCommand([], (environment, args) => environment.printer.setLevel(args.word(0))),
  "process-append-thread": forEachNode("processing append thread", (environment, id) =>
    environment.processThread(id, "append"),
  ),
  "process-apply-thread": forEachNode("processing apply thread", (environment, id) =>
    environment.processThread(id, "apply"),
  ),
  "process-ready": forEachNode("handling Ready", (environment, id) => environment.processReady(id)),
  propose: createCommand([], propose),
  "propose-conf-change": { options: ["v1", "transition"], run: proposeChange },
  "raft-log": createCommand([], (environment, args) => printLog(environment, args.id(0))),
  "raft-state": createCommand([], printStates),
  "report-unreachable": createCommand([], reportUnreachable),
  "send-snapshot": createCommand([], sendSnapshot),
  "set-randomized-election-timeout": createCommand(["timeout"], checkElectionTimeout),
  stabilize: createCommand(["log-level"], stabilize),
  status: createCommand([], printStatus),
  "tick-election": createCommand([], (environment, args) =>
    tick(environment, args.id(0), "electionTicks"),
  ),
  "tick-heartbeat": createCommand([], (environment, args) =>
    tick(environment, args.id(0), "heartbeatTicks"),
  ),
  "transfer-leadership": createCommand(["from", "to"], (environment, args) => {
    environment.node(args.required("from")).step({ transferTo: args.required("to") });
  }),
};

function compact(environment: Environment, args: Arguments): void {
  const node = environment.node(args.id(0));
  node.compact(args.id(1));
  printLog(environment, node.id);
}

function deliver(environment: Environment, args: Arguments, directive: Directive): void {
  // Keep the order in which the recipients are written.
  const recipients = directive.args.flatMap(({ key, values }) => {
    if (values.length === 0) return [{ id: parseNatural(key), drop: false }];
    return key === "drop" ? values.map((value) => ({ id: parseNatural(value), drop: true })) : [];
  });
  if (environment.deliver(args.text("type", ""), recipients) === 0)
    environment.printer.line("no messages");
}

function forgetLeader(environment: Environment, args: Arguments): void {
  const node = environment.node(args.id(0));
  if (node.settings.options.leaseReads === true && node.status.role === "follower") {
    environment.printer.log({
      level: "ERROR",
      text: "ignoring MsgForgetLeader due to ReadOnlyLeaseBased",
    });
  }
  node.step({ forgetLeader: true });
}

function propose(environment: Environment, args: Arguments): void {
  const data = new TextEncoder().encode(args.word(1));
  throwIfError(environment.node(args.id(0)).propose({ kind: "command", data }));
}

function proposeChange(environment: Environment, args: Arguments, { input }: Directive): void {
  const transition = args.text("transition", "auto");
  if (transition !== "auto" && transition !== "implicit" && transition !== "explicit")
    throw new Error(`unknown transition ${transition}`);
  const changes = parseChanges(input);
  const isV1 = args.flag("v1");
  if (isV1 && (changes.length !== 1 || transition !== "auto")) {
    throw new Error("v1 conf change can only have one operation and no transition");
  }
  const change: ConfigurationChange = { transition, changes };
  throwIfError(environment.node(args.id(0)).propose({ kind: "change", change, isV1 }));
}

function printLog(environment: Environment, id: number): void {
  const { printer } = environment;
  const { firstIndex, lastIndex, entries } = environment.node(id).dependencies.storage;
  if (entries.length === 0)
    printer.write(`log is empty: first index=${firstIndex}, last index=${lastIndex}`);
  for (const entry of entries) printer.line(describeEntry(entry));
}

function printStates(environment: Environment): void {
  for (const node of environment.nodes) {
    const { id, role, configuration, currentTerm, leaderId } = node.status;
    const isVoter = configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
    environment.printer.line(
      `${id}: ${roleNames[role]} (${isVoter ? "Voter" : "Non-Voter"}) Term:${currentTerm} Lead:${leaderId}`,
    );
  }
}

function printStatus(environment: Environment, args: Arguments): void {
  for (const progress of environment.node(args.id(0)).status.progress) {
    environment.printer.line(`${progress.id}: ${describeProgress(progress)}`);
  }
}

function reportUnreachable(environment: Environment, args: Arguments): void {
  const node = environment.node(args.id(0));
  const { role, progress } = node.status;
  const peer = args.id(1);
  if (role === "leader" && !progress.some(({ id }) => id === peer)) {
    environment.printer.log({
      level: "DEBUG",
      text: `${hexadecimal(node.id)} no progress available for ${hexadecimal(peer)}`,
    });
  }
  node.step({ unreachable: [peer] });
}

function sendSnapshot(environment: Environment, args: Arguments): void {
  const node = environment.node(args.id(0));
  const { currentTerm: term } = node.status;
  const snapshot = node.dependencies.machine.latest;
  const envelope = toEnvelope({
    type: "InstallSnapshot",
    group: 0,
    from: node.id,
    to: args.id(1),
    term,
    snapshot,
  });
  environment.inFlight.push(envelope);
  environment.printer.write(describeEnvelope(envelope));
}

function checkElectionTimeout(environment: Environment, args: Arguments): void {
  const timeout = electionTicks + environment.node(args.id(0)).dependencies.random.drawn;
  // The replay reads ahead, so the core should already have drawn this timeout.
  if (timeout !== args.required("timeout"))
    throw new Error(`the election timeout is ${timeout} and can no longer be changed`);
}

function stabilize(environment: Environment, args: Arguments): void {
  const ids = args.words.length > 0 ? args.ids : environment.nodes.map(({ id }) => id);
  const { level } = environment.printer;
  environment.printer.setLevel(args.text("log-level", level));
  try {
    environment.stabilize(ids);
  } finally {
    environment.printer.setLevel(level);
  }
}

function tick(
  environment: Environment,
  id: number,
  count: "electionTicks" | "heartbeatTicks",
): void {
  const node = environment.node(id);
  for (let ticks = node.settings.options[count] ?? 0; ticks > 0; ticks--) node.tick();
}
