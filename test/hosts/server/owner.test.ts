import { expect, it } from "vitest";
import { ownershipOf } from "../../../hosts/server/state/owner.ts";

class ObjectId {
  readonly #hex: string;
  constructor(hex: string) {
    this.#hex = hex;
  }
  toHexString(): string {
    return this.#hex;
  }
}

class Row {
  readonly #id: string;
  constructor(id: string) {
    this.#id = id;
  }
  get id(): string {
    return this.#id;
  }
}

it.each<[string, (name: string, login: number) => unknown, boolean]>([
  ["strings", (name) => name, true],
  ["records", (id, login) => ({ id, lastLogin: new Date(login), save: () => login }), true],
  ["claims", (sub, iat) => ({ sub, iat }), true],
  ["subjects of two issuers", (iss, iat) => ({ iss, sub: "1", iat }), true],
  ["ids of two tenants", (id, seen) => ({ id: 0, tenant: { id, seen } }), true],
  ["ids of two tenants' rows", (id) => ({ id: 0, tenant: new Row(id) }), true],
  ["ids of two tenants without ids", (slug) => ({ id: 0, tenant: { slug } }), false],
  ["columns", (tenant_id, seen) => ({ user_id: 0, tenant_id, seen }), true],
  ["rows", (name) => new Row(name), true],
  ["documents", (name, seen) => ({ _id: new ObjectId(name), seen }), true],
  ["compound ids", (a, login) => ({ id: login === 1 ? { a, b: 1 } : { b: 1, a } }), true],
  [
    "values with getters",
    (name) => ({
      get name() {
        return name;
      },
    }),
    false,
  ],
])("tells %s apart, and knows them again", (_, userOf, hasId) => {
  const { owner } = ownershipOf(userOf("ann", 1));
  expect(ownershipOf(userOf("ann", 2))).toEqual({ owner, hasId });
  expect(ownershipOf(userOf("bob", 1)).owner).not.toBe(owner);
});

it.each<unknown>([
  true,
  {},
  { ok: true },
  { id: undefined, role: "member" },
  { id: "" },
  { id: NaN },
  { id: 2 ** 60 },
  { id: () => 1 },
  { id: new WeakMap() },
  { id: 1, tenant: new WeakMap() },
  Symbol("ann"),
])("takes %o for nobody in particular", (user) => {
  expect(ownershipOf(user)).toEqual({ owner: undefined, hasId: false });
});
