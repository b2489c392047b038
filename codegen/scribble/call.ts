/**
 * Binds the roles and type parameters of a Scribble `do` call while protocols are being inlined.
 * Scribble is a language for multi-party protocols, from which `aura import` converts.
 *
 * `do Pay<Int>(A, B);` runs the protocol `Pay<type T>(role X, role Y)`. Its *frame*
 * (`ProtocolCall`) resolves `X` to the role of `A`, `Y` to that of `B`, and `T` to an integer while
 * `unfold.ts` copies the body of `Pay`. A parameter stands for a payload type (`type`) or a whole
 * message (`sig`). This file also maps Scribble's payload types to TypeScript's.
 */
import { reservedWords } from "../write/imports.ts";
import { camelCaseFrom, nameGiver } from "./names.ts";
import { refuseAt } from "./syntax.ts";
import type {
  Do,
  ExternalType,
  GlobalProtocol,
  Name,
  RoleArgument,
  ScribbleModule,
  Signature,
} from "./syntax.ts";

/** A Scribble payload type that has a TypeScript equivalent. */
export type PlainType = "number" | "integer" | "string" | "boolean" | "bytes";

/** The type of one value in a message's payload. */
export type ValueType =
  | { readonly kind: "plain"; readonly plain: PlainType }
  /** A type of which only the name is known. */
  | { readonly kind: "opaque"; readonly name: string; readonly external?: string }
  | { readonly kind: "list"; readonly of: ValueType };

interface PayloadValue {
  readonly name?: string;
  readonly type: ValueType;
}

/** The values that a message carries, in order. */
export type Payload = readonly PayloadValue[];

const plainTypes: ReadonlyMap<string, PlainType> = new Map([
  ...["int", "integer", "long", "short", "nat", "uint", "int32", "int64", "bigint"].map(
    (name) => [name, "integer"] as const,
  ),
  ...["number", "float", "double", "decimal", "real", "float64"].map(
    (name) => [name, "number"] as const,
  ),
  ...["string", "str", "text"].map((name) => [name, "string"] as const),
  ...["bool", "boolean"].map((name) => [name, "boolean"] as const),
  ...["bytes", "uint8array", "bytearray"].map((name) => [name, "bytes"] as const),
]);

const unitTypes = new Set(["unit", "void", "none", "nonetype"]);

/** Resolves the Scribble type `name`. Returns `undefined` for a unit type such as `void`. */
function valueTypeOf(
  name: string,
  bound: ReadonlyMap<string, ValueType | undefined>,
  externals: ReadonlyMap<string, ExternalType>,
): ValueType | undefined {
  if (name === "byte[]") return { kind: "plain", plain: "bytes" };
  if (name.endsWith("[]")) {
    const of = valueTypeOf(name.slice(0, -"[]".length), bound, externals);
    return of === undefined ? undefined : { kind: "list", of };
  }
  if (bound.has(name)) return bound.get(name);
  const external = externals.get(name)?.external;
  for (const candidate of [external, name]) {
    const word = candidate?.slice(candidate.lastIndexOf(".") + 1).toLowerCase() ?? "";
    const plain = plainTypes.get(word);
    if (plain !== undefined) return { kind: "plain", plain };
    if (unitTypes.has(word)) return undefined;
  }
  return { kind: "opaque", name, ...(external === undefined ? {} : { external }) };
}

/** Returns a key that is equal for payloads with the same names and types. */
export function payloadKey(payload: Payload): string {
  return JSON.stringify(payload);
}

/** Returns a one-element payload with this `name` and `type`, or an empty one for a unit type. */
function payloadValue(
  name: string | undefined,
  type: Name,
  typeOf: (name: string) => ValueType | undefined,
): Payload {
  const known = typeOf(type.text);
  if (known === undefined) return [];
  return [name === undefined ? { type: known } : { name, type: known }];
}

/** A resolved message signature: its name and its payload. */
interface Message {
  readonly name: string;
  readonly payload: Payload;
}

