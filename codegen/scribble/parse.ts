/** Parses a Scribble file (Scribble 2, and what NuScr adds to it) into its syntax tree. */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { refuseAt } from "./syntax.ts";
import type {
  Block,
  ExternalType,
  GlobalProtocol,
  Interaction,
  Name,
  Parameter,
  PayloadItem,
  RoleArgument,
  ScribbleModule,
  Signature,
} from "./syntax.ts";
import { cursorOver, qualified, separated, tokensOf } from "./tokens.ts";
import type { Cursor } from "./tokens.ts";

/**
 * Parses the text of a Scribble file.
 * @throws ProtocolError `InvalidInput`, with the position, for invalid or unsupported Scribble
 */
export function parseScribble(text: string, file: string): ScribbleModule {
  const cursor = cursorOver(tokensOf(text, file), file);
  const name = cursor.skips("module") ? moduleName(cursor) : undefined;
  const externals: ExternalType[] = [];
  const protocols: GlobalProtocol[] = [];
  while (cursor.peek().kind !== "end") {
    if (cursor.sees("import") || cursor.sees("from")) {
      skipImport(cursor);
    } else if (["type", "data", "sig"].some((word) => cursor.sees(word))) {
      externals.push(parseExternal(cursor));
    } else {
      protocols.push(parseProtocol(cursor));
    }
  }
  refuseDuplicates(
    protocols.map((protocol) => protocol.name),
    "protocol",
  );
  return { ...(name === undefined ? {} : { name }), externals, protocols };
}

function moduleName(cursor: Cursor): string {
  const { text } = qualified(cursor, "the module's name");
  cursor.take(";");
  return text;
}

/**
 * Skips an import. Other modules are not read, so a use of an imported protocol is rejected later.
 */
function skipImport(cursor: Cursor): void {
  if (cursor.skips("from")) qualified(cursor, "a module");
  cursor.take("import");
  qualified(cursor, "a name");
  if (cursor.skips("as")) cursor.name("another name");
  cursor.take(";");
}

/** Parses an external type, such as `type <java> "java.lang.Integer" from "rt.jar" as Int;`. */
function parseExternal(cursor: Cursor): ExternalType {
  const kind = cursor.name("a declaration").text === "sig" ? "sig" : "type";
  cursor.take("<");
  cursor.name("a language");
  cursor.take(">");
  const external = cursor.text("a quoted name");
  if (cursor.skips("from")) cursor.text("a quoted file name");
  cursor.take("as");
  const alias = cursor.name("a name");
  cursor.take(";");
  return { kind, alias, external };
}

/** Parses a protocol, such as `aux global protocol P<type T>(role A, role B) { ... }`. */
function parseProtocol(cursor: Cursor): GlobalProtocol {
  const { place } = cursor.peek();
  let aux = false;
  for (;;) {
    if (cursor.skips("aux")) aux = true;
    else if (!cursor.skips("explicit")) break;
  }
  if (cursor.sees("local") || cursor.sees("nested")) {
    throw refuseAt(
      cursor.peek().place,
      `a ${cursor.peek().text} protocol is not supported`,
      "Give global protocols only: local ones are projected from them",
    );
  }
  const isGlobal = cursor.skips("global");
  if (!cursor.skips("protocol") && !isGlobal) throw cursor.unexpected("'global protocol'");
  const name = cursor.name("the protocol's name");
  const parameters = parseParameters(cursor);
  const roles = parseRoles(cursor);
  skipAnnotation(cursor);
  const body = parseBlock(cursor, 1);
  return { place, name, aux, parameters, roles, body, end: cursor.take("}") };
}

function parseParameters(cursor: Cursor): readonly Parameter[] {
  if (!cursor.skips("<")) return [];
  const parameters = separated(cursor, (): Parameter => {
    const kind = cursor.sees("sig") ? "sig" : "type";
    cursor.take(kind);
    return { kind, name: cursor.name("a parameter") };
  });
  cursor.take(">");
  refuseDuplicates(
    parameters.map((parameter) => parameter.name),
    "parameter",
  );
  return parameters;
}

