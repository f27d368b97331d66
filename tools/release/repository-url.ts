/** Passes the URL from `pnpm -C tools release:publish` to each package's `prepack` script. */
export const repositoryUrlVariable = "RELEASE_REPOSITORY_URL";

/**
 * Returns `https://github.com/OWNER/NAME`, without a trailing `.git` or slash. Other hosts have
 * other paths for their files, and the links in a published README cannot be corrected.
 * @throws for any other text. The message omits the text, which may contain a token.
 */
export function parseRepositoryUrl(text: string): string {
  const url = text.replace(/(\.git)?\/?$/, "");
  if (/\/(OWNER|NAME)(\/|$)/.test(url))
    throw new Error("The URL has a placeholder. Replace OWNER/NAME with your repository.");
  if (/^https:\/\/github\.com\/\w[\w-]*\/(?!\.+$)[\w.-]+$/.test(url)) return url;
  throw new Error(
    "The repository's URL is missing or invalid. Pass https://github.com/OWNER/NAME, without " +
      "credentials, a query or a further path.",
  );
}
