import { expect, it } from "vitest";
import { RpcError } from "../../src/index.ts";
import { ask, startServers } from "../support/servers.ts";

class RefusalError extends Error {
  readonly code = "REFUSED";
  readonly outcome = "failed";
}

it.each(["failed", "unknown"] as const)(
  "gives a policy's error the outcome %s of an earlier attempt",
  async (outcome) => {
    const refusal = Object.freeze(new RefusalError("Refused."));
    const { channel, routers, settle } = await startServers(
      {},
      {
        classify: ({ address }) =>
          address === "b:1" ? { kind: "request", error: refusal } : undefined,
      },
    );
    for (const router of Object.values(routers)) {
      router.remove(ask.name);
      router.handle(ask, () => Promise.reject(new RpcError("UNAVAILABLE", "Down.", { outcome })));
    }
    const error = await settle(channel.call(ask, "", { idempotent: true }));
    expect(error).toBeInstanceOf(RefusalError);
    expect(error).toMatchObject({ code: "REFUSED", message: "Refused.", outcome });
  },
);
