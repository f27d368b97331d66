interface Topic {
  readonly first: number;
  readonly entries: readonly string[];
  readonly cursors: ReadonlyMap<string, number>;
}

/** Parses the output of `describeLog`. Entries must not be empty. */
function parse(log: string): Map<string, Topic> {
  const topics = new Map<string, Topic>();
  for (const line of log === "" ? [] : log.split("\n")) {
    const [, name = "", first, rest = ""] = /^(.*?) (\d+): (.*)$/.exec(line) ?? [];
    const words = rest.split(" ").filter((word) => word !== "");
    const cursors = words
      .filter((word) => word.includes("@"))
      .map((word) => word.split("@") as [string, string]);
    topics.set(name, {
      first: Number(first),
      entries: words.filter((word) => !word.includes("@")),
      cursors: new Map(cursors.map(([cursor, position]) => [cursor, Number(position)])),
    });
  }
  return topics;
}

/** Whether two log descriptions are equivalent. */
export type Agreement = (one: string, other: string) => boolean;

/** Compares two topics from the later first index on. Returns null if they differ. */
function common(one: Topic, other: Topic): { first: number; bytes: number } | null {
  const first = Math.max(one.first, other.first);
  const [left, right] = [one, other].map((topic) =>
    topic.entries.slice(first - topic.first).join(""),
  );
  if (left !== right || one.first + one.entries.length !== other.first + other.entries.length)
    return null;
  return { first, bytes: (left?.length ?? 0) / 2 };
}

function agreeOnTopics(
  one: string,
  other: string,
  agree: (one: Topic, other: Topic) => boolean,
): boolean {
  const [left, right] = [parse(one), parse(other)];
  return (
    left.size === right.size &&
    [...left].every(([name, topic]) => right.has(name) && agree(topic, right.get(name) as Topic))
  );
}

/** The logs may differ only in entries that every cursor has passed. */
export const agreeOnUnread: Agreement = (one, other) =>
  agreeOnTopics(one, other, (left, right) => {
    if (common(left, right) === null || left.cursors.size !== right.cursors.size) return false;
    // Dropping an unread entry would have moved a cursor.
    return left.cursors.size === 0
      ? left.first === right.first
      : [...left.cursors].every(([name, at]) => right.cursors.get(name) === at);
  });

/** The logs may differ in their oldest entries, as long as they share at least the last `bytes`. */
export function agreeOnLast(bytes: number): Agreement {
  return (one, other) => {
    let kept = 0;
    const agree = agreeOnTopics(one, other, (left, right) => {
      const both = common(left, right);
      kept += both?.bytes ?? 0;
      const isMoved = ([name, at]: [string, number]): boolean =>
        Math.max(right.cursors.get(name) ?? 0, both?.first ?? 0) === Math.max(at, both?.first ?? 0);
      return (
        both !== null &&
        left.cursors.size === right.cursors.size &&
        [...left.cursors].every(isMoved)
      );
    });
    return agree && (kept >= bytes || one === other);
  };
}
