import { anything } from "@octopii/common";
import {
  defineModule,
  defineStore,
  type ModuleDefinition,
  type StoreDefinition,
  table,
} from "@octopii/store";
import {
  aClaimKey,
  aKey,
  aLeaseId,
  aTtl,
  checkBoundedRange,
  checkClaim,
  checkPark,
  checkPut,
  checkRange,
  checkTransaction,
  toSchema,
} from "./inputs.ts";
import {
  deleteKey,
  deletePage,
  getKey,
  getPage,
  getRange,
  putKey,
  runTransaction,
} from "./keys.ts";
import { checkpointLeaseTime, resumeLeaseTime } from "./lease-clock.ts";
import { expireLease, grantLease, renewLease, revokeLease } from "./leases.ts";
import { enqueueClaim, grantWaiters } from "./locks.ts";
import { parkLease } from "./parked-leases.ts";
import type {
  ClaimInput,
  ClaimKey,
  CoordinationTables,
  CoordinationTypes,
  KeyRange,
  PutInput,
  Transaction,
} from "./types.ts";

/**
 * Checks at compile time that the handlers match the hand-written {@link CoordinationTypes}. If one
 * does not, this type is `unknown`, and the return statement of `coordination()` fails to compile.
 */
type CheckedModule<Types> = Types extends {
  readonly [Part in "commands" | "queries"]: {
    readonly [Name in keyof CoordinationTypes[Part]]: { run: CoordinationTypes[Part][Name] };
  };
}
  ? ModuleDefinition<CoordinationTypes>
  : unknown;

/**
 * Returns the tables and handlers of the key-value store, leases, locks and elections, for the
 * `include` of a store. Their names start with `kv`, `lease` or `lock`.
 */
export function coordination(): ModuleDefinition<CoordinationTypes> {
  const isSystem = true;
  const tables: CoordinationTables = {
    kv: table(),
    leases: { ...table(), isSystem },
    leaseKeys: { ...table(), isSystem },
    leaseSessions: { ...table(), isSystem },
    leaseClock: { ...table(), isSystem },
    lockClaims: { ...table(), isSystem },
    lockHolders: { ...table(), isSystem },
  };
  const key = toSchema<string>(aKey);
  const lease = toSchema<number>(aLeaseId);
  // Operators cannot cancel the timers that run these commands. Without those timers, the lock of a
  // dead process would never pass to a waiter.
  const forTimers = { access: "internal", protectsTimers: true } as const;
  const module = defineModule({
    tables,
    commands: {
      kvPut: { input: toSchema<PutInput>(checkPut), run: putKey },
      kvDelete: { input: key, run: (context, name) => deleteKey(context, name) !== undefined },
      kvDeletePage: { input: toSchema<KeyRange>(checkBoundedRange), run: deletePage },
      kvTransaction: { input: toSchema<Transaction>(checkTransaction), run: runTransaction },
      leaseGrant: { input: toSchema<number>(aTtl), run: grantLease },
      leaseKeepAlive: { input: lease, run: renewLease },
      leasePark: { input: toSchema<{ lease: number; session: number }>(checkPark), run: parkLease },
      leaseRevoke: { input: lease, run: revokeLease },
      leaseExpire: { input: lease, run: expireLease, ...forTimers },
      leaseCheckpoint: {
        input: toSchema<void>(anything),
        run: checkpointLeaseTime,
        ...forTimers,
      },
      lockEnqueue: { input: toSchema<ClaimInput>(checkClaim), run: enqueueClaim },
      lockGrant: { input: key, run: grantWaiters, ...forTimers },
    },
    queries: {
      kvGet: { input: key, run: getKey },
      kvRange: { input: toSchema<KeyRange>(checkRange), run: getRange },
      kvPage: { input: toSchema<KeyRange>(checkRange), run: getPage },
      kvKeyPage: {
        input: toSchema<KeyRange>(checkRange),
        run: ({ db }, range) => db.kv.keyPage(range),
      },
      lockClaim: {
        input: toSchema<ClaimKey>(aClaimKey),
        run: ({ db, revision }, place) => ({ claim: db.lockClaims.get(place), revision }),
      },
      lockHolder: {
        input: key,
        run: ({ db, revision }, name) => ({ claim: db.lockHolders.get([name]), revision }),
      },
    },
    onElected: resumeLeaseTime,
  });
  return module as unknown as CheckedModule<NonNullable<typeof module.types>>;
}

/** A store with only {@link coordination}. `octopii node` and `octopii dev` run it. */
export const coordinationStore: StoreDefinition<CoordinationTypes> = defineStore({
  name: "coordination",
  include: [coordination()],
});
