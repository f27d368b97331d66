import type { createShippingLane } from "@octopii/shipping-lane";

type CreateLane = typeof createShippingLane;

let loaded: CreateLane | null = null;

/**
 * Spares the clients in a node's process the `import()` of {@link loadLane}. An import takes real
 * time even if the module is cached, and a simulation cannot wait for that.
 */
export function shareLoadedLane(createLane: CreateLane): void {
  loaded = createLane;
}

/** Loads the shipping lane on demand, because most clients transfer no files. */
export async function loadLane(): Promise<CreateLane> {
  return loaded ?? (await import("@octopii/shipping-lane")).createShippingLane;
}
