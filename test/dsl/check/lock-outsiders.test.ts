/** `clerk` takes no part in the acquire. */
import { expect, it } from "vitest";
import { checkLockOutsiders } from "../../../dsl/check/lock-outsiders.ts";
import type { GlobalStep, Steps } from "../../../dsl/model/global.ts";
import * as s from "../poll-steps.ts";

const [take, give] = [s.acquire("Take", "keys"), s.release("Give", "keys")];
const [go, work] = [s.send("Go"), s.local("Work", "clerk")];
const callLedBy = (leader: string, helper: string): GlobalStep<string> =>
  s.call("Sub", {
    roles: { leader, helper },
    callee: { ...s.sub, steps: [s.broadcast("Key", { by: "leader" })] },
  });
const relocking = s.choice("chair", {
  More: [s.broadcast("More"), give, take, s.again("Loop")],
  Stop: [s.broadcast("Stop")],
});

it.each<readonly [string, Steps<string>, readonly string[]]>([
  ["acts at once", [take, work, give], ["Work"]],
  ["is told first", [take, go, work, give], []],
  ["is told too early", [go, take, work, give], ["Work"]],
  ["may miss the message", [take, { ...go, onTimeout: "absent" }, work, give], ["Work"]],
  ["acts after the release", [take, give, work], []],
  [
    "only sleeps and computes with everyone",
    [take, s.wait("Nap", "clerk", "1"), s.local("Sum", "everyone"), give],
    [],
  ],
  [
    "is told in one branch",
    [take, s.choice("everyone", { Go: [go], Skip: [] }), work, give],
    ["Work"],
  ],
  ["is told in a parallel block", [take, s.parallel({ Go: [go], Work: [work] }), give], ["Work"]],
  ["is told before the blocks join", [take, s.parallel({ Go: [go], Skip: [] }), work, give], []],
  ["speaks first in a call", [take, callLedBy("clerk", "chair"), give], ["Sub"]],
  ["is told in a call", [take, callLedBy("chair", "clerk"), work, give], []],
  [
    "is not told of the next iteration's acquire",
    [take, go, s.rec("Loop", [work, relocking]), give],
    ["Work"],
  ],
])("an outsider that %s", (_, steps, refused) => {
  expect(checkLockOutsiders(s.poll("", steps)).map(({ step }) => step)).toEqual(refused);
});
