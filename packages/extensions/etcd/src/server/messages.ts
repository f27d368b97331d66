// Each field is `name:type`, with the name that etcd's JSON has. Fields are numbered from 1 unless
// one ends in `=number`, from which the count continues.
//
// - `int` is an int64 held as a number, `id` one held as a bigint, and `uid` a uint64 as a bigint.
// - An enum lists its values, and is held as the name.
// - `[]` marks a list. `!` marks a field that a decoded message always has; others may be absent.
// - A decoded message has the names in camel case: `range_end` is `rangeEnd`, and `TTL` is `ttl`.

const definitions = {
  Empty: "",
  Header: "cluster_id:uid member_id:uid revision:int raft_term:int",
  HeaderResponse: "header:Header",
  KeyValue: "key:bytes create_revision:int mod_revision:int version:int value:bytes lease:id",

  RangeRequest: `key:bytes! range_end:bytes limit:int revision:int sort_order:NONE|ASCEND|DESCEND
    sort_target:KEY|VERSION|CREATE|MOD|VALUE serializable:bool keys_only:bool count_only:bool
    min_mod_revision:int max_mod_revision:int min_create_revision:int max_create_revision:int`,
  RangeResponse: "header:Header kvs:KeyValue[] more:bool count:int",
  RangeStreamResponse: "range_response:RangeResponse",
  PutRequest: "key:bytes! value:bytes lease:id prev_kv:bool ignore_value:bool ignore_lease:bool",
  PutResponse: "header:Header prev_kv:KeyValue",
  DeleteRangeRequest: "key:bytes! range_end:bytes prev_kv:bool",
  DeleteRangeResponse: "header:Header deleted:int prev_kvs:KeyValue[]",
  Compare: `result:EQUAL|GREATER|LESS|NOT_EQUAL! target:VERSION|CREATE|MOD|VALUE|LEASE! key:bytes!
    version:int create_revision:int mod_revision:int value:bytes lease:id range_end:bytes=64`,
  RequestOp: `request_range:RangeRequest request_put:PutRequest
    request_delete_range:DeleteRangeRequest request_txn:TxnRequest`,
  ResponseOp: `response_range:RangeResponse response_put:PutResponse
    response_delete_range:DeleteRangeResponse response_txn:TxnResponse`,
  TxnRequest: "compare:Compare[] success:RequestOp[] failure:RequestOp[]",
  TxnResponse: "header:Header succeeded:bool responses:ResponseOp[]",
  CompactionRequest: "revision:int! physical:bool",

  WatchRequest: `create_request:WatchCreateRequest cancel_request:WatchCancelRequest
    progress_request:Empty`,
  WatchCreateRequest: `key:bytes! range_end:bytes start_revision:int! progress_notify:bool
    filters:NOPUT|NODELETE[]! prev_kv:bool watch_id:id! fragment:bool`,
  WatchCancelRequest: "watch_id:id!",
  WatchResponse: `header:Header watch_id:id created:bool canceled:bool compact_revision:int
    cancel_reason:string fragment:bool events:Event[]=11`,
  Event: "type:PUT|DELETE kv:KeyValue prev_kv:KeyValue",

  Lease: "ID:id!",
  LeaseGrantRequest: "TTL:int! ID:id!",
  LeaseResponse: "header:Header ID:id TTL:int",
  LeaseTimeToLiveRequest: "ID:id! keys:bool!",
  LeaseTimeToLiveResponse: "header:Header ID:id TTL:int grantedTTL:int keys:bytes[]",
  LeaseLeasesResponse: "header:Header leases:Lease[]",

  LockRequest: "name:bytes! lease:id!",
  LockResponse: "header:Header key:bytes",
  UnlockRequest: "key:bytes!",
  LeaderKey: "name:bytes! key:bytes! rev:int! lease:id!",
  CampaignRequest: "name:bytes! lease:id! value:bytes!",
  CampaignResponse: "header:Header leader:LeaderKey",
  ProclaimRequest: "leader:LeaderKey value:bytes!",
  LeaderRequest: "name:bytes!",
  LeaderResponse: "header:Header kv:KeyValue",
  ResignRequest: "leader:LeaderKey",

  Member: "ID:uid name:string peerURLs:string[] clientURLs:string[] isLearner:bool",
  MemberListRequest: "linearizable:bool",
  MemberListResponse: "header:Header members:Member[]",
  AlarmRequest: "action:GET|ACTIVATE|DEACTIVATE! memberID:uid alarm:NONE|NOSPACE|CORRUPT",
  AlarmMember: "memberID:uid alarm:NONE|NOSPACE|CORRUPT",
  AlarmResponse: "header:Header alarms:AlarmMember[]",
  StatusResponse: `header:Header version:string dbSize:int leader:uid raftIndex:int raftTerm:int
    raftAppliedIndex:int errors:string[] dbSizeInUse:int isLearner:bool storageVersion:string`,
} as const;

