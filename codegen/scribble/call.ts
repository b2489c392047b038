/** One call of a protocol that is being unfolded: what its roles and parameters stand for. */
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

/** A type that TypeScript has too. */
export type PlainType = "number" | "integer" | "string" | "boolean" | "bytes";

/** A type of a value in a payload. */
export type ValueType =
  | { readonly kind: "plain"; readonly plain: PlainType }
  /** Nothing is known of it but its name. */
  | { readonly kind: "opaque"; readonly name: string; readonly external?: string }
  | { readonly kind: "list"; readonly of: ValueType };

interface PayloadValue {
  readonly name?: string;
  readonly type: ValueType;
}

/** The values of a message, in order. */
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

/** The type that `name` stands for; `undefined` for one that has a single value. */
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

/** Equal for payloads of the same values. */
export function payloadKey(payload: Payload): string {
  return JSON.stringify(payload);
}

/** A payload value named `name`, of type `type`; nothing for a type with a single value. */
function payloadValue(
  name: string | undefined,
  type: Name,
  typeOf: (name: string) => ValueType | undefined,
): Payload {
  const known = typeOf(type.text);
  if (known === undefined) return [];
  return [name === undefined ? { type: known } : { name, type: known }];
}

/** What a message says: its name and its values. */
interface Message {
  readonly name: string;
  readonly payload: Payload;
}

/** A call that is being unfolded. */
export interface ProtocolCall {
  readonly module: ScribbleModule;
  readonly protocol: GlobalProtocol;
  /** The call that this one stands in; the root has none. */
  readonly parent?: ProtocolCall;
  /** Whether the call was the last interaction of its caller. */
  readonly isTailCall: boolean;
  /** Equal for calls of the same protocol with the same arguments. */
  readonly key: string;
  /** What such a call goes back to. */
  readonly target: { readonly name: string };
  role(name: Name): string;
  typeOf(name: string): ValueType | undefined;
  messageOf(signature: Signature): Message;
  /** Says that a call inside goes back to this one. */
  callAgain(): void;
  isCalledAgain(): boolean;
}

interface Arguments {
  /** Our name for a role of the protocol. */
  readonly roleOf: (name: string) => string | undefined;
  readonly types: ReadonlyMap<string, ValueType | undefined>;
  readonly signatures: ReadonlyMap<string, Message>;
}

/** Our names for the roles of a protocol, by theirs. */
export function rolesOf(root: GlobalProtocol): ReadonlyMap<string, string> {
  const names = nameGiver(takenRoleNames, roleSeparator);
  return new Map(root.roles.map(({ text }) => [text, names.give(camelCaseFrom(text))]));
}

/** A script's constant has its role's name, which these cannot be. */
const takenRoleNames = ["everyone", ...reservedWords];

/** A role's name has no underscore. */
const roleSeparator = "n";

/** The protocol that everything starts from, as if it were called. */
export function startCall(
  module: ScribbleModule,
  root: GlobalProtocol,
  declared: ReadonlyMap<string, string>,
): ProtocolCall {
  const opaque = (name: string): ValueType => ({ kind: "opaque", name });
  const named = (kind: "type" | "sig") =>
    root.parameters.filter((each) => each.kind === kind).map(({ name }) => name.text);
  const payload = (name: string) => [{ type: opaque(name) }];
  return openCall(
    { module, protocol: root, isTailCall: true },
    {
      roleOf: withUndeclared(declared),
      types: new Map(named("type").map((name) => [name, opaque(name)])),
      signatures: new Map(named("sig").map((name) => [name, { name, payload: payload(name) }])),
    },
  );
}

/** Gives names to undeclared roles too: the checker refuses them where they are used. */
function withUndeclared(declared: ReadonlyMap<string, string>): Arguments["roleOf"] {
  const names = nameGiver([...takenRoleNames, ...declared.values()], roleSeparator);
  const undeclared = new Map<string, string>();
  return (name) => {
    const known = declared.get(name) ?? undeclared.get(name) ?? names.give(camelCaseFrom(name));
    if (!declared.has(name)) undeclared.set(name, known);
    return known;
  };
}

/** What a `do` leads to. */
interface Entry {
  /** A new call, or the open one of the same protocol with the same arguments. */
  readonly call: ProtocolCall;
  readonly isNew: boolean;
  /** Whether nothing is left to be done after it, in any of the calls in between. */
  readonly isTail: boolean;
}

export function enterCall(call: Do, caller: ProtocolCall, isTailCall: boolean): Entry {
  const { module } = caller;
  const protocol = calleeOf(call, module);
  const roles = boundRoles(call, protocol, caller);
  const entered = openCall(
    { module, protocol, parent: caller, isTailCall },
    { roleOf: (name) => roles.get(name), ...boundParameters(call, protocol, caller) },
  );
  let isTail = isTailCall;
  for (let open: ProtocolCall | undefined = caller; open !== undefined; open = open.parent) {
    if (open.key === entered.key) {
      open.callAgain();
      return { call: open, isNew: false, isTail };
    }
    isTail &&= open.isTailCall;
  }
  return { call: entered, isNew: true, isTail: isTailCall };
}

function openCall(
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
    key: keyOf(protocol, given),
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

function keyOf(protocol: GlobalProtocol, { roleOf, types, signatures }: Arguments): string {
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
  refuseCount(call, protocol, "role", call.roles.length, protocol.roles.length);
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

/** The argument for the role `name`: by its name where the call gives names, else by its position. */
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
  refuseCount(call, protocol, "parameter", call.types.length, parameters.length);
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

function refuseCount(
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
