/** The options `each` and `inputs` of a call, and fragments with a type parameter. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import { z } from "zod";
import { choreography, event, everyone, many, one, type } from "../../dsl/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import type { survey } from "../fixtures/protocols/workers/generated/survey.protocol.ts";

const echo = <T>(schema: z.ZodType<T>) =>
  choreography("echo", {
    roles: { x: one, y: one },
    session: "Say",
    device: type<{ value: T }>(),
    rerun: true,
    within: 5,
  })
    .broadcast("Say", {
      by: "y",
      event: event("Said", schema, "device"),
      payload: ({ device }) => device.value,
    })
    .returns("Say");

const job = echo(z.number());
const open = choreography("jobs", {
  roles: { a: one, v: many },
  session: "Mine . Job* . Sum",
  sealed: false,
}).local("Mine", {
  at: "v",
  action: () => 1,
});
const each = {
  choreography: job,
  roles: { x: "a", y: "v" },
  each: "v",
  atLeast: 2,
  within: 9,
} as const;

const called = open.call("Job", {
  ...each,
  params: ({ member }) => (expectType<string>(member), {}),
  inputs: { a: ({ member }) => ({ value: member.length }), v: ({ Mine }) => ({ value: Mine }) },
});
called.local("Sum", {
  at: "a",
  action: ({ Job }) => (expectAssignable<readonly { member: string; result: number }[]>(Job), 1),
});

// Only the collector has the value, and only as a View.
expectError(called.local("Sum", { at: "v", action: ({ Job }) => Job }));
expectError(called.local("Sum", { at: everyone, action: ({ Job }) => Job }));

// Each role computes the callee's device from what it knows.
const params = () => ({});
expectError(open.call("Job", { ...each, params }));
expectError(open.call("Job", { ...each, params, inputs: { v: "passed" } }));
expectError(
  open.call("Job", {
    ...each,
    params,
    inputs: { v: "passed", a: ({ Mine }) => ({ value: Mine }) },
  }),
);
expectError(
  open.call("Job", { ...each, params, inputs: { v: "passed", a: () => ({ value: "1" }) } }),
);

// A contract's role passes its inputs beside the callee's actions.
type Master = RoleActions<typeof survey, "master">;
const Count = () => [1];
expectAssignable<Master>({ Count, Map: { inputs: () => ({ chunk: [1] }) } });
expectNotAssignable<Master>({ Count, Map: { inputs: () => ({ chunk: ["1"] }) } });
expectNotAssignable<Master>({ Count, Map: {} });
expectNotAssignable<Master>({ Count });
