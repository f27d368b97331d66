import { AddressBook } from "@octopii/raft-server/internal";
import { expect, it } from "vitest";
import { encodePlain, encodeRevoke } from "../../src/protocol/envelope.ts";
import {
  type ApplyWork,
  CommandApplier,
  emptyResult,
} from "../../src/replication/command-applier.ts";
import type { Damage } from "../../src/replication/damage.ts";
import { OwnState } from "../../src/replication/snapshot-layout.ts";

it("applies a revocation, but no command, after it has halted", async () => {
  const machine = {
    apply(): never {
      throw new Error("A bug");
    },
    query: () => new Uint8Array(),
  };
  const intact = { description: null, signal: new AbortController().signal } as Damage;
  const own = new OwnState(new AddressBook([]));
  const applier = new CommandApplier(machine, own, intact, () => undefined);
  const command = encodePlain(Uint8Array.of(1));
  const log = [command, encodeRevoke("1234"), command];
  const work: ApplyWork = {
    commands: log.map((data, at) => ({ index: at + 1, term: 1, kind: "command", data })),
    results: [],
  };
  await applier.applyBatch(work);
  const halted = { halted: { index: 1 } };
  expect(work.results).toMatchObject([halted, emptyResult, halted]);
  expect(own.revoked.list()).toEqual(["1234"]);
});