function parseRoles(cursor: Cursor): readonly Name[] {
  cursor.take("(");
  const roles = separated(cursor, () => {
    cursor.take("role");
    return cursor.name("a role");
  });
  if (cursor.sees(";")) {
    throw refuseAt(
      cursor.peek().place,
      "'new': roles created during a session have no counterpart in a choreography",
      "Declare every role in the protocol's header, without 'new'",
    );
  }
  cursor.take(")");
  refuseDuplicates(roles, "role");
  return roles;
}

function refuseDuplicates(names: readonly Name[], what: string): void {
  const seen = new Set<string>();
  for (const { text, place } of names) {
    if (seen.has(text)) {
      throw refuseAt(place, `there are two ${what}s '${text}'`, "Rename one of them");
    }
    seen.add(text);
  }
}

/** The maximum nesting depth of blocks, which keeps any input from overflowing the stack. */
export const maxDepth = 200;

/** Parses `{ interaction*`, and leaves the closing brace to the caller. */
function parseBlock(cursor: Cursor, depth: number): Block {
  const place = cursor.take("{");
  if (depth > maxDepth) {
    throw refuseAt(
      place,
      `the blocks are nested deeper than ${maxDepth}`,
      "Move the inner ones into an aux protocol",
    );
  }
  const interactions: Interaction[] = [];
  while (!cursor.sees("}")) interactions.push(parseInteraction(cursor, depth));
  return { place, interactions };
}

function closedBlock(cursor: Cursor, depth: number): Block {
  const block = parseBlock(cursor, depth + 1);
  cursor.take("}");
  return block;
}

/**
 * Scribble keywords that have no equivalent in a choreography, with the feature's name for the
 * error message.
 */
const unsupportedKeywords: ReadonlyMap<string, string> = new Map([
  ["connect", "connections between roles"],
  ["disconnect", "connections between roles"],
  ["wrap", "connections between roles"],
  ["interruptible", "interruptible blocks"],
  ["new", "roles created during a session"],
  ["nested", "nested protocols"],
  ["spawn", "spawned protocols"],
]);

function parseInteraction(cursor: Cursor, depth: number): Interaction {
  const { kind, text, place } = cursor.peek();
  // A label may be named like a keyword: `choice() from A to B` is a message.
  if (kind !== "name" || cursor.sees("(", 1)) return parseMessage(cursor);
  const unknown = unsupportedKeywords.get(text);
  if (unknown !== undefined && !cursor.sees("from", 1)) throw unsupported(place, text, unknown);
  if (cursor.sees("calls", 1)) {
    throw unsupported(cursor.peek(1).place, "calls", "nested protocols");
  }
  switch (text) {
    case "choice":
      return parseChoice(cursor, depth);
    case "rec":
      return parseRecursion(cursor, depth);
    case "continue":
      return parseContinue(cursor);
    case "par":
      cursor.take("par");
      return { kind: "par", place, blocks: parseBlocks(cursor, "and", depth) };
    case "do":
      return parseDo(cursor);
    default:
      return parseMessage(cursor);
  }
}

function unsupported(place: SourceLocation, word: string, what: string) {
  return refuseAt(
    place,
    `'${word}': ${what} have no counterpart in a choreography`,
    "Write the protocol without them: every role takes part for the whole session",
  );
}

function parseBlocks(cursor: Cursor, separator: string, depth: number): readonly Block[] {
  const blocks = [closedBlock(cursor, depth)];
  while (cursor.skips(separator)) blocks.push(closedBlock(cursor, depth));
  return blocks;
}

function parseChoice(cursor: Cursor, depth: number): Interaction {
  const place = cursor.take("choice");
  cursor.take("at");
  const at = cursor.name("the role that chooses");
  return { kind: "choice", place, at, branches: parseBlocks(cursor, "or", depth) };
}

function parseRecursion(cursor: Cursor, depth: number): Interaction {
  const place = cursor.take("rec");
  const variable = cursor.name("the name of the recursion");
  refuseState(cursor);
  return { kind: "rec", place, variable, body: closedBlock(cursor, depth) };
}

