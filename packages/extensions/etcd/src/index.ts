/**
 * The etcd v3 API on an Octopii store.
 *
 * @packageDocumentation
 */

export { type Etcd, etcd, type ReadContext, type WriteContext } from "./module/etcd.js";
export type {
  Bytes,
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  EtcdOptions,
  EtcdRejectionCode,
  KeyRange,
  KeyValue,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from "./module/types.js";
export {
  type EtcdServer,
  type ServeEtcdDependencies,
  type ServeEtcdOptions,
  serveEtcd,
} from "./server/serve-etcd.js";
