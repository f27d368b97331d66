import { describe, expect, it } from "vitest";
import { createConfiguration, entry, Group } from "./group.ts";

const of = (index: number, term = 1, configuration = createConfiguration([1, 2, 3])) => ({
  index,
  term,
  configuration,
});

describe("RaftOracle: snapshots", () => {
  it("accepts a snapshot that is taken, sent and installed", () => {
    const group = new Group();
    group.run(4);
    group.snapshot(1, "available", of(3));
    group.emit(1, { type: "compact", index: 2 });
    group.append(3, entry(1, 1, "e1"));
    group.snapshot(3, "restoring", of(3));
    group.configure(3, 3, createConfiguration([1, 2, 3]));
    group.snapshot(3, "restored", of(3));
    group.restored(3, of(3));
    group.append(3, entry(4, 1, "e4"));
    group.commit(3, 4);
    group.apply(3, entry(4, 1, "e4"));
  });

  it("detects a snapshot of an uncommitted entry or with the wrong configuration", () => {
    const group = new Group();
    group.run(3);
    group.append(1, entry(4, 1));
    group.configure(1, 2, createConfiguration([1, 2]));
    expect(() => group.snapshot(3, "restoring", of(4))).toThrow(/never committed/);
    expect(() => group.snapshot(3, "restoring", of(3, 2))).toThrow(/never committed/);
    expect(() => group.snapshot(3, "restoring", of(3))).toThrow(/other nodes had/);
    expect(() => group.snapshot(1, "available", of(1, 1, createConfiguration([1, 2])))).toThrow(
      /other nodes had/,
    );
  });

  it("detects a snapshot ahead of the applied index", () => {
    const group = new Group();
    group.run(3);
    group.append(3, ...[1, 2, 3].map((index) => entry(index, 1, `e${index}`)));
    group.commit(3, 3);
    expect(() => group.snapshot(3, "available", of(2))).toThrow(/when it had applied 0/);
  });

  it("detects a snapshot that replaces a newer or matching log", () => {
    const group = new Group();
    group.run(3);
    expect(() => group.snapshot(2, "restoring", of(2))).toThrow(/had committed 3/);
    group.append(3, ...[1, 2, 3].map((index) => entry(index, 1, `e${index}`)));
    expect(() => group.snapshot(3, "restoring", of(2))).toThrow(/discarded the entries after 2/);
  });

  it("detects a restore that moves the state backwards or past the log", () => {
    const group = new Group();
    group.run(3);
    expect(() => group.restored(2, of(2))).toThrow(/had applied 3/);
    expect(() => group.restored(3, of(2))).toThrow(/its log began after 0/);
  });

  it("detects compaction beyond the applied index or the snapshot", () => {
    const group = new Group();
    group.run(3);
    expect(() => group.emit(1, { type: "compact", index: 1 })).toThrow(/a snapshot of 0/);
    group.snapshot(1, "available", of(2));
    expect(() => group.emit(1, { type: "compact", index: 3 })).toThrow(/a snapshot of 2/);
    group.emit(1, { type: "compact", index: 2 });
  });

  it("accepts a restart from a snapshot only at a committed entry", () => {
    const group = new Group();
    group.run(3);
    const hardState = { currentTerm: 1, votedFor: 1, commitIndex: 2 };
    group.restart(2, hardState, [1, 1], 2);
    group.oracle.started(2, 2);
    group.apply(2, entry(3, 1, "e3"));
    expect(() => group.restart(2, hardState, [2, 2], 2)).toThrow(/begins after entry 2 of term 2/);
    group.elect(1, 2, [2], 3, 1);
    group.append(1, entry(4, 2));
    group.restart(1, { currentTerm: 2, votedFor: 1, commitIndex: 2 }, [1, 1, 2], 2);
    expect(() => group.oracle.started(1, 4)).toThrow(/not a committed entry/);
    expect(() => group.oracle.started(1, 9)).toThrow(/not a committed entry/);
  });

  it("counts entries covered by a snapshot as held", () => {
    const group = new Group();
    group.run(4);
    group.snapshot(3, "restoring", of(4));
    group.restart(1, { currentTerm: 1, votedFor: 1, commitIndex: 2 }, [0, 1, 1]);
    expect(() =>
      group.restart(2, { currentTerm: 1, votedFor: 1, commitIndex: 2 }, [0, 1, 1]),
    ).toThrow(/restarted without entry 4/);
  });
});
