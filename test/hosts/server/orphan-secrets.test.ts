/** A logged orphan hides the fields that its schema marks as secret, and the application can still read them. */
import { inspect } from "node:util";
import * as v from "valibot";
import { expect, it } from "vitest";
import { z } from "zod";
import { ask } from "../../../hosts/server/index.ts";
import { record, secret, text } from "../../../runtime/schema.ts";
import { loggableOrphan, withSecrets } from "../../../runtime/session/journal/orphan.ts";
import { secretFields } from "../../../runtime/value/secret-fields.ts";
import { rotation } from "../../runtime/agreement/rotation/generated/rotation.protocol.ts";
import { officeOf } from "./workflows/office.ts";

const key = "open-sesame";

function expectHidden(orphan: unknown, answer: unknown): void {
  // A structured logger serialises each field by itself.
  const forms = [orphan, Object.assign({}, orphan), ...Object.values(orphan as object)];
  for (const form of forms)
    expect(inspect(form, { depth: null }) + JSON.stringify(form)).not.toContain(key);
  expect(Reflect.get(orphan as object, "answer")).toEqual(answer);
}

const hidden = secret(text());
const chain: v.GenericSchema = v.lazy(() => v.object({ key: hidden, next: v.optional(chain) }));
class Row {
  readonly key = key;
}

it.each([
  ["a whole payload", hidden, key, undefined],
  ["a whole object", secret(record({ key: text() })), { key }, "[secret]"],
  ["a field", record({ id: text(), key: hidden }), { id: "1", key }, { id: "1", key: "[secret]" }],
  ["an instance", z.object({ key: hidden }), new Row(), undefined],
  [
    "a list",
    z.array(z.object({ key: z.optional(hidden) })),
    [{ key }, {}],
    [{ key: "[secret]" }, {}],
  ],
  ["a union", z.union([z.null(), z.record(z.string(), hidden)]), { a: key }, { a: "[secret]" }],
  ["a recursion", chain, { key, next: { key } }, { key: "[secret]", next: "[secret]" }],
  [
    "a pipe",
    z
      .object({ a: z.string() })
      .transform(({ a }): unknown => ({ b: a }))
      .pipe(z.object({ b: hidden })),
    { a: key },
    "[secret]",
  ],
])("hides a secret in %s", (_, schema, answer, json) => {
  const orphan = loggableOrphan(withSecrets({ step: "Key", answer }, secretFields(schema)));
  for (const each of [orphan, loggableOrphan(orphan, { user: "ann" })]) expectHidden(each, answer);
  expect(JSON.parse(JSON.stringify(orphan))).toEqual({ step: "Key", answer: json });
});

it("hides it in undo and onError after a restart", async () => {
  const [undone, answers] = [Array<unknown>(), Array<string>()];
  const undo = (answer: unknown, orphan: unknown) => {
    undone.push(orphan);
    answers.push(JSON.stringify(answer));
    throw new Error("locked");
  };
  const holder = { Kept: ask, "More | Done": ask };
  const office = await officeOf("SQLite", rotation, {
    actions: { issuer: { Key: { run: () => ({ key }), undo } }, holder },
  });
  await office.service.start({ id: "one" });
  await office.steps();
  await office.restart();
  await office.service.cancel("one");
  await office.cluster.pass(60);
  const inErrors = office.cluster.errors.flatMap(
    (error) => (error as { orphan?: object }).orphan ?? [],
  );
  expect([answers[0], inErrors.length > 0]).toEqual([JSON.stringify({ key }), true]);
  for (const orphan of [...undone, ...inErrors]) expectHidden(orphan, { key });
});

it("hides it in an answer that no prompt took", async () => {
  const { service, cluster, steps } = await officeOf("memory", rotation, {
    actions: { issuer: { Key: ask }, holder: { Kept: ask, "More | Done": ask } },
  });
  await service.start({ id: "one" });
  await steps();
  await service.answer("one", "Key", { key }, { key: "first" });
  await service.answer("one", "Key", { key }, { key: "second" });
  await service.cancel("one");
  await cluster.pass(5);
  expectHidden(cluster.orphans[0], { key });
});
