// Separate from the address book, whose published declarations must not import a private package.
import { type Rule, rule } from "@octopii/common";

/** Far more than any address needs. */
export const maxAddressBytes = 1_024;

/** Membership entries carry addresses as lines of text, so an address must be a single line. */
export const anAddress: Rule = rule(
  `one line of 1 to ${maxAddressBytes} characters`,
  (value) => typeof value === "string" && /^.+$/.test(value) && value.length <= maxAddressBytes,
);
