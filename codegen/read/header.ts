/**
 * Reads the two ends of a chain from source: the header in `choreography(name, {…})`, and the final
 * `returns(…)`.
 */
import { Node } from "ts-morph";
import type { CallExpression } from "ts-morph";
import { keysFault } from "../../dsl/check/keys.ts";
import { unstatedRerun } from "../../dsl/check/replay.ts";
import { WRITE_DURATION, isMisspeltDuration } from "../../dsl/check/time.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { Options, argument, labelOf } from "./calls.ts";
import { abortEvent } from "./contract.ts";
import type { Defaults } from "./contract.ts";
import type { Language } from "./modules.ts";
import { placeOfNode, refuse } from "./source.ts";
import type { SourceCode } from "./source.ts";

export interface SourceHeader {
  readonly global: Omit<GlobalType<SourceCode>, "steps" | "result" | "results">;
  /** The position of the `session` option, which holds the session type. */
  readonly sessionPlace: SourceLocation;
  /** The schema of the choreography's params, if it has one. */
  readonly params?: SourceCode;
  /** True if the header declares the fields of its params by their type alone. */
  readonly hasUncheckedParams: boolean;
  readonly rerun?: boolean;
}

export function readHeader(opening: CallExpression, language: Language): SourceHeader {
  const defaults = headerDefaults(opening, language);
  const options = new Options(argument(opening, 1));
  return {
    global: {
      name: protocolNameOf(opening),
      roles: readRoles(options, language),
      session: options.text("session"),
      ...readKeys(options),
      abort: options.has("abort") ? options.code("abort") : abortEvent(opening, defaults),
    },
    sessionPlace: placeOfNode(options.value("session")),
    ...readParams(options, language),
    ...readRerun(options),
  };
}

/** Reads the names of the threshold keys. They are sorted, so that their order changes no script or digest. */
export function readKeys(options: Options): Pick<GlobalType<SourceCode>, "keys"> {
  if (!options.has("keys")) return {};
  const value = options.value("keys");
  const list = Node.isAsExpression(value) ? value.getExpression() : value;
  const elements = Node.isArrayLiteralExpression(list) ? list.getElements() : undefined;
  const names = elements?.map((each) =>
    Node.isStringLiteral(each) || Node.isNoSubstitutionTemplateLiteral(each)
      ? each.getLiteralValue()
      : undefined,
  );
  const fault = keysFault(names);
  if (fault === undefined) return { keys: (names ?? []).map(String).toSorted() };
  const node = fault.index === undefined ? undefined : elements?.[fault.index];
  throw refuse(node ?? value, fault.what, fault.todo, "AURA1840");
}

function readRerun(options: Options): Pick<SourceHeader, "rerun"> {
  if (!options.has("rerun")) {
    if (!options.has("device")) return {};
    throw refuse(options.key("device"), unstatedRerun.what, unstatedRerun.todo, "AURA1416");
  }
  return { rerun: options.boolean("rerun") };
}

/**
 * Reads the `params` option if it is a schema. A `type<T>()` is only noted, since it has no run-time
 * value.
 */
function readParams(
  options: Options,
  language: Language,
): Pick<SourceHeader, "params" | "hasUncheckedParams"> {
  const value = options.has("params") ? options.value("params") : undefined;
  const isType = Node.isCallExpression(value) && language.nameOf(value.getExpression()) === "type";
  const isSchema = value !== undefined && !isType && !Node.isObjectLiteralExpression(value);
  return {
    ...(isSchema && { params: options.code("params") }),
    hasUncheckedParams: isType && !promisesNothing(value.getTypeArguments()[0]?.getText()),
  };
}

/** Returns true for a type of params that has no field for code to rely on. */
function promisesNothing(type = "unknown"): boolean {
  return /^(?:object|unknown|\{\s*\}|Record<string,\s*(?:never|unknown)>)$/.test(type);
}

/**
 * Reads the header's settings that the steps depend on: the protocol's name, and the default
 * `within` and `sealed`.
 */
export function headerDefaults(opening: CallExpression, language: Language): Defaults {
  const options = new Options(argument(opening, 1));
  const within = options.has("within") ? options.amount("within") : undefined;
  if (typeof within === "string" && isMisspeltDuration(within))
    throw refuse(
      options.value("within"),
      `"${within}" is not a duration`,
      WRITE_DURATION,
      "AURA1604",
    );
  const sealed = options.has("sealed") ? options.boolean("sealed") : undefined;
  return { protocol: protocolNameOf(opening), language, within, sealed };
}

/** The protocol's name, which becomes part of its scripts' file names. */
export function protocolNameOf(opening: CallExpression): string {
  const name = labelOf(opening);
  if (/^[A-Za-z][A-Za-z0-9_-]*$/.test(name)) return name;
  const what = `the protocol's name '${name}' cannot be part of a file's name`;
  throw refuse(argument(opening, 0), what, "Write it with letters, digits, '-' and '_'");
}

export function readRoles(
  options: Options,
  language: Language,
): Readonly<Record<string, "one" | "many">> {
  const roles = new Options(options.value("roles"));
  if (roles.names.length === 0) {
    const what = "the choreography has no roles";
    throw refuse(options.value("roles"), what, "Declare at least one", "AURA1101");
  }
  return Object.fromEntries(
    roles.names.map((name) => {
      const kind = roles.value(name);
      const word = language.nameOf(kind);
      if (word === "one" || word === "many") return [name, word];
      throw refuse(kind, `the role '${name}' is neither one nor many`, "Write one or many");
    }),
  );
}

/** The argument of `returns` for a choreography without a result. */
const nothing = "nothing";

export interface SourceEnd {
  readonly result: Pick<GlobalType<SourceCode>, "result" | "results">;
  readonly endPlace: SourceLocation;
}

/** The result, or the private results, that the chain's last call, `returns`, names. */
export function readEnd(last: CallExpression): SourceEnd {
  const given = argument(last, 0);
  const endPlace = placeOfNode(given);
  if (Node.isObjectLiteralExpression(given)) {
    const labels = new Options(given);
    const results = Object.fromEntries(labels.names.map((role) => [role, labels.text(role)]));
    return { result: { results }, endPlace };
  }
  const result = labelOf(last);
  return { result: result === nothing ? {} : { result }, endPlace };
}

/** Returns whether `call` is a `.returns(…)`, which ends a chain. */
export function isEnd(call: CallExpression): boolean {
  const callee = call.getExpression();
  return Node.isPropertyAccessExpression(callee) && callee.getName() === "returns";
}
