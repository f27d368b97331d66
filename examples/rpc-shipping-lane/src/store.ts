/**
 * The store. It lists artifacts over RPC, and sends them over the shipping lane on the caller's
 * connection.
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Transport } from "@octopii/interfaces";
import { createRpc, RpcError, registerService } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import { artifacts } from "./artifacts.ts";

/** Serves the files of a directory. @returns The store's address and a function to close it. */
export async function openStore(transport: Transport, directory: string) {
  const rpc = createRpc();
  const lane = createShippingLane();
  const names = () => readdirSync(directory).sort();

  registerService(rpc.router, artifacts, {
    list: () => names().map((name) => ({ name, bytes: statSync(join(directory, name)).size })),
    deliver: async (name, { connection, signal }) => {
      // Check the name against the listing, so that a caller cannot open an arbitrary path.
      if (!names().includes(name))
        throw new RpcError("NOT_FOUND", `Artifact "${name}" not found.`, { outcome: "failed" });
      const { checksum } = await lane.sendFile(connection, join(directory, name), { signal });
      return checksum;
    },
  });

  const listener = await transport.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      // Route each stream by its protocol name.
      connection.onStream = (stream) => {
        if (rpc.acceptStream(stream, connection)) return;
        if (lane.acceptStream(stream, connection)) return;
        stream.reset(1);
      };
    },
  });
  return {
    address: listener.address,
    close: async () => {
      await lane.close();
      await rpc.close();
      await transport.close();
    },
  };
}
