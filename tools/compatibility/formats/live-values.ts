/** The inputs and results that a browser exchanges with `@octopii/live`. */
import {
  decodeInput,
  decodeValue,
  encodeInput,
  encodeValue,
} from "../../../packages/extensions/live/src/protocol.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { richValue } from "../ledger.ts";
import { newValues, temporalValues } from "../new-values.ts";
import { createSample, defineSamples } from "../samples.ts";

export const liveValues: Format = defineSamples({
  input: createSample([richValue, temporalValues], {
    encode: (value) => encodeText(encodeInput(value)),
    decode: (bytes) => decodeInput(decodeText(bytes)),
  }),
  result: createSample([richValue, newValues], {
    encode: (value) => encodeText(encodeValue(value)),
    decode: (bytes) => decodeValue(decodeText(bytes)),
  }),
});
