/**
 * The etcd v3 API on an Octopii store.
 *
 * @packageDocumentation
 */

export { type Etcd, etcd } from "./module/etcd.js";
export type {
  DeleteRangeResponse,
  KeyValue,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from "./module/types.js";
export { type EtcdServer, serveEtcd } from "./server/serve-etcd.js";
