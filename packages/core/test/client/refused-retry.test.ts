import type { Connection } from "@octopii/interfaces";
import { createRouter, createRpc } from "@octopii/rpc";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { type Client, createClient } from "../../src/client/client.ts";
import { tooManyClientsCode } from "../../src/network/transport/close-codes.ts";
import { adminMethod } from "../../src/protocol/admin-request.ts";
import { queryMethod } from "../../src/protocol/methods.ts";

/** Makes a call to a member that disconnects while it runs the call, and then refuses the retry. */
async function getError(call: (client: Client) => Promise<unknown>): Promise<unknown> {
  const world = createSimulation({ seed: 1 });
  const member = world.process("member");
  const router = createRouter();
  const rpc = createRpc({ clock: member.clock, scheduler: member.scheduler, router });
  let first: Connection | undefined;
  const disconnect = () => {
    first?.close(0, "restarting");
    return new Uint8Array();
  };
  router.handle(adminMethod, disconnect);
  router.handle(queryMethod, disconnect);
  const onConnection = (connection: Connection): void => {
    first ??= connection;
    if (connection === first) rpc.serve(connection);
    else connection.close(tooManyClientsCode, "full");
  };
  await world.runUntilSettled(member.transport.listen({ address: "member:1", onConnection }));
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient({ addresses: ["member:1"] }, { transport, clock, scheduler, random });
  return world.runUntilSettled(call(client).catch((error: unknown) => error));
}

it("reports an unknown outcome if the retry of an interrupted change is refused", async () => {
  const error = await getError((client) => client.updateAddress(2, "moved:1"));
  expect(error).toMatchObject({ code: "OCTOPII_TOO_MANY_CLIENTS", outcome: "unknown" });
});

it("reports that a query had no effect if its retry is refused", async () => {
  const error = await getError((client) => client.query(Uint8Array.of(1)));
  expect(error).toMatchObject({ code: "OCTOPII_TOO_MANY_CLIENTS", outcome: "failed" });
});
