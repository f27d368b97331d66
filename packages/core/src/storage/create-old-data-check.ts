import { ChunkReader, getErrorCode } from "@octopii/common";
import { type OldDataCheck, OldFormatError } from "@octopii/raft-server/internal";
import { decodeEnvelope } from "../protocol/envelope.ts";
import { skipOwnState } from "../replication/snapshot-layout.ts";
import { getExecutorHooks } from "../types/executor-hooks.ts";
import type { EmbeddedStateMachine } from "../types/state-machine.ts";

/**
 * Finds the data of format 1 that this release cannot convert: a snapshot without the section of
 * backup nonces, and the commands or state of an early typed machine or store.
 * @param machine - Without it, only the sections that precede its state are checked.
 */
export function createOldDataCheck(machine?: EmbeddedStateMachine): OldDataCheck {
  const hooks = machine && getExecutorHooks(machine);
  /** A typed machine's entries and snapshots start with the same mark. */
  function checkTyped(bytes: Uint8Array): void {
    try {
      hooks?.checkFormat(bytes);
    } catch {
      throw new OldFormatError(bytes[0] === 0xfe ? "94fda2da" : "3d9e9909");
    }
  }
  return {
    async checkSnapshot(chunks) {
      const reader = new ChunkReader(chunks);
      try {
        await skipOwnState(reader).catch((error: unknown) => {
          // The file's checksums have matched, unless the error has a code.
          throw getErrorCode(error) === undefined ? new OldFormatError("b5d97591") : error;
        });
        if (hooks !== undefined) checkTyped((await reader.read(10)) ?? Uint8Array.of(0));
      } finally {
        await reader.end();
      }
    },
    checkCommand(data) {
      const envelope = decodeEnvelope(data, 1);
      if (!("command" in envelope)) return;
      checkTyped(envelope.command);
      const commit = machine?.findOldFormat?.(envelope.command);
      if (commit !== undefined) throw new OldFormatError(commit);
    },
  };
}
