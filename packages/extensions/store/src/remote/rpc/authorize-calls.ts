import { objectOrEmpty, shorten } from "@octopii/common";
import { isCoreError } from "@octopii/core";
import type { PeerIdentity } from "@octopii/interfaces";
import type { RpcContext } from "@octopii/rpc";
import { formatKey } from "../../data/encoding/keys.ts";
import type { Access, ModuleDefinition } from "../../definition/definition.ts";
import {
  type Call,
  denyCommand,
  editCommand,
  importCommand,
  pack,
  pollCommand,
  purgeCommand,
  unpack,
} from "../../execution/requests/batch.ts";
import { findJobName } from "../../features/jobs/job-feature.ts";
import { timerPrefix } from "../../features/jobs/shared.ts";
import type { StoreParts } from "../../schema/store-parts.ts";

type Commands = ModuleDefinition["commands"];

/** A built-in command that is not listed is internal (invariant: deny by default). */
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
  if (command === undefined) return undefined;
  return (command as { readonly access?: Access }).access ?? "read-write";
}

/**
 * Checks and audits the commands of a batch. A denied call is replaced with one that only fails, so
 * that the other calls still run. The replacement has no idempotency key: with it, the caller could
 * receive the result that an authorized caller stored under that key.
 */
export function authorizeCalls(
  parts: StoreParts,
  calls: readonly Call[],
  context: RpcContext | undefined,
): Call[] {
  const { cluster } = parts;
  const { commands } = parts.definition;
  return calls.map((call) => {
    const [name, input] = call;
    // `$jobs.complete` runs the command that its input names. Check the access of that command, or
    // a worker could use a completion to run a restricted one.
    const isCompletion = name === "$jobs.complete";
    const command = isCompletion ? String(objectOrEmpty(unpack(input)).command) : name;
    const isBuiltIn = name[0] === "$";
    const needsAdmin = isBuiltIn && retriesRestrictedTimer(parts, call);
    const access = needsAdmin ? "admin" : getAccess(commands, command);
    if (access === undefined) return call;
    const isControl = isBuiltIn && !isCompletion && access !== "read-write";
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

/**
 * Whether a call retries a failed timer whose command is not known to be `read-write`. Such a timer
 * is kept as a dead letter, and retrying it runs its command. Any `read-write` client may retry
 * jobs, and could thus run a restricted command, so this call needs the role `admin`.
 */
function retriesRestrictedTimer({ definition, reads }: StoreParts, [name, packed]: Call): boolean {
  if (name !== "$jobs.retry" && name !== "$jobs.changeAll") return false;
  const input = unpack(packed);
  const { action, name: selected } = objectOrEmpty(input);
  const type: unknown =
    typeof input === "string"
      ? reads.readIfIntact((view) => findJobName(view, input))
      : action === "retry" && selected;
  if (typeof type !== "string" || !type.startsWith(timerPrefix)) return false;
  return getAccess(definition.commands, type.slice(timerPrefix.length)) !== "read-write";
}

/** Summarizes a built-in command's input for the audit log: names and keys, but never values. */
function describeInput(command: string, input: unknown): object {
  if (command === "$jobs.changeAll") {
    const { action, name, states } = objectOrEmpty(input);
    return { action: formatKey(action), target: formatKey(name), states: formatKey(states) };
  }
  if (command !== editCommand && command !== importCommand)
    return typeof input === "string" ? { target: formatKey(input) } : {};
  const edits = [command === importCommand ? objectOrEmpty(input).rows : input].flat();
  const rows = edits.slice(0, maxLoggedEdits).map((edit) => {
    const { table, key, value } = objectOrEmpty(edit);
    return `${value === undefined ? "delete" : "set"} ${formatKey(table)} ${formatKey(key)}`;
  });
  return { count: edits.length, rows };
}

/** Whether a peer has the rights of the `admin` role over the rows. */
export function mayEdit(cluster: StoreParts["cluster"], peer: PeerIdentity): boolean {
  try {
    cluster.checkPermission(peer, "edit");
    return true;
  } catch (error) {
    if (isCoreError(error, "OCTOPII_PERMISSION_DENIED")) return false;
    throw error;
  }
}
