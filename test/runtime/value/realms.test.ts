/** Values of another realm, as an iframe, jsdom and Jest make them, count like this realm's. */
import { runInNewContext, runInThisContext } from "node:vm";
import { expect, it } from "vitest";
import { isBytes, isMap } from "../../../dsl/support/built-ins.ts";
import { detached } from "../../../runtime/event/detached.ts";
import { errorCode } from "../../../runtime/platform/node-host.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { Describer } from "../../../runtime/value/exact.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { toWire } from "../../../runtime/value/wire.ts";
import { World } from "../../hosts/device/world/world.ts";

const sendable = ["Uint8Array.of(1, 2)", "new Date(5)", "({ a: [{ b: 1.5 }] })"];
const collections = ["new Map([[1, { a: 2 }]])", "new Set([1])"];
const instances = [
  "new ArrayBuffer(2)",
  "/a/g",
  "Object(1)",
  "new Error('no')",
  "new (class { a = 1 })()",
];

function both(code: string) {
  const foreign: object = runInNewContext(code);
  const own: object = runInThisContext(code);
  return [foreign, own] as const;
}

it.each(sendable)("%s is sent as the same bytes", (code) => {
  const [foreign, own] = both(code).map((value) => encode(toWire(value, {})));
  expect(foreign).toEqual(own);
});

it.each([...sendable, ...collections])("%s is copied for the next action", (code) => {
  const [foreign, own] = both(code);
  expect(detached(foreign)).toBeInstanceOf(own.constructor);
  expect(detached(foreign)).toEqual(own);
});

it.each([...sendable, ...collections, ...instances])("%s compares as the same result", (code) => {
  const [foreign, own] = both(code);
  expect(canonicalText(foreign)).toBe(canonicalText(own));
  expect(new Describer().describe(foreign)).toEqual(new Describer().describe(own));
});

it("an error keeps its code", () => {
  expect(errorCode(runInNewContext("Object.assign(new Error(), { code: 'EIO' })"))).toBe("EIO");
});

it("lookalikes are refused", () => {
  expect(isBytes({ [Symbol.toStringTag]: "Uint8Array" })).toBe(false);
  expect(isBytes(runInNewContext("new Int8Array(1)"))).toBe(false);
  expect(isMap({ [Symbol.toStringTag]: "Map" })).toBe(false);
  expect(isPlainObject(runInNewContext("new (class {})()"))).toBe(false);
});

it("a device encrypts and decrypts foreign bytes", async () => {
  const world = new World();
  const home = await world.account(["laptop"]);
  const Bytes: typeof Uint8Array = runInNewContext("Uint8Array");
  const sealed = await world.run(home.encrypt(Bytes.of(1, 2)));
  expect([...(await world.run(home.decrypt(Bytes.from(sealed))))]).toEqual([1, 2]);
});