export type MessageName = keyof typeof definitions;

/** A field of a message. */
export interface Field {
  readonly number: number;
  /** The field's name in a decoded message, in camel case. */
  readonly name: string;
  readonly protoName: string;
  readonly kind: "bytes" | "string" | "bool" | "int" | "id" | "uid" | "enum" | "message";
  /** The type of the nested message. Meaningful only if `kind` is `message`. */
  readonly message: MessageName;
  /** The names of the values, indexed by their numbers. Meaningful only if `kind` is `enum`. */
  readonly values: readonly string[];
  readonly isList: boolean;
  /** Whether the field is marked with `!`, so that it gets its zero value if it is absent. */
  readonly hasDefault: boolean;
}

/** A decoded message. */
export type Message = Record<string, unknown>;

const toCamelCase = (name: string): string =>
  name
    .replace(/ID|TTL|URL/, (word) => word[0] + word.slice(1).toLowerCase())
    .replace(/^.|_./g, (start) => start[1]?.toUpperCase() ?? start.toLowerCase());

function parseFields(definition: string): Field[] {
  let number = 0;
  return [...definition.matchAll(/(\w+):([\w|]+)(\[])?(!)?(?:=(\d+))?/g)].map(
    ([, protoName = "", type = "", list, filled, explicit]) => {
      number = Number(explicit ?? number + 1);
      const kind = type in definitions ? "message" : type.includes("|") ? "enum" : type;
      return {
        number,
        name: toCamelCase(protoName),
        protoName,
        kind: kind as Field["kind"],
        message: type as MessageName,
        values: type.split("|"),
        isList: list !== undefined,
        hasDefault: filled !== undefined,
      };
    },
  );
}

/** The fields of each message, in the order of their numbers. */
export const messages: Readonly<Record<MessageName, readonly Field[]>> = Object.fromEntries(
  Object.entries(definitions).map(([name, definition]) => [name, parseFields(definition)]),
) as Record<MessageName, Field[]>;

const defaults = { bytes: new Uint8Array(0), string: "", bool: false, int: 0, id: 0n, uid: 0n };

/** Sets each absent field that is marked with `!` to the zero value of its type. */
export function fillDefaults(fields: readonly Field[], message: Message): Message {
  for (const { name, kind, values, isList, hasDefault } of fields)
    if (hasDefault) message[name] ??= isList ? [] : (defaults[kind as "int"] ?? values[0]);
  return message;
}

/** Returns what to encode for a field, or undefined if it has its default value. */
export function getValue({ name, kind, values }: Field, message: Message): unknown {
  const value = message[name];
  // The responses inside a transaction have `revision` instead of a header, so build one from it.
  if (value === undefined)
    return name === "header" && "revision" in message ? { revision: message.revision } : undefined;
  const isDefault = !value || (value as unknown[]).length === 0;
  return isDefault || (kind === "enum" && value === values[0]) ? undefined : value;
}
