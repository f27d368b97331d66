interface Row {
  id: number;
  edits: number[];
}

/** One collection of each kind. All four have the same size. */
export interface Collections {
  nextId: number;
  changedAt: Date;
  times: { due: Temporal.ZonedDateTime; last: (Temporal.Instant | Temporal.Duration)[] };
  map: Map<number, Row>;
  set: Set<string>;
  object: Record<string, Row>;
  array: Row[];
}

export const createCollections = (): Collections => ({
  nextId: 0,
  changedAt: new Date(0),
  times: { due: new Temporal.ZonedDateTime(0n, "Africa/Monrovia"), last: [] },
  map: new Map(),
  set: new Set(),
  object: {},
  array: [],
});

/**
 * The size after each write, in a cycle. A typed machine may store a collection differently from
 * about 64 values on, so the sizes cross that point in both directions, by one item and by many.
 */
const sizes = [3, 12, 20, 40, 63, 64, 65, 66, 65, 64, 63, 30, 8, 90, 90, 0];
/** The writes that add `extraItems`. They are few, because each entry's check reads every item. */
const peak = { from: 20, to: 28 };
/** Keeps the changes of one write within a log entry. */
const maxResizeItems = 300;

/** An object lists its integer keys first, in ascending order, so both kinds of key are used. */
const toKey = (id: number): string => (id % 3 === 0 ? String(1_000_000 - id) : `key${id}`);

/** Makes the changes of the write with this position, from 0. Depends only on its arguments. */
export function changeCollections(all: Collections, step: number, extraItems: number): void {
  const { map, set, object, array } = all;
  all.changedAt.setTime(all.changedAt.getTime() + step);
  const { times } = all;
  // Some writes only read the value, and so must leave it as it is.
  if (step % 4 > 0) times.due = times.due.add({ days: step, nanoseconds: 1 });
  times.last = [
    times.due.toInstant(),
    Temporal.Duration.from({ hours: step }),
    ...times.last.slice(0, 2),
  ];
  const isPeak = step >= peak.from && step < peak.to;
  const size = (sizes[step % sizes.length] as number) + (isPeak ? extraItems : 0);
  for (let left = Math.min(size - array.length, maxResizeItems); left > 0; left--) {
    const id = all.nextId;
    all.nextId += 1;
    map.set(id, { id, edits: [] });
    set.add(toKey(id));
    object[toKey(id)] = { id, edits: [] };
    array.push({ id, edits: [] });
  }
  const surplus = Math.min(Math.max(array.length - size, 0), maxResizeItems);
  const kept = array.length - surplus;
  // Removes from the start, the middle and the end in turn.
  for (const { id } of array.splice(Math.floor((kept * (step % 3)) / 2), surplus)) {
    map.delete(id);
    set.delete(toKey(id));
    delete object[toKey(id)];
  }
  if (kept > 0) editItem(all, (step * 37) % kept, step);
}

function editItem({ map, set, object, array }: Collections, index: number, step: number): void {
  const inArray = array[index] as Row;
  const { id } = inArray;
  const key = toKey(id);
  const inMap = map.get(id) as Row;
  const inObject = object[key] as Row;
  for (const row of [inArray, inMap, inObject]) row.edits.push(step);
  if (step % 3 === 0) return;
  // Inserting a key again moves it to the end.
  map.delete(id);
  map.set(id, inMap);
  set.delete(key);
  set.add(key);
  delete object[key];
  object[key] = inObject;
}

/** Returns the content as text, including the order of the keys. */
export const formatCollections = ({
  nextId,
  changedAt,
  times,
  map,
  set,
  object,
  array,
}: Collections): string =>
  JSON.stringify([nextId, changedAt, times, [...map], [...set], object, array]);

/** Returns a function that formats plain JavaScript collections after a number of writes. */
export function createCollectionsModel(extraItems: number): (writes: number) => string {
  const plain = createCollections();
  const history = [formatCollections(plain)];
  return (writes) => {
    while (history.length <= writes) {
      changeCollections(plain, history.length - 1, extraItems);
      history.push(formatCollections(plain));
    }
    return history[writes] as string;
  };
}
