/** Writes the API reference to docs/api, from the built declarations of the published packages. */
import { join } from "node:path";
import { Application, Converter, Renderer, type TypeDocOptions } from "typedoc";
import type { PluginOptions } from "typedoc-plugin-markdown";
import { repositoryRoot } from "../shared/root.ts";
import { listEntries, listPublicPackages } from "../shared/workspace.ts";

const specifiers = new Map(
  listPublicPackages(repositoryRoot).flatMap(({ directory, manifest }) =>
    listEntries(manifest)
      .filter(({ importable }) => importable)
      .map(({ file, specifier }) => [join(directory, file.replace(/\.js$/, ".d.ts")), specifier]),
  ),
);

const options: TypeDocOptions & PluginOptions & { placeInternalsInOwningModule: boolean } = {
  name: "API",
  entryPoints: [...specifiers.keys()],
  tsconfig: join(repositoryRoot, "docs/.vitepress/tsconfig.api.json"),
  out: join(repositoryRoot, "docs/api"),
  plugin: ["typedoc-plugin-markdown", "typedoc-plugin-missing-exports"],
  // Documents the types that a signature uses and the package does not export, such as options.
  placeInternalsInOwningModule: true,
  router: "module",
  entryFileName: "index",
  excludeScopesInPaths: true,
  flattenOutputFiles: true,
  readme: "none",
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  skipErrorChecking: true,
  validation: { notExported: false },
  hideBreadcrumbs: true,
  hidePageHeader: true,
  sanitizeComments: true,
  useCodeBlocks: true,
  useCustomAnchors: true,
  // Without a prefix, these anchors collide with those that VitePress gives to the other headings.
  anchorPrefix: "api-",
  parametersFormat: "table",
  groupOrder: ["Functions", "Classes", "Interfaces", "*", "References"],
};

const app = await Application.bootstrapWithPlugins(options);
// Name each module by its import specifier. TypeDoc would use its file path.
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
  if (reflection.parent?.isProject() !== true) return;
  const file = context.getSymbolFromReflection(reflection)?.declarations?.[0]?.getSourceFile();
  reflection.name = specifiers.get(file?.fileName ?? "") ?? reflection.name;
});
// TypeDoc numbers the anchors of equal names, so a type can get `api-statemachine-7`, which changes
// when any property of that name is added. Other pages need a stable target, so each top-level
// declaration also gets its exact name as an anchor.
app.renderer.on(Renderer.EVENT_END_PAGE, (page) => {
  // A subclass links to the constructor that it overrides, but constructors have no anchors.
  const contents = (page.contents ?? "").replace(/\[(`constructor`)\]\([^)]*\)/g, "$1");
  page.contents = contents.replace(/^### (\w+).* \{#api-/gm, '<div id="$1"></div>\n\n$&');
});
const project = await app.convert();
if (project !== undefined) {
  app.validate(project);
  await app.generateOutputs(project);
}
if (project === undefined || app.logger.hasErrors() || app.logger.hasWarnings())
  process.exitCode = 1;
