import {
  Corruption,
  type FormatRecord,
  type Frame,
  Segment,
  type Trailer,
  toDataView,
  type Xxh64,
} from "./segment.ts";

/** A topic as packages/walrus/FORMAT.md defines it. */
export interface FormatTopic {
  readonly name: string;
  first: number;
  next: number;
  /** The latest record for each index. Only those from `first` to `next - 1` are live. */
  readonly entries: Map<
    number,
    { readonly segment: bigint; readonly offset: number; readonly payload: Uint8Array }
  >;
  readonly cursors: Map<string, number>;
  /** The indexes beyond its position that each cursor has acknowledged. */
  readonly acknowledged: Map<string, Set<number>>;
}

interface Mark {
  readonly logId: string;
  readonly segment: bigint;
  readonly length: bigint;
  readonly last: bigint;
}

/** The files of a directory, by name. */
export type Directory = ReadonlyMap<string, Uint8Array>;

function readShutdownMarker(bytes: Uint8Array, xxh64: Xxh64): Mark {
  const view = toDataView(bytes);
  const isRight =
    bytes.length === 64 && new TextDecoder().decode(bytes.subarray(0, 8)) === "OCTOCLSD";
  if (!isRight || xxh64(0n, bytes.subarray(0, 56)) !== view.getBigUint64(56, true))
    throw new Corruption("closed.mark", 0, "no valid marker");
  const logId = Buffer.from(bytes.subarray(16, 32)).toString("hex");
  return {
    logId,
    segment: view.getBigUint64(32, true),
    length: view.getBigUint64(40, true),
    last: view.getBigUint64(48, true),
  };
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Reads a log as the document specifies, in full or through the indexes of its sealed segments. */
export class FormatReader {
  readonly topics = new Map<number, FormatTopic>();
  readonly #segments: readonly Segment[];
  readonly #mark: Mark | null;

  constructor(files: Directory, xxh64: Xxh64) {
    const names = [...files.keys()].filter((name) => /^\d{16}\.wal$/.test(name)).sort();
    const mark = files.get("closed.mark");
    this.#mark = mark === undefined ? null : readShutdownMarker(mark, xxh64);
    this.#segments = names.map(
      (name) => new Segment(name, files.get(name) ?? new Uint8Array(0), xxh64),
    );
    for (const [at, segment] of this.#segments.entries()) {
      const before = this.#segments[at - 1];
      if (before === undefined) continue;
      if (segment.number !== before.number + 1n)
        throw new Corruption(segment.name, 16, "a segment is missing before it");
      if (segment.logId !== before.logId)
        throw new Corruption(segment.name, 24, "another log's segment");
      if (segment.previousSeal !== before.trailer().seal)
        throw new Corruption(segment.name, 40, "the previous seal does not match");
    }
  }

  /** The document's "full read". */
  readAll(): this {
    for (const segment of this.#segments) this.#scan(segment, segment === this.#segments.at(-1));
    this.#checkComplete();
    return this;
  }

  /** The document's "quick open". */
  readQuickly(): this {
    const last = this.#segments.at(-1);
    if (last === undefined) return this.readAll();
    const sealed = new Map<number, FormatTopic["entries"]>();
    for (const segment of this.#segments.slice(0, -1))
      this.#readDirectory(segment, segment.trailer(), sealed);
    this.#scan(last, true, sealed);
    this.#checkComplete();
    return this;
  }

  #readDirectory(
    segment: Segment,
    { directoryAt }: Trailer,
    into: Map<number, FormatTopic["entries"]>,
  ): void {
    const limit = segment.bytes.length - 40;
    const directory = segment.record(directoryAt, limit);
    if (directory?.type !== 129 || directoryAt + 24 + directory.payload.length !== limit)
      throw new Corruption(segment.name, directoryAt, "no directory");
    const runs = toDataView(directory.payload);
    for (let at = 0; at < directory.payload.length; at += 32) {
      const topic = runs.getUint32(at, true);
      const first = Number(runs.getBigUint64(at + 8, true));
      const run = segment.record(runs.getUint32(at + 24, true), limit);
      if (run?.type !== 128 || Number(run.index) !== first)
        throw new Corruption(segment.name, directoryAt, "no such run");
      const entries = into.get(topic) ?? new Map();
      into.set(topic, entries);
      for (const [number, offset] of copyLocations(run).entries()) {
        const payload = segment.record(offset, limit)?.payload;
        if (payload === undefined) throw new Corruption(segment.name, offset, "a bad record");
        entries.set(first + number, { segment: segment.number, offset, payload });
      }
    }
  }

  /** @param sealed - the entries from the directories of earlier segments, in a quick open. */
  #scan(
    segment: Segment,
    isLast: boolean,
    sealed?: ReadonlyMap<number, FormatTopic["entries"]>,
  ): void {
    const { name, bytes } = segment;
    let at = 64;
    let previous = segment.headerChecksum;
    for (let isHead = true; at < bytes.length || isHead; isHead = false) {
      const frame = segment.frame(at);
      if (typeof frame === "string") {
        const mayBeTorn = isLast && !isHead && this.#mark === null;
        if (!mayBeTorn || segment.wasDurable(at) || !segment.isIncomplete(at))
          throw new Corruption(name, at, frame);
        return;
      }
      if (frame.previous !== previous)
        throw new Corruption(name, at, "it does not follow the frame before it");
      if ((frame.kind === 3) !== isHead) throw new Corruption(name, at, "a misplaced checkpoint");
      if (frame.kind === 2) return this.#seal(segment, frame, isLast);
      if (isHead) this.#checkpoint(segment, frame, sealed);
      else for (const record of frame.records) this.#apply(segment, record);
      at = frame.end;
      previous = frame.checksum;
    }
    if (!isLast) throw new Corruption(name, at, "no seal, though another segment follows");
    const mark = this.#mark;
    if (mark === null) return;
    const isRight =
      mark.logId === segment.logId &&
      mark.segment === segment.number &&
      mark.length === BigInt(at) &&
      mark.last === previous;
    if (!isRight) throw new Corruption(name, at, "it does not end where the marker says");
  }

  #checkpoint(
    segment: Segment,
    { start, records }: Frame,
    sealed: ReadonlyMap<number, FormatTopic["entries"]> | undefined,
  ): void {
    const held = sealed ?? new Map([...this.topics].map(([id, { entries }]) => [id, entries]));
    const before = this.#outline();
    this.topics.clear();
    for (const record of records) this.#apply(segment, record, true);
    const isFirst = segment === this.#segments[0] || sealed !== undefined;
    if (!isFirst && this.#outline() !== before)
      throw new Corruption(segment.name, start, "the checkpoint disagrees with earlier records");
    for (const [id, { entries }] of this.topics) {
      for (const [index, entry] of held.get(id) ?? []) entries.set(index, entry);
    }
  }

  /** Serialises the topics and cursors that a checkpoint lists. */
  #outline(): string {
    return JSON.stringify(
      [...this.topics].map(([id, { name, first, next, cursors, acknowledged }]) => [
        id,
        name,
        first,
        next,
        [...cursors].map(([cursor, position]) => [
          cursor,
          position,
          [...(acknowledged.get(cursor) ?? [])].sort(),
        ]),
      ]),
    );
  }

  /** Checks that a seal has one run record (type 128) per live run, then a directory (type 129). */
  #seal(segment: Segment, { start, end, checksum, records }: Frame, isLast: boolean): void {
    const fail = (problem: string): never => {
      throw new Corruption(segment.name, start, problem);
    };
    if (isLast)
      return this.#mark === null ? undefined : fail("a closed log does not end with a seal");
    const { sealAt, seal } = segment.trailer();
    if (end + 40 !== segment.bytes.length || sealAt !== start || seal !== checksum)
      fail("the trailer does not match");
    const listed = records.filter(({ type }) => type === 128);
    const said = listed.flatMap((run) =>
      [...copyLocations(run)].map(
        (offset, number) => `${run.topic} ${Number(run.index) + number} ${offset}`,
      ),
    );
    const live = [...this.topics].flatMap(([id, topic]) =>
      liveIndexes(topic)
        .filter((index) => topic.entries.get(index)?.segment === segment.number)
        .map((index) => `${id} ${index} ${topic.entries.get(index)?.offset}`),
    );
    if (said.join() !== live.join()) fail("it lists other entries than those that are live");
    this.#checkDirectory(records, fail);
  }

  #checkDirectory(records: readonly FormatRecord[], fail: (problem: string) => never): void {
    const directory = records.at(-1);
    if (directory?.type !== 129 || Number(directory.index) * 32 !== directory.payload.length)
      fail("no directory at its end");
    const view = toDataView(directory?.payload ?? new Uint8Array(0));
    for (const [at, run] of records.slice(0, -1).entries()) {
      const same =
        view.getUint32(at * 32, true) === run.topic &&
        view.getUint32(at * 32 + 4, true) * 8 === run.payload.length &&
        view.getBigUint64(at * 32 + 8, true) === run.index &&
        view.getUint32(at * 32 + 24, true) === run.offset;
      if (!same) fail("the directory does not match the runs");
    }
  }

  #apply(
    segment: Segment,
    { type, topic: id, index: wide, payload, offset }: FormatRecord,
    atHead = false,
  ): void {
    const fail = (problem: string): never => {
      throw new Corruption(segment.name, offset, problem);
    };
    if (wide >= 2n ** 53n) fail("an index that is too large");
    const index = Number(wide);
    if (type === 4) return this.#declare(id, index, payload, atHead, fail);
    const topic = this.topics.get(id) ?? fail("an unknown topic");
    if (atHead && type !== 6 && type !== 9) fail("neither topic nor cursor in a checkpoint");
    const { entries, cursors, acknowledged, first, next } = topic;
    if (type === 6 || type === 7) acknowledged.delete(utf8.decode(payload));
    if (type === 1 && index === next) topic.next++;
    else if (type === 2 && index >= first && index < next) topic.next = index;
    else if (type === 3 && index > first)
      Object.assign(topic, { first: index, next: Math.max(index, next) });
    else if (type === 6) cursors.set(utf8.decode(payload), index);
    else if (type === 7) cursors.delete(utf8.decode(payload));
    else if (type === 9 && segment.version === 3) acknowledge(topic, index, payload);
    else if (type === 8) this.topics.delete(id);
    else if (type !== 5 || index < first || index >= next)
      fail(`a record of type ${type} that does not fit`);
    if (type === 1 || type === 5) entries.set(index, { segment: segment.number, offset, payload });
    settleCursors(topic);
  }

  #declare(
    id: number,
    first: number,
    payload: Uint8Array,
    atHead: boolean,
    fail: (problem: string) => never,
  ): void {
    const next = Number(toDataView(payload).getBigUint64(0, true));
    if (id === 0 || this.topics.has(id) || next < first || (!atHead && (first !== 1 || next !== 1)))
      fail("a topic that does not fit");
    this.topics.set(id, {
      name: utf8.decode(payload.subarray(8)),
      first,
      next,
      entries: new Map(),
      cursors: new Map(),
      acknowledged: new Map(),
    });
  }

  #checkComplete(): void {
    const { name } = this.#segments[0] ?? { name: "closed.mark" };
    if (this.#segments.length === 0 && this.#mark !== null)
      throw new Corruption(name, 0, "no segment is left");
    for (const topic of this.topics.values()) {
      if (liveIndexes(topic).some((index) => !topic.entries.has(index)))
        throw new Corruption(name, 0, `a segment before it is missing: ${topic.name}`);
    }
  }
}

function acknowledge(topic: FormatTopic, first: number, payload: Uint8Array): void {
  const name = utf8.decode(payload.subarray(8));
  const next = Number(toDataView(payload).getBigUint64(0, true));
  const indexes = topic.acknowledged.get(name) ?? new Set<number>();
  for (let index = first; index < next; index++) indexes.add(index);
  topic.acknowledged.set(name, indexes);
  if (!topic.cursors.has(name)) topic.cursors.set(name, topic.first);
}

function settleCursors({ cursors, acknowledged, first, next }: FormatTopic): void {
  for (const [name, stored] of cursors) {
    const indexes = acknowledged.get(name) ?? new Set<number>();
    let position = Math.min(Math.max(stored, first), next);
    while (position < next && indexes.has(position)) position++;
    cursors.set(name, position);
    for (const index of indexes) if (index < position || index >= next) indexes.delete(index);
  }
}

function liveIndexes({ first, next }: FormatTopic): number[] {
  return Array.from({ length: next - first }, (_, at) => first + at);
}

/** The offsets in the payload of a run. */
function copyLocations({ payload }: FormatRecord): number[] {
  return Array.from({ length: payload.length / 8 }, (_, at) =>
    toDataView(payload).getUint32(at * 8, true),
  );
}