/** A stack frame for a Scribble protocol that is being inlined. */
export interface ProtocolCall {
  readonly module: ScribbleModule;
  readonly protocol: GlobalProtocol;
  /** The caller's frame. The root protocol has none. */
  readonly parent?: ProtocolCall;
  /** Whether the call was the last interaction of its caller. */
  readonly isTailCall: boolean;
  /** A key that is equal for calls of the same protocol with the same arguments. */
  readonly key: string;
  /** The loop that a recursive call with the same `key` jumps to. */
  readonly target: { readonly name: string };
  /**
   * Returns the choreography's role for a role of this protocol, and throws if there is no such
   * role.
   */
  role(name: Name): string;
  typeOf(name: string): ValueType | undefined;
  messageOf(signature: Signature): Message;
  /** Records that a nested call recurses to this one, which must then become a loop. */
  callAgain(): void;
  isCalledAgain(): boolean;
}

interface Arguments {
  /** Maps a role of the called protocol to the choreography's role. */
  readonly roleOf: (name: string) => string | undefined;
  readonly types: ReadonlyMap<string, ValueType | undefined>;
  readonly signatures: ReadonlyMap<string, Message>;
}

/** Maps each Scribble role of `root` to a unique camelCase role name. */
export function rolesOf(root: GlobalProtocol): ReadonlyMap<string, string> {
  const names = nameGiver(takenRoleNames, roleSeparator);
  return new Map(root.roles.map(({ text }) => [text, names.give(camelCaseFrom(text))]));
}

/**
 * The names that a role cannot have. A script's constant is named after its role, which rules out
 * reserved words.
 */
const takenRoleNames = ["everyone", ...reservedWords];

/**
 * Separates a role's name from its numeric suffix, since role names cannot contain an underscore.
 */
const roleSeparator = "n";

/** Returns the frame of the root protocol. Its type and signature parameters stay opaque. */
export function startCall(
  module: ScribbleModule,
  root: GlobalProtocol,
  declared: ReadonlyMap<string, string>,
): ProtocolCall {
  const opaque = (name: string): ValueType => ({ kind: "opaque", name });
  const named = (kind: "type" | "sig") =>
    root.parameters.filter((each) => each.kind === kind).map(({ name }) => name.text);
  const payload = (name: string) => [{ type: opaque(name) }];
  return createFrame(
    { module, protocol: root, isTailCall: true },
    {
      roleOf: withUndeclared(declared),
      types: new Map(named("type").map((name) => [name, opaque(name)])),
      signatures: new Map(named("sig").map((name) => [name, { name, payload: payload(name) }])),
    },
  );
}

/**
 * Extends the role mapping to undeclared roles, which the checker then reports where they are used.
 */
function withUndeclared(declared: ReadonlyMap<string, string>): Arguments["roleOf"] {
  const names = nameGiver([...takenRoleNames, ...declared.values()], roleSeparator);
  const undeclared = new Map<string, string>();
  return (name) => {
    const known = declared.get(name) ?? undeclared.get(name) ?? names.give(camelCaseFrom(name));
    if (!declared.has(name)) undeclared.set(name, known);
    return known;
  };
}

/** The result of resolving a Scribble `do` call: the frame that it enters or returns to. */
interface Entry {
  /**
   * A new frame on the stack of Scribble `do` calls or, for a recursive call, the earlier frame
   * that has the same protocol and arguments.
   */
  readonly call: ProtocolCall;
  /** False if the call is recursive, so that `call` is an existing frame. */
  readonly isNew: boolean;
  /**
   * True if the `do` call is in tail position, and so are all calls between it and the frame
   * `call`.
   */
  readonly isTail: boolean;
}

/**
 * Resolves a `do` call made in `caller`. If it is recursive, the frame that it returns to is marked
 * to become a loop.
 */
export function enterCall(call: Do, caller: ProtocolCall, isTailCall: boolean): Entry {
  const { module } = caller;
  const protocol = calleeOf(call, module);
  const roles = boundRoles(call, protocol, caller);
  const entered = createFrame(
    { module, protocol, parent: caller, isTailCall },
    { roleOf: (name) => roles.get(name), ...boundParameters(call, protocol, caller) },
  );
  let isTail = isTailCall;
  for (
    let ancestor: ProtocolCall | undefined = caller;
    ancestor !== undefined;
    ancestor = ancestor.parent
  ) {
    if (ancestor.key === entered.key) {
      ancestor.callAgain();
      return { call: ancestor, isNew: false, isTail };
    }
    isTail &&= ancestor.isTailCall;
  }
  return { call: entered, isNew: true, isTail: isTailCall };
}

