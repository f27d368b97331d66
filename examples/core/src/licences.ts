import { defineStateMachine, Rejection } from "@octopii/core";
import { z } from "zod";

interface Licence {
  seats: number;
  /** The time of each device's activation, in milliseconds since 1970. */
  devices: Map<string, number>;
}

const aName = z.string().min(1).max(100);
const activation = z.object({ key: z.string(), device: aName });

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
  // An input that fails its schema is refused with OCTOPII_INVALID_INPUT.
  commands: {
    /** Creates a customer's licence, or changes its seats. Active devices stay active. */
    issue: {
      input: z.object({ customer: aName, seats: z.int().min(1).max(1_000), newKey: aName }),
      run({ byKey, keyByCustomer }, input) {
        const key = keyByCustomer.get(input.customer) ?? input.newKey;
        const licence = byKey.get(key) ?? { seats: 0, devices: new Map() };
        licence.seats = input.seats;
        byKey.set(key, licence);
        keyByCustomer.set(input.customer, key);
        return { key };
      },
    },
    revoke: {
      input: aName,
      run({ byKey, keyByCustomer }, customer) {
        const key = keyByCustomer.get(customer);
        if (key !== undefined) byKey.delete(key);
        keyByCustomer.delete(customer);
      },
    },
    activate: {
      input: activation,
      run({ byKey }, { key, device }) {
        const { seats, devices } = getLicence(byKey, key);
        if (!devices.has(device) && devices.size >= seats)
          throw new Rejection("All seats are taken.", { code: "NO_SEATS", data: { seats } });
        // Only the leader runs a command, so it may read the clock.
        const activatedAt = devices.get(device) ?? Date.now();
        devices.set(device, activatedAt);
        return { activatedAt };
      },
    },
    deactivate: {
      input: activation,
      run({ byKey }, { key, device }) {
        getLicence(byKey, key).devices.delete(device);
      },
    },
  },

  // A query on any node sees every command that has been acknowledged.
  queries: {
    describe: {
      input: z.string(),
      run({ byKey }, key) {
        const { seats, devices } = getLicence(byKey, key);
        return {
          seats,
          devices: [...devices].map(([name, activatedAt]) => ({ name, activatedAt })),
        };
      },
    },
  },
});
