/** A sealed payload that fails puts no part of itself on the ledger. The device's own error keeps the detail. */
import { expect, it } from "vitest";
import { z } from "zod";
import { rejected } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { hear, say } from "../scripts.ts";
import { found } from "../stage.ts";
import { agreed, currentScripts, having, ledgerText, play } from "./play.ts";

const secret = "Swordfish";
const typeOf = (schema: z.ZodType) => ({ event: event("Said", schema, "device") });
const limits = (value: z.ZodType): z.ZodType => z.record(z.string(), value);
const [open, positive] = [limits(z.unknown()), limits(z.number().min(1))];
const tell = (schema: z.ZodType, value: unknown = 0): ScriptNode =>
  having(
    say("Tell", () => ({ [secret]: value })),
    { sealedTo: "b", ...typeOf(schema) },
  );
const listen = (schema: z.ZodType, accept?: (payload: object) => unknown): ScriptNode =>
  having(hear("Tell", "a"), { sealed: true, ...typeOf(schema), ...(accept && { accept }) });
const keyOf = (payload: object): string => Object.keys(payload).join();
const throwing = (payload: object): never => {
  const [what, where] = [keyOf(payload), { step: "Elsewhere" }];
  throw new ProtocolError({ code: "Rejected", what, todo: "Try again", where });
};
const call = (role: string, schema: z.ZodType, nodes: readonly ScriptNode[]): ScriptNode => ({
  instruction: "RunSubProtocol",
  label: "Sub",
  script: found(currentScripts({ a: nodes, b: nodes }, schema)[role]),
  roles: { a: "a", b: "b" },
  given: ["Tell"],
  params: ({ Tell }: { Tell: unknown }) => Tell,
});
const calling = (schema: z.ZodType, action: (context: { params: object }) => unknown) => ({
  a: [tell(open), call("a", schema, [agreed("Out", [], action)])],
  b: [listen(open), call("b", schema, [agreed("Out", [], action)])],
});
const heard = (...args: Parameters<typeof listen>) => ({ a: [tell(open)], b: [listen(...args)] });

it.each<readonly [string, Parameters<typeof play>[0]]>([
  ["the sender's schema", { a: [tell(positive)], b: [listen(positive)] }],
  ["its encoding", { a: [tell(open, Number.NaN)], b: [listen(open)] }],
  ["the receiver's schema", heard(positive)],
  ["an asynchronous schema", heard(limits(z.number().refine(async () => false)))],
  ["accept, which quotes it", heard(open, (payload) => rejected(keyOf(payload), ""))],
  ["accept, in a longer reason", heard(open, (payload) => rejected(`No${keyOf(payload)}`, ""))],
  ["accept, which throws", heard(open, throwing)],
  ["the params schema of a call", calling(positive, () => 0)],
  ["an action of a call", calling(open, ({ params }) => throwing(params))],
])("if it fails %s", async (_, steps) => {
  const played = await play(steps);
  expect(ledgerText(played)).not.toContain(secret);
  expect(played.ends.map(({ error }) => error?.message).join()).toContain(secret);
});

it.each(["OverLimit", "over_limit"])("the fixed reason %s stays in the blame", async (reason) => {
  const { ends } = await play(heard(open, () => rejected(reason, secret)));
  expect(ends.flatMap(({ error }) => error?.blamed ?? [])).toMatchObject([{ reason }]);
});
