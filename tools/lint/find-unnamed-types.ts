import ts from "typescript";

/** A type that a function returns, and that a project cannot write in its own declarations. */
export interface UnnamedType {
  readonly name: string;
  readonly file: string;
  readonly entry: string;
  /** The export and the members that lead to the type, such as `connect().status()`. */
  readonly path: string;
}

const namedKinds = ts.SymbolFlags.Interface | ts.SymbolFlags.Class;

/**
 * Finds the types that keep a project with `declaration: true` from exporting what a function
 * returns. The compiler must write that type into the project's declarations. It can import a name
 * only from an entry point, and fails with TS2883 or TS4023 if the type needs any other.
 * @param entries - The declaration files of all entry points.
 */
export function findUnnamedTypes(entries: readonly string[]): UnnamedType[] {
  const program = ts.createProgram(entries, {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2023.d.ts"],
    types: ["node"],
  });
  const checker = program.getTypeChecker();
  const files = entries.map((entry) => program.getSourceFile(entry) as ts.SourceFile);
  return files.flatMap((file) => {
    // The compiler knows only the entry points that the project's imports have loaded.
    const loaded = listLoadedFiles(checker, file);
    return new TypeSearch(
      checker,
      files.filter((one) => loaded.has(one)),
    ).run(file);
  });
}

function listLoadedFiles(checker: ts.TypeChecker, entry: ts.SourceFile): Set<ts.SourceFile> {
  const loaded = new Set([entry]);
  for (const file of loaded)
    for (const statement of file.statements) {
      const { moduleSpecifier } = statement as ts.ExportDeclaration;
      const target = moduleSpecifier && checker.getSymbolAtLocation(moduleSpecifier);
      if (target !== undefined && isOwn(target)) loaded.add(getFile(target) as ts.SourceFile);
    }
  return loaded;
}

class TypeSearch {
  readonly #checker: ts.TypeChecker;
  readonly #public: ReadonlySet<ts.Symbol>;
  readonly #written = new Set<ts.Type>();
  readonly #explored = new Set<ts.Type | ts.Symbol>();
  readonly #found = new Map<ts.Symbol, string>();

  constructor(checker: ts.TypeChecker, entries: readonly ts.SourceFile[]) {
    this.#checker = checker;
    this.#public = new Set(entries.flatMap((file) => this.#listExports(file)));
  }

  run(entry: ts.SourceFile): UnnamedType[] {
    for (const symbol of this.#listExports(entry))
      if (symbol.flags & ts.SymbolFlags.Value)
        this.#explore(this.#checker.getTypeOfSymbol(symbol), symbol.name);
    return Array.from(this.#found, ([symbol, path]) => ({
      name: symbol.name,
      file: (getFile(symbol) as ts.SourceFile).fileName,
      entry: entry.fileName,
      path,
    }));
  }

  /** Checks the result of every function that a value of this type leads to. */
  #explore(type: ts.Type, path: string): void {
    if (this.#explored.has(type)) return;
    this.#explored.add(type);
    for (const part of this.#listParts(type)) this.#explore(part, path);
    const symbol = type.getSymbol();
    if (symbol === undefined) return;
    // A generic type may instantiate itself without end, so its members are visited only once.
    if (isOwn(symbol) && this.#explored.has(symbol)) return;
    if (!isOwn(symbol) && symbol.flags & namedKinds) return;
    this.#explored.add(symbol);
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      this.#write(signature.getReturnType(), `${path}()`);
      this.#explore(signature.getReturnType(), `${path}()`);
      this.#writeHandlerContexts(signature, `${path}(handler)`);
    }
    for (const member of type.getProperties().filter(isOwn))
      this.#explore(this.#checker.getTypeOfSymbol(member), `${path}.${member.name}`);
  }

  /**
   * An option of the type `Inferred & Handlers<Context>` passes the caller's handlers on to the
   * result. Their parameters have the type `Context`, so the result needs that name too.
   */
  #writeHandlerContexts(signature: ts.Signature, path: string): void {
    const getType = (symbol: ts.Symbol) => this.#checker.getTypeOfSymbol(symbol);
    const options = signature.getParameters().flatMap((one) => getType(one).getProperties());
    const types = options.filter(isOwn).map(getType);
    for (const type of types.flatMap((one) => (one.isUnion() ? one.types : [one]))) {
      if (!type.isIntersection() || !type.types.some((part) => part.isTypeParameter())) continue;
      for (const context of type.types.flatMap((part) => part.aliasTypeArguments ?? []))
        this.#write(context, path);
    }
  }

  /** Visits the names that the compiler uses to write this type. */
  #write(type: ts.Type, path: string): void {
    if (this.#written.has(type)) return;
    this.#written.add(type);
    const { aliasSymbol, aliasTypeArguments = [] } = type;
    // The compiler expands an alias that its own file does not export.
    if (aliasSymbol !== undefined && !this.#isLocal(aliasSymbol)) {
      this.#checkName(aliasSymbol, path);
      for (const argument of aliasTypeArguments) this.#write(argument, path);
      return;
    }
    for (const part of this.#listParts(type)) this.#write(part, path);
    const symbol = type.getSymbol();
    if (symbol === undefined || !(type.flags & ts.TypeFlags.Object)) return;
    if (symbol.flags & namedKinds) return this.#checkName(symbol, path);
    const signatures = type.getCallSignatures();
    const parameters = signatures.flatMap((signature) => signature.getParameters());
    for (const member of [...type.getProperties(), ...parameters])
      this.#write(this.#checker.getTypeOfSymbol(member), path);
    for (const signature of signatures) this.#write(signature.getReturnType(), path);
  }

  /** Lists the members of a union, the arguments of a generic type, or the possible results. */
  #listParts(type: ts.Type): readonly ts.Type[] {
    if (type.isUnionOrIntersection()) return type.types;
    // This is how the compiler represents `NoInfer<T>`.
    if (type.flags & ts.TypeFlags.Substitution) return [(type as ts.SubstitutionType).baseType];
    const resolve = (node: ts.TypeNode) => this.#checker.getTypeFromTypeNode(node);
    if (type.flags & ts.TypeFlags.Conditional) {
      const { trueType, falseType } = (type as ts.ConditionalType).root.node;
      return [trueType, falseType].map(resolve);
    }
    if (!(type.flags & ts.TypeFlags.Object)) return [];
    if ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference)
      return this.#checker.getTypeArguments(type as ts.TypeReference);
    const declaration = type.getSymbol()?.declarations?.[0];
    if (declaration && ts.isMappedTypeNode(declaration) && declaration.type)
      return [resolve(declaration.type)];
    return this.#checker.getIndexInfosOfType(type).map((index) => index.type);
  }

  #checkName(symbol: ts.Symbol, path: string): void {
    if (!isOwn(symbol) || this.#public.has(symbol) || this.#found.has(symbol)) return;
    this.#found.set(symbol, path);
  }

  #isLocal(symbol: ts.Symbol): boolean {
    return isOwn(symbol) && !this.#listExports(getFile(symbol) as ts.SourceFile).includes(symbol);
  }

  #listExports(file: ts.SourceFile): ts.Symbol[] {
    const checker = this.#checker;
    return checker
      .getExportsOfModule(checker.getSymbolAtLocation(file) as ts.Symbol)
      .map((one) => (one.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one));
  }
}

const getFile = (symbol: ts.Symbol) => symbol.declarations?.[0]?.getSourceFile();

const isOwn = (symbol: ts.Symbol): boolean =>
  getFile(symbol)?.fileName.includes("/node_modules/") === false;
