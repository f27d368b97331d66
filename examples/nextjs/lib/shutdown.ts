import { subscribe } from "node:diagnostics_channel";
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { closeOnSignal } from "@octopii/store";
import { store } from "./store";

/** Leaves time to close the store before a supervisor kills the process, usually after 30 s. */
const taskTimeoutMs = 10_000;
let pendingTasks = 0;

function waitUntil(task: Promise<unknown>): void {
  pendingTasks++;
  void task.catch(console.error).finally(() => {
    pendingTasks--;
  });
}

// Next.js passes the work of after() to this hook, which it documents for hosting platforms.
Reflect.set(globalThis, Symbol.for("@next/request-context"), { get: () => ({ waitUntil }) });

async function close(): Promise<void> {
  const deadline = performance.now() + taskTimeoutMs;
  while (pendingTasks > 0 && performance.now() < deadline) await sleep(10);
  if (pendingTasks > 0)
    console.error(
      `Shutdown abandons ${pendingTasks} responses or after() tasks after ${taskTimeoutMs} ms. ` +
        "Use a job for work that must finish.",
    );
  await store.close();
}

// Lets open requests finish before the store closes. Next.js does not expose its HTTP server, so
// this takes it from the first request. Until then, the store handles a signal by itself.
let hasServer = false;
subscribe("http.server.request.start", (message) => {
  const { server, socket } = message as { server: Server; socket: Socket };
  if (hasServer || socket.localPort !== Number(process.env.PORT)) return;
  hasServer = true;
  closeOnSignal({ close }, { server });
});