function createFrame(
  call: Pick<ProtocolCall, "module" | "protocol" | "parent" | "isTailCall">,
  given: Arguments,
): ProtocolCall {
  const { module, protocol } = call;
  const externals = new Map(module.externals.map((each) => [each.alias.text, each]));
  const typeOf = (name: string) => valueTypeOf(name, given.types, externals);
  let calledAgain = false;
  return {
    ...call,
    typeOf,
    key: callKey(protocol, given),
    target: { name: protocol.name.text },
    role: ({ text, place }) => {
      const role = given.roleOf(text);
      if (role !== undefined) return role;
      throw refuseAt(
        place,
        `'${text}' is not a role of the protocol '${protocol.name.text}'`,
        `Use one of its roles: ${protocol.roles.map((known) => known.text).join(", ")}`,
      );
    },
    messageOf: ({ name: { text }, payload }) => {
      if (payload !== undefined) {
        const values = payload.flatMap(({ name, type }) => payloadValue(name, type, typeOf));
        return { name: text, payload: values };
      }
      const bound = given.signatures.get(text);
      if (bound !== undefined) return bound;
      const external = externals.get(text);
      if (external?.kind !== "sig") return { name: text, payload: [] };
      const type: ValueType = { kind: "opaque", name: text, external: external.external };
      return { name: text, payload: [{ type }] };
    },
    callAgain: () => {
      calledAgain = true;
    },
    isCalledAgain: () => calledAgain,
  };
}

function callKey(protocol: GlobalProtocol, { roleOf, types, signatures }: Arguments): string {
  const roles = protocol.roles.map(({ text }) => roleOf(text));
  return JSON.stringify([protocol.name.text, roles, [...types], [...signatures]]);
}

function calleeOf({ protocol: { text, place } }: Do, module: ScribbleModule): GlobalProtocol {
  const own = `${module.name ?? ""}.`;
  const name = text.startsWith(own) ? text.slice(own.length) : text;
  const found = module.protocols.find((protocol) => protocol.name.text === name);
  if (found !== undefined) return found;
  throw refuseAt(
    place,
    `the protocol '${text}' is not in this file`,
    "Declare it here as 'aux global protocol': other files are not read",
  );
}

function boundRoles(
  call: Do,
  protocol: GlobalProtocol,
  caller: ProtocolCall,
): ReadonlyMap<string, string> {
  requireArgumentCount(call, protocol, "role", call.roles.length, protocol.roles.length);
  const bound = new Map(
    protocol.roles.map(({ text }, index) => {
      const argument = argumentFor(text, index, call.roles);
      if (argument !== undefined) return [text, caller.role(argument.role)];
      throw refuseAt(
        call.place,
        `no argument is given for the role '${text}' of '${protocol.name.text}'`,
        `Pass it: '… as ${text}'`,
      );
    }),
  );
  if (new Set(bound.values()).size === bound.size) return bound;
  throw refuseAt(
    call.place,
    `one role is given for two roles of '${protocol.name.text}'`,
    "Give a different role for each",
  );
}

/**
 * Returns the argument for the role `name`: the one passed `as name`, or else the one at its
 * position.
 */
function argumentFor(
  name: string,
  index: number,
  given: readonly RoleArgument[],
): RoleArgument | undefined {
  const named = given.find((argument) => argument.as?.text === name);
  if (named !== undefined) return named;
  const argument = given[index];
  return argument?.as === undefined ? argument : undefined;
}

function boundParameters(
  call: Do,
  { parameters, ...protocol }: GlobalProtocol,
  caller: ProtocolCall,
): Pick<Arguments, "types" | "signatures"> {
  requireArgumentCount(call, protocol, "parameter", call.types.length, parameters.length);
  const types = new Map<string, ValueType | undefined>();
  const signatures = new Map<string, Message>();
  for (const [index, { kind, name }] of parameters.entries()) {
    const given = call.types[index];
    if (given === undefined) continue;
    if (kind === "type") types.set(name.text, caller.typeOf(given.name.text));
    else signatures.set(name.text, caller.messageOf(given));
  }
  return { types, signatures };
}

function requireArgumentCount(
  call: Do,
  { name }: Pick<GlobalProtocol, "name">,
  what: string,
  given: number,
  wanted: number,
): void {
  if (given === wanted) return;
  const plural = wanted === 1 ? what : `${what}s`;
  throw refuseAt(
    call.place,
    `'${name.text}' has ${wanted} ${plural}, and the call gives ${given}`,
    "Give one for each",
  );
}
