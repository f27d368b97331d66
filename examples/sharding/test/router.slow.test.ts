import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, startNode } from "@octopii/store";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { directory } from "../src/directory.ts";
import { createRouter } from "../src/router.ts";
import { shop } from "../src/shop.ts";

const outage = { code: expect.stringMatching(/^OCTOPII_(UNAVAILABLE|TIMEOUT)$/) };

/** Starts one node for each cluster. */
async function deploy() {
  const root = mkdtempSync(join(tmpdir(), "sharding-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const identity = { dev: true, certificates: join(root, "certificates") };

  async function install(name: string) {
    const listenAddress = `127.0.0.1:${await reservePort()}`;
    const options = { ...identity, listenAddress, directory: join(root, name) };
    const start = () =>
      name === "directory" ? startNode(directory, options) : startNode(shop, options);
    let node = await start();
    onTestFinished(() => node.close());
    const client = { ...identity, addresses: [listenAddress], requestTimeoutMs: 600_000 };
    return {
      client,
      /** @param timeoutMs - How long the calls of later routers wait for the stopped node. */
      async stop(timeoutMs: number) {
        client.requestTimeoutMs = timeoutMs;
        await node.close();
      },
      /** Has the effect of restoring a backup that precedes all tenants. */
      async wipe() {
        await node.close();
        rmSync(options.directory, { recursive: true });
        node = await start();
      },
    };
  }
  const stores = {
    directory: await install("directory"),
    "shop-a": await install("shop-a"),
    "shop-b": await install("shop-b"),
  };
  type Name = keyof typeof stores;

  function closeLater<Client extends { close(): Promise<void> }>(client: Client): Client {
    onTestFinished(() => client.close());
    return client;
  }

  function startRouter(openCluster: string, names: Name[] = ["shop-a", "shop-b"]) {
    const clusters = new Map(
      names.map((name) => [name, closeLater(connect<typeof shop>({ ...stores[name].client }))]),
    );
    const router = createRouter({
      directory: closeLater(connect<typeof directory>({ ...stores.directory.client })),
      clusters,
      openCluster,
    });
    const getName = (client: unknown) => names.find((name) => clusters.get(name) === client);
    return {
      assign: router.assign,
      locate: async (tenant: string) => getName(await router.find(tenant)),
      order: async (tenant: string) => (await router.find(tenant))?.commands.order(tenant),
      async signUp(tenant: string, owner = "ada") {
        const cluster = await router.assign(tenant);
        await cluster.commands.createTenant({ tenant, owner });
        return getName(cluster);
      },
    };
  }
  return { stores, startRouter };
}

describe("the router", () => {
  it("sends only new tenants to a new cluster", async () => {
    const { startRouter } = await deploy();
    const old = startRouter("shop-a", ["shop-a"]);
    await old.signUp("acme");
    await old.order("acme");
    await old.assign("interrupted");
    const router = startRouter("shop-b");
    expect(await router.signUp("acme")).toBe("shop-a");
    expect(await router.order("acme")).toBe(2);
    expect(await router.signUp("interrupted")).toBe("shop-a");
    expect(await router.signUp("new")).toBe("shop-b");
    await expect(old.signUp("new")).rejects.toThrow("Add shop-b");
    expect(() => startRouter("shop-v")).toThrow("Add shop-v");
  });

  it("creates a tenant once if two routers propose different clusters at once", async () => {
    const { startRouter } = await deploy();
    const [first, second] = [startRouter("shop-a"), startRouter("shop-b")];
    const [one, other] = await Promise.all([first.assign("acme"), second.assign("acme")]);
    await one.commands.createTenant({ tenant: "acme", owner: "ada" });
    const late = other.commands.createTenant({ tenant: "acme", owner: "bob" });
    await expect(late).rejects.toMatchObject({ code: "NAME_TAKEN" });
  });

  it("serves known tenants from a new router while other stores are down", async () => {
    const { stores, startRouter } = await deploy();
    await startRouter("shop-b").signUp("acme");
    await stores.directory.stop(100);
    expect(await startRouter("shop-b").order("acme")).toBe(1);
    await expect(startRouter("shop-b").signUp("new")).rejects.toMatchObject(outage);
    // This exceeds the test's timeout, so the router must not wait for the stopped cluster.
    await stores["shop-a"].stop(600_000);
    expect(await startRouter("shop-b").order("acme")).toBe(2);
  });

  it("never reassigns a tenant that the directory has lost", async () => {
    const { stores, startRouter } = await deploy();
    await startRouter("shop-a").signUp("acme");
    await stores.directory.wipe();
    expect(await startRouter("shop-b").signUp("acme")).toBe("shop-a");
    expect(await startRouter("shop-b").signUp("new")).toBe("shop-b");
    await stores["shop-a"].stop(100);
    await expect(startRouter("shop-b").signUp("acme")).rejects.toMatchObject(outage);
  });

  it("keeps the assignment of a tenant that its cluster has lost", async () => {
    const { stores, startRouter } = await deploy();
    await startRouter("shop-a").signUp("acme");
    await stores["shop-a"].wipe();
    const router = startRouter("shop-b");
    expect(await router.locate("acme")).toBeUndefined();
    const cluster = await router.assign("acme");
    await expect(cluster.commands.order("acme")).rejects.toMatchObject({ code: "UNKNOWN_TENANT" });
    await startRouter("shop-b").signUp("acme");
    expect(await router.locate("acme")).toBe("shop-a");
  });

  it("ignores its cache when it assigns a tenant that all stores have lost", async () => {
    const restored = { queries: { hasTenant: vi.fn().mockReturnValueOnce(true) } };
    const open = { queries: { hasTenant: () => false } };
    const router = createRouter({
      directory: { commands: { assign: () => "open" } },
      clusters: new Map(Object.entries({ restored, open })),
      openCluster: "open",
    } as never);
    expect(await router.find("acme")).toBe(restored);
    expect(await router.assign("acme")).toBe(open);
  });

  it("caches only the recently used tenants, and queries no invalid name", async () => {
    const hasTenant = vi.fn((tenant: string) => tenant !== "x");
    const clusters = new Map([["shop-a", { queries: { hasTenant } }]]);
    const router = createRouter({ clusters, openCluster: "shop-a", maxCachedTenants: 2 } as never);
    for (const tenant of [..."abxxacab", "", "y".repeat(64)]) await router.find(tenant);
    expect(hasTenant.mock.calls.join("")).toBe("abxxcb");
  });
});
