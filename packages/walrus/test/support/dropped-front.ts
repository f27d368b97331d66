interface Topic {
  readonly first: number;
  readonly entries: readonly string[];
  readonly cursors: ReadonlyMap<string, number>;
}

/** What `describeLog` wrote, taken apart again. Entries must not be empty. */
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

/** How two descriptions of logs are compared. */
export type Agreement = (one: string, other: string) => boolean;

/** What both have of a topic, from the later of the two beginnings on; null if they differ in that. */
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

/** Either may have dropped more than the other of what every cursor has passed, and nothing else. */
export const agreeOnUnread: Agreement = (one, other) =>
  agreeOnTopics(one, other, (left, right) => {
    if (common(left, right) === null || left.cursors.size !== right.cursors.size) return false;
    // A cursor that has yet to pass what was dropped was moved by that.
    return left.cursors.size === 0
      ? left.first === right.first
      : [...left.cursors].every(([name, at]) => right.cursors.get(name) === at);
  });

/** Either may have dropped more of the oldest entries than the other, as long as the last `bytes` and more are there. */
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
