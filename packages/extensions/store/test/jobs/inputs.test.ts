import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { spellOut } from "@octopii/test-helpers/temporal-values";
import { expect, it } from "vitest";
import { z } from "zod";
import { encodeJobInput, readJobInput } from "../../src/features/jobs/job-input.ts";
import { defineStore } from "../../src/index.ts";

const withSchema = (input: z.ZodType, number = 1) => ({
  jobs: { work: { input, run: () => undefined } },
  release: { number },
});
const withNewRelease = (input: z.ZodType) => withSchema(input, 2);

it.each([1, 1_000])("gives every attempt the input of the enqueue (%i bytes)", async (bytes) => {
  let references = 0;
  const seen: unknown[] = [];
  const input = z.object({
    note: z.string(),
    cents: z.number().transform((euros) => euros * 100),
    url: z.string().transform((text) => new URL(text)),
    reference: z.number().default(() => ++references),
  });
  const ids = new Set<string>();
  const run = (payment: unknown, job: { id: string }): never => {
    ids.add(job.id);
    seen.push(payment);
    throw new Error("No response");
  };
  const cluster = await startCluster(
    defineStore({ name: "inputs", jobs: { charge: { input, maxAttempts: 2, run } } }),
  );
  const { jobs } = cluster.leader();
  const raw = { note: "x".repeat(bytes), cents: 5, url: "https://example.com/" };
  const id = await cluster.run(jobs.enqueue("charge", raw));
  await cluster.world.runFor(2_000);
  await cluster.run(jobs.retry(id));
  await cluster.world.runFor(2_000);
  const decided = { ...raw, cents: 500, reference: Object(seen[0]).reference };
  expect([...ids]).toEqual([id]);
  expect(decided.reference).toBeGreaterThan(0);
  expect(seen).toEqual(Array(4).fill({ ...decided, url: new URL(raw.url) }));
  expect((await cluster.run(jobs.get(id)))?.input).toEqual(decided);
});

it("converts plain data to Temporal values in the worker, and keeps a generated one", () => {
  let count = 0n;
  const at = z.string().transform((text) => Temporal.Instant.from(text));
  const times = z.array(at).transform((items) => new Set(items));
  const input = z.object({ at, times, made: z.any().default(() => new Temporal.Instant(count++)) });
  const code = withSchema(input);
  const text = "2031-05-17T09:30:00Z";
  const raw = { at: text, times: [text] };
  const converted = { at: at.parse(text), times: times.parse([text]) };
  const stored = encodeJobInput(code, "work", raw);
  const { made } = Object(readJobInput(code, "work", stored));
  expect(made).toBeInstanceOf(Temporal.Instant);
  expect(spellOut(readJobInput(code, "work", stored))).toEqual(spellOut({ ...converted, made }));
  // Without the default, this is what releases before cluster version 3 store and can read.
  const plain = withSchema(z.object({ at, times }));
  const old = encodeJobInput(plain, "work", raw);
  expect(old).toEqual([expect.any(Uint8Array), expect.any(String), null, true]);
  expect(spellOut(readJobInput(plain, "work", old))).toEqual(spellOut(converted));
});

it("takes only new fields and changed types from a newer schema", () => {
  const item = z.object({ size: z.number().default(1), at: z.number() });
  const stored = encodeJobInput(withSchema(z.array(item)), "work", [{ at: 5 }]);
  const newer = z.object({
    size: z.number().default(2),
    at: z.number().transform(String),
    unit: z.string().default("kg"),
  });
  expect(readJobInput(withSchema(z.array(newer)), "work", stored)).toEqual([
    { size: 1, at: "5", unit: "kg" },
  ]);
  // An older schema does not know the field that a default has added.
  const older = withSchema(z.array(z.strictObject({ at: z.number() })));
  expect(() => readJobInput(older, "work", stored)).not.toThrow();
  expect(() => readJobInput(withSchema(z.string()), "work", stored)).toThrow(
    expect.objectContaining({ code: "OCTOPII_INVALID_INPUT" }),
  );
});

it("stores an input once if the schema only reorders it or builds class instances", () => {
  const links = z.map(
    z.string(),
    z.string().transform((text) => new URL(text)),
  );
  const jobs = withSchema(z.object({ a: z.number(), links }));
  const stored = encodeJobInput(jobs, "work", { links: new Map([["home", "a:b"]]), a: 1 });
  expect([...stored].filter((part) => part instanceof Uint8Array)).toHaveLength(1);
  expect(readJobInput(jobs, "work", stored)).toEqual({
    a: 1,
    links: new Map([["home", new URL("a:b")]]),
  });
});

it("keeps a default or a check that depends on the moment of the enqueue", () => {
  let now = 1;
  const defaults = withSchema(
    z.object({
      coupon: z
        .string()
        .nullable()
        .default(() => (now > 1 ? "XMAS" : null)),
      seen: z.record(z.string(), z.boolean()).default(() => ({ [`at${now}`]: true })),
    }),
  );
  const future = withSchema(z.number().refine((sendAt) => sendAt > now));
  const [first, second] = [encodeJobInput(defaults, "work", {}), encodeJobInput(future, "work", 2)];
  now = 3;
  expect(readJobInput(defaults, "work", first)).toEqual({ coupon: null, seen: { at1: true } });
  for (const jobs of [future, withNewRelease(future.jobs.work.input)])
    expect(readJobInput(jobs, "work", second)).toBe(2);
});

it("lets a newer schema convert what the older one left unchanged", () => {
  const older = z.object({ amount: z.number(), id: z.number().default(1) });
  const stored = encodeJobInput(withSchema(older), "work", { amount: 5 });
  const newer = older.transform(({ amount }) => ({ amount: amount * 100, unit: "cents", id: 2 }));
  const expected = { amount: 500, unit: "cents", id: 1 };
  expect(readJobInput(withNewRelease(newer), "work", stored)).toEqual(expected);
});

it("keeps the result of a transform that differs on each call", () => {
  let now = 0;
  const rotate = z.array(z.string()).transform((all) => (now > 0 ? [...all].reverse() : all));
  const jobs = withSchema(z.object({ rotate, at: z.number().transform((at) => at + now) }));
  const input = { rotate: ["a", "b", "c"], at: 5 };
  const stored = encodeJobInput(jobs, "work", input);
  now = 100;
  expect(readJobInput(jobs, "work", stored)).toEqual(input);
});

it("does not mix the items of an array that a newer schema sorts", () => {
  const item = z.object({ rank: z.number(), name: z.string().trim() });
  const input = [
    { rank: 2, name: "bob " },
    { rank: 1, name: "ann" },
  ];
  const stored = encodeJobInput(withSchema(z.array(item)), "work", input);
  const sorted = z
    .array(item)
    .min(1)
    .transform((items) => items.sort((a, b) => a.rank - b.rank));
  expect(readJobInput(withSchema(sorted), "work", stored)).toEqual([
    { rank: 1, name: "ann" },
    { rank: 2, name: "bob" },
  ]);
});

it("keeps a key that replaced null, beside a class instance and across a deploy", () => {
  let keys = 0;
  const input = z.object({
    key: z
      .number()
      .nullable()
      .transform((key) => key ?? ++keys),
    url: z.string().transform((text) => new URL(text)),
  });
  const stored = encodeJobInput(withSchema(input), "work", { key: null, url: "a:b" });
  for (const schema of [input, input.extend({ note: z.string().optional() })])
    expect(readJobInput(withSchema(schema), "work", stored)).toEqual({
      key: 1,
      url: new URL("a:b"),
    });
});