function parseContinue(cursor: Cursor): Interaction {
  const place = cursor.take("continue");
  const variable = cursor.name("the name of the recursion");
  refuseState(cursor);
  cursor.take(";");
  return { kind: "continue", place, variable };
}

/** Rejects NuScr's recursion variables with state, such as `rec X [n<A>: int = 0]`. */
function refuseState(cursor: Cursor): void {
  if (!cursor.sees("[")) return;
  throw refuseAt(
    cursor.peek().place,
    "a recursion with parameters has no counterpart in a choreography",
    "Remove the parameters: each device keeps its own state",
  );
}

/** Parses a call, such as `do P<T>(A, B as X);`. A scope before the protocol's name is ignored. */
function parseDo(cursor: Cursor): Interaction {
  const place = cursor.take("do");
  let protocol = qualified(cursor, "the name of a protocol");
  if (cursor.skips(":")) protocol = qualified(cursor, "the name of a protocol");
  let types: readonly Signature[] = [];
  if (cursor.skips("<")) {
    types = separated(cursor, () => parseSignature(cursor));
    cursor.take(">");
  }
  cursor.take("(");
  const roles = cursor.sees(")") ? [] : separated(cursor, () => parseRoleArgument(cursor));
  cursor.take(")");
  cursor.take(";");
  skipAnnotation(cursor);
  return { kind: "do", place, protocol, types, roles };
}

function parseRoleArgument(cursor: Cursor): RoleArgument {
  const role = cursor.name("a role");
  return cursor.skips("as") ? { role, as: cursor.name("the callee's role") } : { role };
}

/** Parses a message, such as `label(T1, x: T2) from A to B, C;`. */
function parseMessage(cursor: Cursor): Interaction {
  const { kind, place } = cursor.peek();
  if (kind !== "name" && !cursor.sees("(")) throw cursor.unexpected("a message or '}'");
  const signature = parseSignature(cursor);
  const next = cursor.peek();
  if (next.text === "connect") {
    throw unsupported(next.place, "connect", "connections between roles");
  }
  cursor.take("from");
  const from = cursor.name("the role that sends");
  cursor.take("to");
  const to = separated(cursor, () => cursor.name("the role that receives"));
  cursor.take(";");
  skipAnnotation(cursor);
  return { kind: "message", place, signature, from, to };
}

function parseSignature(cursor: Cursor): Signature {
  const { place } = cursor.peek();
  const name: Name = cursor.sees("(") ? { text: "", place } : qualified(cursor, "a message");
  if (!cursor.skips("(")) return { name };
  const payload = cursor.sees(")") ? [] : separated(cursor, () => parsePayloadItem(cursor));
  cursor.take(")");
  return { name, payload };
}

function parsePayloadItem(cursor: Cursor): PayloadItem {
  const first = payloadType(cursor);
  const named = cursor.skips(":");
  const type = named ? payloadType(cursor) : first;
  if (cursor.sees("@")) {
    throw refuseAt(
      cursor.peek().place,
      "session delegation has no counterpart in a choreography",
      "Let the other role take part from the start",
    );
  }
  if (cursor.sees("{")) {
    throw refuseAt(
      cursor.peek().place,
      "payload refinements are not supported",
      "Leave the condition out, and check it in the step's `accept`",
    );
  }
  return named ? { name: first.text, type } : { type };
}

/** The maximum number of `[]` after a payload type. */
const maxDimensions = 8;

/** Parses a payload type, such as `a.b.T` or `T[]`. */
function payloadType(cursor: Cursor): Name {
  const { text, place } = qualified(cursor, "a payload type");
  let dimensions = "";
  while (dimensions.length < 2 * maxDimensions && cursor.skips("[")) {
    cursor.take("]");
    dimensions = `${dimensions}[]`;
  }
  return { text: `${text}${dimensions}`, place };
}

/** Skips a NuScr annotation, written `@"text for other tools"`. */
function skipAnnotation(cursor: Cursor): void {
  if (cursor.skips("@")) cursor.text("a quoted text");
}
