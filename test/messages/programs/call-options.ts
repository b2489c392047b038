// The options each and inputs of a call.
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { integer } from "../../../runtime/schema.ts";

const job = choreography("job", { roles: { x: one, y: one }, session: "Hi", device: type<{ n: number }>(), rerun: true, within: 5 })
  .broadcast("Hi", { by: "y", schema: integer(), payload: ({ device }) => device.n })
  .returns("Hi");
const head = { roles: { a: one, b: one, v: many }, device: type<{ n: number }>(), rerun: true, sealed: false } as const;
const call = { choreography: job, roles: { x: "a", y: "v" }, params: () => ({}) } as const;
const each = { ...call, each: "v", atLeast: 2, within: 9 } as const;
const pair = { ...call, roles: { x: "a", y: "b" } } as const;
const jobs = choreography("jobs", { ...head, session: "Job* . Sum" });
const single = choreography("single", { roles: head.roles, session: "Job", sealed: false });

jobs.call("Job", call); // mistake
jobs.call("Job", { ...call, each: "v", atLeast: 2 }); // mistake
jobs.call("Job", { ...each, roles: { x: "a", y: "b" }, each: "v" }); // mistake
jobs.call("Job", { ...each, onAbort: "absent" }); // mistake
jobs.call("Job", each).local("Sum", { at: everyone, action: ({ Job }) => Job.length }); // mistake
choreography("one", { ...head, session: "Job" }).call("Job", { ...call, roles: { x: "a", y: "v" } }); // mistake
choreography("one", { ...head, session: "Job" }).call("Job", { ...pair, atLeast: 2 }); // mistake
single.call("Job", { ...pair, inputs: { a: "passed" } }); // mistake
single.call("Job", { ...pair, inputs: { a: "passed", b: () => ({ n: "1" }) } }); // mistake
single.call("Job", { ...pair, inputs: { a: "passed", b: "passed", x: "passed" } }); // mistake
