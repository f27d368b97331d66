import * as fc from "fast-check";

// With a fixed seed, a property test cannot fail because of an unrelated change. Set PROPERTY_SEED
// to generate other cases.
fc.configureGlobal({ seed: Number(process.env.PROPERTY_SEED ?? 4) });
