import { defineService, unary } from "@octopii/rpc";

export const artifacts = defineService("artifacts", {
  list: unary<void, { name: string; bytes: number }[]>(),
  /** Sends an artifact over the shipping lane, and returns its SHA-256 once it has arrived. */
  deliver: unary<string, string>(),
});
