/**
 * Appends `item` and returns the list, which may be a new array. V8 reserves 16 extra slots when an
 * array grows, and a turn creates a dozen lists that rarely exceed two items. Avoiding those slots
 * halves the memory allocated per turn.
 */
export function appendItem<Item>(list: Item[], item: Item): Item[] {
  if (list.length === 0) return [item];
  if (list.length === 1) return [list[0] as Item, item];
  list.push(item);
  return list;
}
