/** Choreographies that chance seldom comes to, and that types and values must take alike. */
import { notationOf } from "../../../codegen/scribble/notation.ts";
import type { GlobalStep, GlobalType } from "../../../dsl/model/global.ts";
import * as make from "../steps.ts";

type Steps = readonly GlobalStep<string>[];

const sent = { event: "First", payload: "first", within: "within" };
const send = (label: string, by: string, to: string) => ({ ...make.send(label, by, to), ...sent });
const tell = (label: string, by: string) => ({ ...make.broadcast(label, by), ...sent });

function example(name: string, ...steps: Steps): GlobalType<string> {
  const roles = { p: "one", q: "one", r: "one" } as const;
  return { name, roles, session: notationOf(steps), abort: "Abort", steps };
}

/** `p` tells only `q`; `by` decides alike in both branches, and then `r` is told by `q` what was taken. */
function decidedAlike(by: string): GlobalType<string> {
  const inner = (after: string) =>
    make.choice(by, [tell("Go", "r"), send(after, "q", "r")], [tell("Stop", "r")]);
  return example(
    "decidedAlike",
    make.choice("p", [send("A", "p", "q"), inner("C")], [send("B", "p", "q"), inner("D")]),
  );
}

export const examples: readonly GlobalType<string>[] = [
  decidedAlike("r"),
  decidedAlike("everyone"),
];
