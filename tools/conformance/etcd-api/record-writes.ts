import type { etcd } from "./fixture/module/etcd.js";
import type * as Etcd from "./fixture/module/types.js";
import { type CommandContext, type TableDefinition, table } from "./fixture/store.js";

type Context = CommandContext<{ writes: TableDefinition<string, number> }>;
type Command = { run(context: Context, input: unknown): unknown };

const toText = (bytes: Etcd.Bytes = ""): string => Buffer.from(bytes).toString();

function toOperation({ requestPut, requestDeleteRange, requestRange }: Etcd.RequestOp): object {
  if (requestPut) {
    const { key, value, lease = 0n } = requestPut;
    const Put = { Key: toText(key), Value: { Value: toText(value) }, LeaseID: String(lease) };
    return { Type: "put-operation", Put };
  }
  if (requestDeleteRange)
    return { Type: "delete-operation", Delete: { Key: toText(requestDeleteRange.key) } };
  const { key, rangeEnd, limit } = requestRange as Etcd.RangeRequest;
  const Range = { Start: toText(key), End: toText(rangeEnd), Limit: limit };
  return { Type: "range-operation", Range };
}

const toTxn = ({ compare = [], success = [], failure = [] }: Etcd.TxnRequest): object => ({
  Type: "txn",
  Txn: {
    Conditions: compare.map(({ key, modRevision, version }) => ({
      Key: toText(key),
      ExpectedRevision: modRevision,
      ExpectedVersion: version,
    })),
    OperationsOnSuccess: success.map(toOperation),
    OperationsOnFailure: failure.map(toOperation),
  },
});

/** For each command, converts its input to the type `EtcdRequest` of etcd's model. */
const converters: Record<string, (input: never, result: never) => object> = {
  "etcd.txn": toTxn,
  "etcd.compact": (Revision: number) => ({ Type: "compact", Compact: { Revision } }),
  "etcd.grantLease": (_, { id }: { id: bigint }) => ({
    Type: "leaseGrant",
    LeaseGrant: { LeaseID: String(id) },
  }),
  "etcd.revokeLease": (id: bigint) => ({
    Type: "leaseRevoke",
    LeaseRevoke: { LeaseID: String(id) },
  }),
};

/**
 * Makes each write of the module also append its request to a table. The row commits with the
 * write, so the query `writes` returns exactly the committed requests, in order, as JSON.
 */
export function recordWrites(module: typeof etcd): typeof etcd {
  const commands = { ...module.commands } as unknown as Record<string, Command>;
  for (const [name, convert] of Object.entries(converters)) {
    const command = commands[name] as Command;
    commands[name] = {
      ...command,
      run(context, input) {
        const result = command.run(context, input);
        const [last = 0] = context.db.writes.keys({ reverse: true, limit: 1 });
        context.db.writes.set(last + 1, JSON.stringify(convert(input as never, result as never)));
        return result;
      },
    };
  }
  // Lease IDs are 64-bit JSON numbers, which JSON.stringify cannot write.
  const writes = ({ db }: Context) =>
    `[${db.writes.range().map(({ value }) => value)}]`.replace(/("LeaseID":)"(\d+)"/g, "$1$2");
  const tables = { ...module.tables, writes: table<string, number>() };
  return { ...module, tables, commands, queries: { ...module.queries, writes } } as never;
}
