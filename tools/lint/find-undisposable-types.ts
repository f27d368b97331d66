import ts from "typescript";

/**
 * The public types that programs implement themselves, and pass to Octopii. A required member would
 * break every existing implementation, and `using` refuses an optional one. These types therefore
 * need no disposer, and neither do the results of their methods.
 *
 * This excuses only the contract. An exported function that creates such an object for its caller
 * to close returns `Contract & AsyncDisposable`.
 */
const implementedByUsers: readonly string[] = [
  "BackupDestination",
  "BackupExtension",
  "CallTarget",
  "DrainableServer",
  "DuplexListener",
  "Engine",
  "File",
  "Listener",
  "MethodHandler",
  "RotatingTransport",
  "SnapshotStorage",
  "StateMachine",
  "StatePersistence",
  "StoreNodeDependencies",
  "StreamHandler",
  "Target",
  "Transport",
  "UdpSocket",
  "WriteAheadLog",
];

/**
 * Finds what a program must release, but cannot hold with `using` or `await using`:
 *
 * - a type with `close()` or `return()`, unless that needs an argument;
 * - a function's result of such a type, or one that is an async iterable.
 *
 * It follows every type that the exports refer to, even if that has no exported name. It skips the
 * results of callbacks, because the program creates those. It sees only types: the compiler makes
 * sure that the objects have the members.
 * @param entries - The declaration files of the public entry points.
 * @param contracts - See {@link implementedByUsers}. A name that excuses nothing is reported too.
 * @returns One sentence for each finding.
 */
export function findUndisposableTypes(
  entries: readonly string[],
  contracts: readonly string[] = implementedByUsers,
): string[] {
  const program = ts.createProgram(entries, {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.esnext.d.ts"],
    types: ["node"],
  });
  const checker = program.getTypeChecker();
  const search = new DisposerSearch(checker, contracts);
  for (const entry of entries) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(entry) as ts.SourceFile);
    for (const symbol of checker.getExportsOfModule(module as ts.Symbol)) search.add(symbol);
  }
  return search.run();
}

class DisposerSearch {
  readonly #checker: ts.TypeChecker;
  readonly #contracts: readonly string[];
  readonly #declarations = new Set<ts.Declaration>();
  readonly #usedContracts = new Set<string>();
  readonly #findings = new Set<string>();

  constructor(checker: ts.TypeChecker, contracts: readonly string[]) {
    this.#checker = checker;
    this.#contracts = contracts;
  }

  add(symbol: ts.Symbol | undefined): void {
    const isAlias = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    const target = isAlias ? this.#checker.getAliasedSymbol(symbol) : symbol;
    for (const declaration of target?.declarations ?? [])
      if (isOwn(declaration) && isTopLevel(declaration)) this.#declarations.add(declaration);
  }

  run(): string[] {
    // The set grows during the loop.
    for (const declaration of this.#declarations) this.#visit(declaration, declaration, false);
    const unused = this.#contracts.filter((name) => !this.#usedContracts.has(name));
    return [
      ...this.#findings,
      ...unused.map((name) => `${name} needs no exemption. Remove it from implementedByUsers.`),
    ];
  }

  /** @param isInput - Whether the program provides the value that `node` describes. */
  #visit(node: ts.Node, owner: ts.Declaration, isInput: boolean): void {
    if (ts.isIdentifier(node)) this.add(this.#checker.getSymbolAtLocation(node));
    if (!isInput && this.#isUndisposable(node, owner)) this.#report(node, owner);
    const flips = ts.isParameter(node);
    node.forEachChild((child) => this.#visit(child, owner, flips ? !isInput : isInput));
  }

  #isUndisposable(node: ts.Node, owner: ts.Declaration): boolean {
    if (ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node))
      return this.#lacksDisposer(this.#checker.getTypeAtLocation(node));
    if (ts.isTypeAliasDeclaration(node))
      return isObjectNode(node.type) && this.#lacksDisposer(this.#checker.getTypeAtLocation(node));
    if (!ts.isFunctionLike(node) || node.type === undefined) return false;
    return this.#listResults(node.type).some((type) => {
      const symbol = type.getSymbol();
      // A named type is reported at its declaration, and a method may pass a contract along.
      const isNamed = (symbol?.declarations ?? []).some((one) => isOwn(one) && isTopLevel(one));
      const isCreator = ts.isFunctionDeclaration(owner);
      if (isNamed && !(isCreator && this.#contracts.includes(symbol?.name ?? ""))) return false;
      return this.#lacksDisposer(type) || symbol?.name === "AsyncIterable";
    });
  }

  /** Lists what a call may return, or resolve to. */
  #listResults(node: ts.TypeNode): ts.Type[] {
    if (ts.isConditionalTypeNode(node))
      return [node.trueType, node.falseType].flatMap((one) => this.#listResults(one));
    const declared = this.#checker.getTypeFromTypeNode(node);
    const type = this.#checker.getAwaitedType(declared) ?? declared;
    return (type.isUnion() ? type.types : [type]).filter((one) => !one.isTypeParameter());
  }

  #lacksDisposer(type: ts.Type): boolean {
    const members = type.getProperties();
    const isDisposer = ({ name, flags }: ts.Symbol): boolean =>
      /^__@(asyncDispose|dispose)@/.test(name) && (flags & ts.SymbolFlags.Optional) === 0;
    return members.some((member) => this.#isCloser(member)) && !members.some(isDisposer);
  }

  #isCloser(member: ts.Symbol): boolean {
    if (member.name !== "close" && member.name !== "return") return false;
    const signatures = this.#checker
      .getTypeOfSymbol(member)
      .getNonNullableType()
      .getCallSignatures();
    return signatures.some(({ declaration }) => {
      const parameters = (declaration as ts.SignatureDeclaration).parameters;
      // A generator's `return()` declares a value, although `using` passes none.
      return member.name === "return" || parameters.every((one) => one.questionToken !== undefined);
    });
  }

  #report(node: ts.Node, owner: ts.Declaration): void {
    const ownerName = getName(owner);
    if (this.#contracts.includes(ownerName)) {
      this.#usedContracts.add(ownerName);
      return;
    }
    const member = node === owner ? "" : getName(ts.isFunctionTypeNode(node) ? node.parent : node);
    const path = member === "" || member === ownerName ? ownerName : `${ownerName}.${member}`;
    const subject = ts.isFunctionLike(node) ? `The result of ${path}()` : path;
    this.#findings.add(
      `${subject} in ${owner.getSourceFile().fileName} cannot be held with using. Add Symbol.asyncDispose or Symbol.dispose, or list a type that programs implement in implementedByUsers.`,
    );
  }
}

const getName = (node: ts.Node): string =>
  ts.getNameOfDeclaration(node as ts.Declaration)?.getText() ?? "";

const isOwn = (node: ts.Node): boolean => !node.getSourceFile().fileName.includes("/node_modules/");

const isTopLevel = (node: ts.Declaration): boolean =>
  ts.isVariableDeclaration(node) || (node.parent !== undefined && ts.isSourceFile(node.parent));

const isObjectNode = (node: ts.TypeNode): boolean =>
  ts.isTypeLiteralNode(node) || ts.isIntersectionTypeNode(node);
