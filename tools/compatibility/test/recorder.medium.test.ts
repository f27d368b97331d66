// Keeps the recorder working for the next release.
import { expect, it } from "vitest";
import { formats } from "../formats.ts";

it.each(Object.entries(formats))("reads %s as it records it", async (_, format) => {
  await expect(format.verify(await format.record())).resolves.toBeUndefined();
});
