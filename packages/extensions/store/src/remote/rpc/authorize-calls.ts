import { isCoreError } from "@octopii/core";
import type { EmbeddedNode } from "@octopii/core/embedding";
import type { RpcContext } from "@octopii/rpc";
import { formatKey } from "../../data/encoding/keys.js";
import type { Access, ModuleDefinition } from "../../definition/definition.js";
import { shorten } from "../../definition/validate.js";
import {
  type Call,
  denyCommand,
  editCommand,
  importCommand,
  pack,
  pollCommand,
  purgeCommand,
  unpack,
} from "../../execution/requests/batch.js";

type Commands = ModuleDefinition["commands"];

/** A built-in command that is not listed is internal (invariant: absence grants nothing). */
const builtInAccess: Readonly<Record<string, Access | "audited">> = {
  [editCommand]: "admin",
  [importCommand]: "admin",
  [purgeCommand]: "admin",
  "$timers.cancel": "admin",
  "$timers.retry": "admin",
  "$timers.pause": "admin",
  "$timers.resume": "admin",
  "$jobs.cancel": "audited",
  "$jobs.retry": "audited",
  "$jobs.promote": "audited",
  "$jobs.delete": "audited",
  "$jobs.pause": "audited",
  "$jobs.resume": "audited",
  "$jobs.changeAll": "audited",
  "$jobs.enqueue": "read-write",
  "$jobs.sync": "read-write",
  [pollCommand]: "read-write",
  "$jobs.renew": "read-write",
  "$jobs.complete": "read-write",
};
const maxLoggedEdits = 20;

/**
 * Returns who may call a command, or undefined for an unknown name, which the executor rejects.
 * `audited` is `read-write` with an audit record.
 */
export function getAccess(commands: Commands, name: string): Access | "audited" | undefined {
  if (name[0] === "$") return builtInAccess[name] ?? "internal";
  const command = commands[name];
  return command && (Object(command).access ?? "read-write");
}

/**
 * Checks and audits the commands of a batch. Replaces each denied call with one that only fails, so
 * that it reads no result of an idempotency key, and the other calls still run.
 */
export function authorizeCalls(
  { cluster, commands }: { readonly cluster: EmbeddedNode; readonly commands: Commands },
  calls: readonly Call[],
  context: RpcContext | undefined,
): Call[] {
  return calls.map((call) => {
    const [name, input, , lease] = call;
    const isCompletion = name === "$jobs.complete";
    const command = isCompletion ? String(Object(unpack(input)).command) : name;
    const access = getAccess(commands, command);
    // Only the transaction can check whether a lease is current, and which job it belongs to.
    const isLeftToLease = access === "internal" && (isCompletion || lease !== undefined);
    if (access === undefined || (isLeftToLease && command in commands)) return call;
    const isControl = name[0] === "$" && !isCompletion && access !== "read-write";
    const details = isControl ? describeInput(name, unpack(input)) : undefined;
    const logged = access === "internal" ? shorten(command) : command;
    try {
      cluster.authorizeCommand({ context, access, command: logged, details });
      return call;
    } catch (error) {
      if (!isCoreError(error, "OCTOPII_PERMISSION_DENIED")) throw error;
      const denial = [`Command ${logged} did not run. ${error.message}`, error.details];
      return [denyCommand, pack(denial, "The denial")];
    }
  });
}

/** Summarizes a built-in command's input for the audit log: names and keys, but never values. */
function describeInput(command: string, input: unknown): object {
  if (command === "$jobs.changeAll") {
    const { action, name, states } = Object(input);
    return { action: formatKey(action), target: formatKey(name), states: formatKey(states) };
  }
  if (command !== editCommand && command !== importCommand)
    return typeof input === "string" ? { target: formatKey(input) } : {};
  const edits = [command === importCommand ? Object(input).rows : input].flat();
  const rows = edits.slice(0, maxLoggedEdits).map((edit) => {
    const { table, key, value } = Object(edit);
    return `${value === undefined ? "delete" : "set"} ${formatKey(table)} ${formatKey(key)}`;
  });
  return { count: edits.length, rows };
}
