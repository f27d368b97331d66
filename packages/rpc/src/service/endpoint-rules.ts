import {
  aCertificateSource,
  aDuplexTransport,
  aFunction,
  anObject,
  arrayOf,
  aString,
  boolean,
  checkArgument,
  checkCertificateOptions,
  checkOptions,
  type Rule,
  rule,
  systemRules,
  withMethods,
} from "@octopii/common";
import type { TransportOptions } from "./io/load-transport.ts";

const aTransport = withMethods("a transport", "listen", "connect");
const sharedRules = {
  certificates: aCertificateSource,
  credentials: anObject,
  dev: boolean,
  transport: rule(
    '"tcp", "quic" or a transport object',
    (value) =>
      value === "tcp" ||
      value === "quic" ||
      aTransport.accepts(value) ||
      aDuplexTransport.accepts(value),
  ),
  serverName: aString,
  transportOptions: anObject,
  logger: systemRules.logger,
  interceptors: arrayOf(aFunction),
  limits: anObject,
};
const aDirectory = rule(
  "a directory (or set dev: true for development)",
  aCertificateSource.accepts,
);
const pemText = rule('a string (read PEM files with the "utf8" encoding)', aString.accepts);
const replaced = rule("omitted when credentials is set", (value) => !value);
const unused = rule("omitted when transport is an object with connect()", (value) => !value);
const derived = rule("omitted, because the other options determine it", (value) => !value);
const transportKeys = [
  "certificates",
  "credentials",
  "dev",
  "serverName",
  "transportOptions",
] as const;

/** Checks the options of `serve()` or `connect()`, which differ only in the keys of `own`. */
export function checkEndpointOptions(
  call: string,
  options: TransportOptions,
  own: Readonly<Record<string, Rule>>,
): void {
  checkArgument(call, "options", options, anObject);
  checkCertificateOptions(call, options);
  checkOptions(call, options, { ...own, ...sharedRules });
  const transportOptions: Record<string, unknown> = { ...options.transportOptions };
  for (const key of ["credentials", "identify", "serverName"])
    checkArgument(call, `options.transportOptions.${key}`, transportOptions[key], derived);
  if (aTransport.accepts(options.transport)) {
    for (const key of transportKeys) checkArgument(call, `options.${key}`, options[key], unused);
  } else if (options.credentials !== undefined) {
    for (const key of ["certificates", "dev"] as const)
      checkArgument(call, `options.${key}`, options[key], replaced);
    for (const key of ["certificate", "privateKey", "authorities"] as const)
      checkArgument(call, `options.credentials.${key}`, options.credentials[key], pemText);
  } else if (!options.dev) {
    checkArgument(call, "options.certificates", options.certificates, aDirectory);
  }
}
