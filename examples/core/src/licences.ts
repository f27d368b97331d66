import { defineStateMachine, Rejection } from "@octopii/core";

interface Licence {
  seats: number;
  /** The time of each device's activation, in milliseconds since 1970. */
  devices: Map<string, number>;
}

function getLicence<L>(byKey: ReadonlyMap<string, L>, key: string): L {
  const licence = byKey.get(key);
  if (licence === undefined) throw new Rejection("Unknown licence.", { code: "NO_LICENCE" });
  return licence;
}

export const licences = defineStateMachine({
  name: "licences",
  // Raise it when you add a command, a query or an input, so that old code never runs such a call.
  release: 1,
  version: 1,
  state: { byKey: new Map<string, Licence>(), keyByCustomer: new Map<string, string>() },

  // A command commits all of its changes or none. These are idempotent, so a caller can retry them.
  commands: {
    /** Creates a customer's licence, or changes its seats. Active devices stay active. */
    issue({ byKey, keyByCustomer }, input: { customer: string; seats: number; newKey: string }) {
      const key = keyByCustomer.get(input.customer) ?? input.newKey;
      const licence = byKey.get(key) ?? { seats: 0, devices: new Map() };
      licence.seats = input.seats;
      byKey.set(key, licence);
      keyByCustomer.set(input.customer, key);
      return { key };
    },
    revoke({ byKey, keyByCustomer }, customer: string) {
      const key = keyByCustomer.get(customer);
      if (key !== undefined) byKey.delete(key);
      keyByCustomer.delete(customer);
    },
    activate({ byKey }, { key, device }: { key: string; device: string }) {
      const { seats, devices } = getLicence(byKey, key);
      if (!devices.has(device) && devices.size >= seats)
        throw new Rejection("All seats are taken.", { code: "NO_SEATS", data: { seats } });
      // Only the leader runs a command, so it may read the clock.
      const activatedAt = devices.get(device) ?? Date.now();
      devices.set(device, activatedAt);
      return { activatedAt };
    },
    deactivate({ byKey }, { key, device }: { key: string; device: string }) {
      getLicence(byKey, key).devices.delete(device);
    },
  },

  // A query on any node sees every command that has been acknowledged.
  queries: {
    describe({ byKey }, key: string) {
      const { seats, devices } = getLicence(byKey, key);
      return { seats, devices: [...devices].map(([name, activatedAt]) => ({ name, activatedAt })) };
    },
  },
});
