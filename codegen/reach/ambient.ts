/**
 * Recognises the globals, methods and Node modules whose results differ between devices. Code that
 * every device must compute identically may not use them.
 */
import { ts } from "ts-morph";
import { accessOn, wrapped } from "./syntax.ts";

const platformGlobals = new Set(
  (
    "performance setTimeout setInterval setImmediate queueMicrotask crypto process globalThis global " +
    "window self navigator location document localStorage sessionStorage indexedDB fetch " +
    "XMLHttpRequest WebSocket EventSource Worker BroadcastChannel require eval Function Intl Bun Deno"
  ).split(" "),
);

/**
 * Describes the nondeterminism in this use of the global `name`, such as "Math.random", or returns
 * `undefined` if it has none.
 */
export function describeAmbientUse(name: ts.Identifier): string | undefined {
  const { text } = name;
  const { parent } = wrapped(name);
  const access = accessOn(name);
  const member = access?.key;
  // A test such as `x instanceof Date` reads nothing from the device.
  if (
    ts.isBinaryExpression(parent) &&
    parent.operatorToken.kind === ts.SyntaxKind.InstanceOfKeyword
  ) {
    return undefined;
  }
  // These Web Crypto methods depend only on their arguments.
  if (access !== undefined && member === "subtle") {
    if (/^(?:digest|importKey|verify)$/.test(accessOn(access.node)?.key ?? "")) return undefined;
  }
  if (platformGlobals.has(text)) return text;
  if (text === "Math") return mayReadRandom(parent, member) ? "Math.random" : undefined;
  if (text !== "Date" || member === "UTC" || member === "parse") return undefined;
  const isDateFromArguments = ts.isNewExpression(parent) && (parent.arguments?.length ?? 0) > 0;
  return isDateFromArguments ? undefined : "the device's clock";
}

/**
 * Returns whether a use of `Math` may reach `random`: by that name, by destructuring it, or because
 * `Math` is passed on whole or indexed by a computed key.
 */
function mayReadRandom(parent: ts.Node, member: string | undefined): boolean {
  if (member !== undefined) return member === "random";
  if (!ts.isVariableDeclaration(parent) || !ts.isObjectBindingPattern(parent.name)) return true;
  return parent.name.elements.some(({ name, propertyName = name }) =>
    propertyName.getText().includes("random"),
  );
}

const localeMethods = /^(?:toLocale\w*|localeCompare)$/;
const zoneMethods =
  /^(?:getTimezoneOffset|[gs]et(?:FullYear|Month|Date|Day|Hours|Minutes)|to(?:Date|Time)String)$/;

/**
 * Describes how the method `name` depends on the device's locale or time zone, or returns
 * `undefined` if it does not.
 */
export function describeLocaleDependence(name: string): string | undefined {
  if (localeMethods.test(name)) return `${name}, which follows the device's language`;
  return zoneMethods.test(name) ? `${name}, which follows the device's time zone` : undefined;
}

/**
 * Describes how `node` reads or builds a date in local time, or returns `undefined` if it does not.
 */
export function localTimeAt(node: ts.Node): string | undefined {
  if (ts.isPropertyAccessExpression(node))
    return zoneMethods.test(node.name.text) ? node.name.text : undefined;
  if (ts.isElementAccessExpression(node)) {
    const key = accessOn(node.expression)?.key;
    return zoneMethods.test(key ?? "") ? key : undefined;
  }
  const [first, second] = dateArguments(node);
  if (first === undefined) return undefined;
  if (second !== undefined || ts.isSpreadElement(first))
    return "a Date made from a year and a month";
  // A date with a time of day is local unless it ends in a zone, which may also be a template's last part.
  const isLocal = /[T ](?:\d\d|\$\{[^}]*\}):\d\d(?::\d\d(?:\.\d+)?)?["'`]$/.test(first.getText());
  return isLocal ? "a Date made from a text without a zone" : undefined;
}

/** Returns the arguments of `new Date(…)` or `Date.parse(…)`, and none for any other node. */
export function dateArguments(node: ts.Node): readonly ts.Expression[] {
  if (!ts.isNewExpression(node) && !ts.isCallExpression(node)) return [];
  return /^Date(?:\.parse)?$/.test(node.expression.getText()) ? (node.arguments ?? []) : [];
}

/** The exports of Node's modules that give the same result on every device. */
const pureExports: Readonly<Record<string, RegExp>> = {
  "node:crypto":
    /^(?:create(?:Hash|Hmac|Verify|PublicKey|Cipheriv|Decipheriv)|hash|verify|timingSafeEqual|(?:hkdf|pbkdf2|scrypt)(?:Sync)?)$/,
  "node:util": /^(?:isDeepStrictEqual|promisify|types|Text(?:En|De)coder)$/,
  "node:url": /^URL(?:SearchParams)?$/,
  "node:path": /^posix$/,
};

export function isPureNodeExport(module: string, name = ""): boolean {
  return (
    /^node:(?:assert|buffer|querystring)/.test(module) || pureExports[module]?.test(name) === true
  );
}
