import { subscribe } from "node:diagnostics_channel";
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { closeOnSignal } from "@octopii/store";
import { store } from "./store";

// Lets open requests finish before the store closes. Next.js does not expose its HTTP server, so
// this takes it from the first request. Until then, the store handles a signal by itself.
let hasServer = false;
subscribe("http.server.request.start", (message) => {
  const { server, socket } = message as { server: Server; socket: Socket };
  if (hasServer || socket.localPort !== Number(process.env.PORT)) return;
  hasServer = true;
  closeOnSignal(store, { server });
});
