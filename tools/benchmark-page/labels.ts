import { formatBytes } from "./format.js";

/** The parts of row names that read badly without their hyphens, in order of application. */
const phrases: readonly (readonly [RegExp, string])[] = [
  [/-vs-(floor|redis|postgres|fio|rust|page-cache|api|loop|tls)$/, ""],
  [/^(auto|tcp|quic|etcd)-/, "$1/"],
  [/^(sigterm|rolling|sigkill|frozen|partitioned)-(auto|tcp|etcd)-/, "$2/$1/"],
  [/^auto\//, "default transport/"],
  [/^quic\/jumbo/, "QUIC with jumbo datagrams"],
  [/by-(concurrency|value-size)\//, ""],
  [/\/rolling\//, "/rolling restart/"],
  [/\/(frozen|partitioned)\//, "/leader $1/"],
  [/\/(median|maximum)$/, "/$1 outage"],
  [/\/failed$/, "/failed calls"],
  [/\/unknown$/, "/calls with an unknown outcome"],
  [/\/failed-or-unknown$/, "/failed or unknown calls"],
  [/\/(cold|warm|idle)-/, "/$1/"],
  [/-(p50|p99)Ms$/, "/$1 latency"],
  [/perSecond$/, "throughput"],
  [/(p50|p99)Ms$/, "$1 latency"],
  [/256B-key-1KiB/, "1KiB with a 256B key"],
  [/-fixed-rate-p99/, " at half of etcd's maximum rate/p99 latency"],
  [/-p50$/, "/1 in flight/p50 latency"],
  [/-(\d+-in-flight)/, "/$1"],
  [/^(memory|lmdb)\/row-/, "$1/one row/"],
  [/^commands$/, "commands in memory"],
  [/^commands-lmdb$/, "commands in LMDB"],
  [/^longest-block-(\w+)-(\w+)$/, "longest event loop block in a $1/$2 engine"],
  [/longest-block$/, "longest event loop block"],
  [/^append-always-blocking/, "synced appends/1 blocking writer"],
  [/^append-always-/, "synced appends/"],
  [/^append-never-batches$/, "unsynced appends/batches of 1000"],
  [/^append-never-4-kib/, "unsynced appends/batches of 4KiB entries"],
  [/^append-never-/, "unsynced appends/"],
  [/-1-kib$/, " 1KiB entries"],
  [/-10-gb$/, " 10 GB"],
];

/** Turns a row name such as `cluster/tcp/put-256B-p50` into a label for readers. */
export function createLabel(name: string): string {
  const withoutGroup = name.slice(name.indexOf("/") + 1);
  const label = phrases
    .reduce((text, [pattern, phrase]) => text.replace(pattern, phrase), withoutGroup)
    .replaceAll("-", " ")
    .replaceAll("/", ", ")
    .replace(/(\d+)B\b/g, (_, bytes) => formatBytes(Number(bytes)))
    .replace(/(\d)([KM]iB)/g, "$1 $2")
    .replace(/\d{4,}/g, (digits) => Number(digits).toLocaleString("en"))
    .replace(/\b(tcp|quic|lmdb|cpu|rss|sigterm|sigkill)\b/g, (word) => word.toUpperCase());
  return label.replace(/^(?!etcd)./, (letter) => letter.toUpperCase());
}
