import { setTimeout as sleep } from "node:timers/promises";
import { getErrorCode, getErrorMessage } from "@octopii/common";
import {
  type Coordinator,
  createCoordinator,
  isCoordinationError,
  type Lock,
} from "@octopii/coordination";
import { isStoreError } from "@octopii/store";
import type { Command } from "commander";
import { type StoreCall, withClient } from "../client/cluster-command.ts";
import { integerParser, parseSeconds } from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { withInterruption } from "../command/interruption.ts";
import { addClientOptions, connectLocks } from "../config/client-config.ts";
import { failedError, inputError, usageError } from "../errors.ts";
import { runGuarded } from "./run-guarded.ts";

const help = `
Waiters get the lock in order of arrival. The command receives the fencing token
in OCTOPII_FENCING_TOKEN. Signals are forwarded to its process group, and Ctrl-Z
is ignored. If the lock may be lost or this process is killed, the group
receives SIGTERM, and SIGKILL after --kill-after. The command has no controlling
terminal, so it cannot prompt for a password.

Only the fencing token guarantees exclusion: the next owner may start before a
paused or slow command has exited.

Examples:
  octopii lock backup -- ./backup.sh
  octopii lock deploy --timeout 60 -- sh -c 'echo $OCTOPII_FENCING_TOKEN'

Exit codes: that of the command, or 128 plus the signal that ended it; 1 the
lock was not acquired or may be lost; 2 invalid input; 126 the command cannot
run; 127 it was not found.`;

/** The time until an unresponsive cluster causes a warning. Also limits the wait for a release. */
const maxWaitMs = 5_000;

interface LockOptions {
  readonly ttl: number;
  readonly killAfter: number;
}

export function addLockCommand(program: Command): void {
  addClientOptions(program.command("lock"))
    .usage("[options] <name> -- <command...>")
    .argument("<name>", "name of the lock")
    .argument("<command...>", "the command and its arguments")
    .option(
      "--timeout <seconds>",
      "how long to wait for the lock (default: no limit)",
      parseSeconds,
    )
    .option("--ttl <seconds>", "how long the lock lasts without a keep-alive", parseSeconds, 10)
    .option("--kill-after <seconds>", "time from SIGTERM to SIGKILL", integerParser(0, 86_400), 2)
    .addHelpText("after", help)
    .action(
      toAction((invocation, name: string, words: string[], options: LockOptions) => {
        if (words[0] === "") throw usageError("the command after -- is empty");
        return withClient(connectLocks, invocation, (call) =>
          runLocked(name, words, options, call),
        );
      }),
    );
}

async function runLocked(
  name: string,
  words: readonly string[],
  { ttl, killAfter }: LockOptions,
  call: StoreCall,
): Promise<number> {
  const { client, io } = call;
  const coordinator = createCoordinator(client);
  try {
    const { token, signal, assertHeld } = await acquire(coordinator, name, ttl * 1_000, call);
    const env = { ...io.env, OCTOPII_FENCING_TOKEN: String(token) };
    const code = await runGuarded(words, { env, signal, killAfterMs: killAfter * 1_000 });
    // Check the lock directly. If this process was suspended, the lock may have expired although
    // `signal` has not aborted yet.
    assertHeld();
    return code;
  } catch (cause) {
    if (isCoordinationError(cause, "OCTOPII_COORDINATION_NOT_HELD")) {
      const message = `The lock may have been lost before the command finished. Check its work. Cause: ${cause.message}`;
      throw failedError(message, { cause });
    }
    if (isStoreError(cause, "OCTOPII_UNKNOWN_NAME")) {
      const message = `This cluster's store has no locks. Add coordination() of @octopii/coordination to the "include" of its definition.`;
      throw inputError(message, { cause });
    }
    if (!(cause as NodeJS.ErrnoException).syscall?.startsWith("spawn")) throw cause;
    io.stderr.write(`octopii: Cannot run ${JSON.stringify(words[0])}: ${getErrorMessage(cause)}\n`);
    return getErrorCode(cause) === "ENOENT" ? 127 : 126;
  } finally {
    // Limit the wait, because the release would retry for the whole TTL if the cluster is down. The
    // caller then closes the client, which stops the retries, and the lock expires by itself.
    await Promise.race([coordinator.close(), sleep(maxWaitMs, undefined, { ref: false })]);
  }
}

function acquire(
  coordinator: Coordinator,
  name: string,
  ttlMs: number,
  { client, timeoutMs, io }: StoreCall,
): Promise<Lock> {
  // lock() retries silently, so the user cannot tell an unreachable cluster from a lock that is
  // taken. Read an arbitrary lock in parallel, and print a warning if that fails.
  const probe = new AbortController();
  client.queries.lockHolder("-", { timeoutMs: maxWaitMs, signal: probe.signal }).catch((error) => {
    if (probe.signal.aborted || isStoreError(error, "OCTOPII_UNKNOWN_NAME")) return;
    io.stderr.write(`octopii: Still waiting for the cluster. Cause: ${getErrorMessage(error)}\n`);
  });
  return withInterruption("Interrupted. The command was not started.", async (signal) => {
    const lock = await coordinator.lock(name, { ttlMs, timeoutMs, signal });
    // An interrupted process is about to end, so it must not start the command.
    signal.throwIfAborted();
    return lock;
  }).finally(() => probe.abort());
}
