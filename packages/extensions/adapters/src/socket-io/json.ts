import { randomUUID } from "node:crypto";
import type { Envelope } from "../events.js";

type Encoded = Envelope extends readonly [unknown, unknown, ...infer Rest] ? Rest : never;

/**
 * Encodes a value as Socket.IO does for its clients: as JSON, which honors `toJSON()`, with binary
 * attachments. The marker is random, so that a string from a client cannot pose as an attachment.
 */
export function encodeJson(value: unknown): Encoded {
  const marker = randomUUID();
  const attachments: Uint8Array[] = [];
  const json = JSON.stringify(value, function (this: Record<string, unknown>, key, converted) {
    const raw = this[key];
    const view = raw instanceof ArrayBuffer ? new Uint8Array(raw) : raw;
    if (!ArrayBuffer.isView(view)) return converted;
    const copy = new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
    return `${marker}:${attachments.push(copy) - 1}`;
  });
  return attachments.length === 0 ? [json] : [json, marker, attachments];
}

export function decodeJson<Value>(...[json, marker, attachments]: Encoded): Value {
  if (marker === undefined) return JSON.parse(json);
  return JSON.parse(json, (_key, value) =>
    typeof value === "string" && value.startsWith(marker)
      ? Buffer.from(attachments?.[Number(value.slice(marker.length + 1))] as Uint8Array)
      : value,
  );
}
