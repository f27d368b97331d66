/** Starts every cluster secret, so that one in the wrong place can be recognized. */
export const secretPrefix: string = "octopii_secret_v1.";

/** {@link secretPrefix} in base64, the form in which Kubernetes shows a secret. */
const base64Prefix = "b2N0b3BpaV9zZWNyZXRfdjEu";

/** Completes a sentence that starts with the name of a setting for which `containsSecret` holds. */
export const misplacedSecretReason: string =
  "contains a cluster secret, which belongs only in the option secret, in OCTOPII_SECRET or in a file";

/**
 * Returns whether `value` is text with a cluster secret. Errors and logs quote paths, addresses and
 * names, so a caller refuses such a value before it uses it as one.
 */
export function containsSecret(value: unknown): boolean {
  return (
    typeof value === "string" && (value.includes(secretPrefix) || value.includes(base64Prefix))
  );
}
