import type { TimerClient } from "../../definition/operations.js";

type Call = (name: string, input: unknown, options: never) => Promise<unknown>;

/** Implements `AdminClient.timers`. */
export function createTimerClient(command: Call, query: Call): TimerClient {
  const bind = (call: Call, method: string) => call.bind(null, `$timers.${method}`);
  const client: Record<keyof TimerClient, unknown> = {
    status: bind(query, "status").bind(null, undefined),
    list: bind(query, "list"),
    get: bind(query, "get"),
    cancel: bind(command, "cancel"),
    retry: bind(command, "retry"),
    pause: bind(command, "pause"),
    resume: bind(command, "resume"),
  };
  return client as TimerClient;
}
