import { expect, it, vi } from "vitest";

it("shares no cache entry between the clients of two copies of the module", async () => {
  async function getKey(token: string): Promise<unknown> {
    vi.resetModules();
    const { createLiveClient } = await import("../src/client/index.ts");
    const live = createLiveClient({ url: "http://127.0.0.1/live", headers: { token } });
    return Object(live).value.queryOptions(0).queryKey;
  }
  expect(await getKey("ada")).not.toEqual(await getKey("bob"));
});
