import protobuf, { type Long, type Reader, type Writer } from "protobufjs/minimal.js";
import { DecodeBudget } from "./errors.js";
import {
  type Field,
  fillDefaults,
  getValue,
  type Message,
  type MessageName,
  messages,
} from "./messages.js";

const [varint, delimited] = [0, 2];

const getWireType = ({ kind }: Field): number =>
  kind === "message" || kind === "bytes" || kind === "string" ? delimited : varint;

/**
 * Decodes a message, whose bytes fields share the memory of `bytes`. An unknown value of an enum
 * stays a number.
 * @throws if the message is malformed.
 */
export const decodeProtobuf = (type: MessageName, bytes: Uint8Array): Message =>
  readMessage(type, bytes, new DecodeBudget(), 0);

function readMessage(
  type: MessageName,
  bytes: Uint8Array,
  budget: DecodeBudget,
  depth: number,
): Message {
  budget.spend(depth);
  const fields = messages[type];
  const reader = protobuf.Reader.create(bytes);
  const message: Message = {};
  const add = (field: Field, from: Reader): void => {
    const value =
      field.kind === "message"
        ? readMessage(field.message, from.bytes(), budget, depth + 1)
        : readScalar(field, from);
    if (!field.isList) message[field.name] = value;
    else {
      budget.spend(depth);
      message[field.name] ??= [];
      (message[field.name] as unknown[]).push(value);
    }
  };
  while (reader.pos < reader.len) {
    budget.spendField();
    const tag = reader.uint32();
    if (tag < 8) throw new Error("a field has the number 0");
    const field = fields.find(({ number }) => number === tag >>> 3);
    if (field !== undefined && getWireType(field) === (tag & 7)) add(field, reader);
    else if (field?.isList && (tag & 7) === delimited) {
      const packed = protobuf.Reader.create(reader.bytes());
      while (packed.pos < packed.len) add(field, packed);
    } else reader.skipType(tag & 7);
  }
  return fillDefaults(fields, message);
}

function readScalar({ kind, values }: Field, reader: Reader): unknown {
  if (kind === "bytes" || kind === "string" || kind === "bool") return reader[kind]();
  const { low, high } = reader.int64();
  if (kind === "enum") return values[low] ?? low;
  if (kind === "int") return high * 2 ** 32 + (low >>> 0);
  return (BigInt(kind === "uid" ? high >>> 0 : high) << 32n) | BigInt(low >>> 0);
}

export const encodeProtobuf = (type: MessageName, message: object): Uint8Array =>
  writeMessage(type, message as Message, protobuf.Writer.create()).finish();

function writeMessage(type: MessageName, message: Message, writer: Writer): Writer {
  for (const field of messages[type]) {
    const value = getValue(field, message);
    if (value === undefined) continue;
    if (!field.isList) writeField(field, value, writer);
    else for (const item of value as unknown[]) writeField(field, item, writer);
  }
  return writer;
}

function writeField(field: Field, value: unknown, writer: Writer): void {
  const { kind } = field;
  writer.uint32((field.number << 3) | getWireType(field));
  if (kind === "message") writeMessage(field.message, value as Message, writer.fork()).ldelim();
  else if (kind === "bytes" || kind === "string" || kind === "bool") writer[kind](value as never);
  else if (kind === "enum") writer.uint32(field.values.indexOf(value as string));
  else writer.int64(typeof value === "bigint" ? toLong(value) : (value as number));
}

const toLong = (value: bigint): Long => ({
  low: Number(BigInt.asIntN(32, value)),
  high: Number(BigInt.asIntN(32, value >> 32n)),
  unsigned: false,
});
