import type { Store } from "@octopii/store";
import { type directory, tenantName } from "./directory.ts";
import type { shop } from "./shop.ts";

type Shop = Store<typeof shop>;

/**
 * Finds an existing tenant by querying all clusters, and caches the result. Only a sign-up needs
 * the directory. An unknown name costs a query in every cluster, so limit the rate of logins.
 */
export function createRouter(options: {
  directory: Store<typeof directory>;
  clusters: ReadonlyMap<string, Shop>;
  /** The name of the cluster that takes new tenants. */
  openCluster: string;
  maxCachedTenants?: number;
}) {
  const { directory, clusters, openCluster, maxCachedTenants = 100_000 } = options;
  // An assignment is permanent, so a mistyped name must never reach the directory.
  if (!clusters.has(openCluster)) throw new Error(`Add ${openCluster} to the router's clusters.`);
  const cache = new Map<string, Shop>();

  /** Resolves as soon as a cluster has the tenant, so that one that is down delays no other. */
  function search(tenant: string): Promise<Shop | undefined> {
    return new Promise((resolve, reject) => {
      const queries = [...clusters.values()].map(async (cluster) => {
        if (await cluster.queries.hasTenant(tenant)) resolve(cluster);
      });
      void Promise.allSettled(queries).then((results) => {
        const failed = results.find((result) => result.status === "rejected");
        if (failed) reject(failed.reason);
        else resolve(undefined);
      });
    });
  }

  /** Returns undefined for an unknown tenant. Throws if a cluster that is down may have it. */
  async function find(tenant: string): Promise<Shop | undefined> {
    if (!tenantName.safeParse(tenant).success) return undefined;
    const cluster = cache.get(tenant) ?? (await search(tenant));
    // Do not cache a miss, because another router may be creating the tenant.
    if (cluster === undefined) return undefined;
    // A Map keeps the order of insertion, so this evicts the least recently used tenant.
    cache.delete(tenant);
    cache.set(tenant, cluster);
    if (cache.size > maxCachedTenants) {
      const [oldest] = cache.keys();
      if (oldest !== undefined) cache.delete(oldest);
    }
    return cluster;
  }

  /** Returns the only cluster in which the tenant may be created. */
  async function assign(tenant: string): Promise<Shop> {
    // A restored cluster may have lost a cached tenant, which other routers then assign again.
    cache.delete(tenant);
    // A directory that was restored from a backup lacks the newest tenants, and would assign them
    // a second cluster. Every cluster must therefore confirm that the tenant is new.
    const existing = await find(tenant);
    if (existing !== undefined) return existing;
    const name = await directory.commands.assign({ tenant, cluster: openCluster });
    const cluster = clusters.get(name);
    if (cluster === undefined) throw new Error(`Add ${name} to the router's clusters.`);
    return cluster;
  }

  return { find, assign };
}
