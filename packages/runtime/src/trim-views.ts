import { types } from "node:util";

type ViewConstructor = new (buffer: ArrayBuffer, offset: number, length: number) => ArrayBufferView;

/** The objects that an input contains. */
interface InputGraph {
  /** Each object, with the objects that refer to it. */
  readonly parents: Map<object, object[]>;
  readonly viewsByBuffer: Map<ArrayBufferLike, ArrayBufferView[]>;
}

/**
 * Structured cloning copies the whole buffer behind a typed array or `DataView`, so each slice of a
 * file would cost the size of that file. This function returns an equivalent of `input` whose views
 * have buffers with only their own bytes. It copies the objects that lead to such a view, and does
 * not modify `input`.
 *
 * A buffer stays whole if it is shared memory, is in `transfer`, or is itself a part of the input.
 */
export function trimViews(input: unknown, transfer: readonly object[]): unknown {
  if (typeof input !== "object" || input === null) return input;
  const { parents, viewsByBuffer } = findObjects(input);
  const transferred = new Set(transfer);
  const copies = new Map<unknown, object>();
  for (const [buffer, views] of viewsByBuffer) {
    if (types.isSharedArrayBuffer(buffer) || transferred.has(buffer) || parents.has(buffer))
      continue;
    for (const [view, copy] of packViews(buffer, views)) copies.set(view, copy);
  }
  // Create all copies before filling any, because they may form cycles. The loop also visits the
  // keys that it adds.
  for (const child of copies.keys()) {
    for (const parent of parents.get(child as object) ?? [])
      if (!copies.has(parent)) copies.set(parent, createEmptyCopy(parent));
  }
  const replace = (value: unknown): unknown => copies.get(value) ?? value;
  for (const [original, copy] of copies)
    if (!ArrayBuffer.isView(copy)) fillCopy(original as object, copy, replace);
  return replace(input);
}

function findObjects(input: object): InputGraph {
  const parents = new Map<object, object[]>([[input, []]]);
  const viewsByBuffer = new Map<ArrayBufferLike, ArrayBufferView[]>();
  for (const object of parents.keys()) {
    if (ArrayBuffer.isView(object)) viewsByBuffer.getOrInsert(object.buffer, []).push(object);
    for (const child of listChildren(object))
      if (typeof child === "object" && child !== null) parents.getOrInsert(child, []).push(object);
  }
  return { parents, viewsByBuffer };
}

/** Returns the values in an array, Map, Set or ordinary object. Other objects have none. */
export function listChildren(object: object): Iterable<unknown> {
  // Cloning refuses a proxy. It would accept a copy, so the result would depend on the content.
  if (types.isProxy(object)) return [];
  if (Array.isArray(object)) return Object.values(object);
  if (types.isMap(object)) return [...object.keys(), ...object.values()];
  if (types.isSet(object)) return object;
  if (Object.prototype.toString.call(object) !== "[object Object]") return [];
  // Cloning calls each getter once. Reading the descriptors avoids a second call.
  return Object.keys(object).map((key) => Object.getOwnPropertyDescriptor(object, key)?.value);
}

function createEmptyCopy(original: object): object {
  if (Array.isArray(original)) return new Array(original.length);
  if (types.isMap(original)) return new Map();
  if (types.isSet(original)) return new Set();
  // Without a prototype, `__proto__` is an ordinary key.
  return Object.create(null);
}

function fillCopy(original: object, copy: object, replace: (value: unknown) => unknown): void {
  if (copy instanceof Map) {
    for (const [key, value] of original as typeof copy) copy.set(replace(key), replace(value));
  } else if (copy instanceof Set) {
    for (const value of original as typeof copy) copy.add(replace(value));
  } else {
    for (const [key, value] of Object.entries(original)) Reflect.set(copy, key, replace(value));
  }
}

/**
 * Copies the views of one buffer to a new one without the gaps between them. Views that overlap
 * still do. Returns each view with its copy, or nothing if the buffer has no gaps.
 */
function packViews(
  buffer: ArrayBufferLike,
  views: readonly ArrayBufferView[],
): [ArrayBufferView, ArrayBufferView][] {
  // A detached buffer has no bytes. It is left for the clone, which reports it.
  if (buffer.byteLength === 0) return [];
  const alignment = views.reduce((most, view) => Math.max(most, getAlignment(view)), 1);
  const placements: { view: ArrayBufferView; offset: number; copyFrom: number }[] = [];
  let skippedBytes = 0;
  let end = 0;
  for (const view of views.toSorted((a, b) => a.byteOffset - b.byteOffset)) {
    const gapBytes = Math.max(0, view.byteOffset - end);
    skippedBytes += gapBytes - (gapBytes % alignment);
    const copyFrom = Math.max(end, view.byteOffset);
    placements.push({ view, offset: view.byteOffset - skippedBytes, copyFrom });
    end = Math.max(end, view.byteOffset + view.byteLength);
  }
  if (end - skippedBytes === buffer.byteLength) return [];
  const source = new Uint8Array(buffer);
  const packed = new Uint8Array(end - skippedBytes);
  return placements.map(({ view, offset, copyFrom }) => {
    const uncopied = source.subarray(copyFrom, view.byteOffset + view.byteLength);
    packed.set(uncopied, offset + copyFrom - view.byteOffset);
    const View = getBuiltInClass(view);
    return [view, new View(packed.buffer, offset, view.byteLength / getElementBytes(view))];
  });
}

/**
 * Returns the largest element size that the view's offset allows. A copy must keep it, because a
 * worker may read bytes as `new Float64Array(bytes.buffer, bytes.byteOffset, length)`.
 */
function getAlignment({ byteOffset }: ArrayBufferView): number {
  return [8, 4, 2].find((bytes) => byteOffset % bytes === 0) ?? 1;
}

function getElementBytes(view: ArrayBufferView): number {
  return types.isTypedArray(view) ? view.BYTES_PER_ELEMENT : 1;
}

/** Returns the class that a clone of `view` has, such as `Uint8Array` for a `Buffer`. */
function getBuiltInClass(view: ArrayBufferView): ViewConstructor {
  if (!types.isTypedArray(view)) return DataView;
  // oxlint-disable-next-line no-restricted-globals -- The name is that of a typed array class.
  return Reflect.get(globalThis, view[Symbol.toStringTag]) as ViewConstructor;
}
