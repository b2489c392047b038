/** Waiting: who sleeps, and for how long. */
import { expectError, expectType } from "tsd";
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { LocalScript } from "../../dsl/projection/script-type.ts";
import type { Project } from "../../dsl/projection/project-type.ts";
import type { AmountFunction, Duration, Participants } from "../../dsl/types.ts";
import { Abort, Ask } from "./events.ts";
import type { SurveyParams } from "./events.ts";

const open = choreography("patience", {
  roles: { chair: one, voters: many },
  session: "Cooldown . Nap . Tell",
  params: type<SurveyParams>(),
  abort: Abort,
});

const rested = open
  .wait("Cooldown", { at: everyone, epochs: 48 })
  .wait("Nap", { at: "chair", epochs: "quorum", vetoedBy: "voters", atLeast: 2 });

// Out of order, nobody, no span, a number that is no span, a parameter that is no number.
expectError(open.wait("Nap", { at: everyone, epochs: 1 }));
expectError(open.wait("Cooldown", { at: "nobody", epochs: 1 }));
expectError(open.wait("Cooldown", { at: everyone }));
expectError(open.wait("Cooldown", { at: everyone, epochs: "topic" }));

// Every span and count is a number, a numeric parameter, or a function of parameters and turn.
const nap = (
  epochs: (context: { readonly params: SurveyParams; readonly turn: number }) => number,
) => open.wait("Cooldown", { at: everyone, epochs });
nap(({ params, turn }) => params.quorum + turn);
open.wait("Cooldown", { at: everyone, epochs: ({ params, turn }) => params.quorum * 2 ** turn });
expectError(open.wait("Cooldown", { at: everyone, epochs: ({ params }) => params.topic }));
expectError(open.wait("Cooldown", { at: everyone, epochs: ({ self }) => self.length }));

// Members of a family can end it: one, or as many as are written. Whoever plays a role alone can anyhow.
open.wait("Cooldown", { at: everyone, epochs: 48, vetoedBy: "voters" });
open.wait("Cooldown", { at: everyone, epochs: 48, vetoedBy: "voters", atLeast: "quorum" });
expectError(open.wait("Cooldown", { at: everyone, epochs: 48, vetoedBy: "chair" }));
expectError(
  open.wait("Cooldown", { at: everyone, epochs: 48, vetoedBy: "voters", atLeast: "topic" }),
);
expectError(open.wait("Cooldown", { at: everyone, epochs: 48, atLeast: 2 }));

// A sleep makes nothing known.
const tell = { by: "chair", event: Ask, payload: () => ({ text: "" }), within: 1 } as const;
expectError(rested.broadcast("Tell", { ...tell, payload: ({ Nap }) => ({ text: Nap }) }));
expectError(rested.broadcast("Tell", tell).returns("Nap"));
expectError(rested.broadcast("Tell", { ...tell, within: "topic" }));
expectError(rested.broadcast("Tell", { ...tell, within: ({ Nap }) => Nap }));
const patience = rested
  .broadcast("Tell", { ...tell, within: ({ params }) => params.quorum })
  .returns("Tell");

// Those sleep who are to.
declare const chair: LocalScript<Project<typeof patience, "chair">>;
declare const voters: LocalScript<Project<typeof patience, "voters">>;
expectType<"WaitEpochs">(chair.steps[0].instruction);
expectType<48>(chair.steps[0].epochs);
expectType<"quorum">(chair.steps[1].epochs);
expectType<undefined>(chair.steps[0].vetoedBy);
expectType<"voters">(chair.steps[1].vetoedBy);
expectType<2>(chair.steps[1].atLeast);
expectType<"WaitEpochs">(voters.steps[0].instruction);
expectType<"AwaitEvent">(voters.steps[1].instruction);
expectType<
  number | Duration | "quorum" | AmountFunction<SurveyParams, Participants<"chair", "voters">>
>(voters.steps[1].within);

// A span takes a whole number with a unit; a count does not.
open.wait("Cooldown", { at: everyone, epochs: "3d" });
rested.broadcast("Tell", { ...tell, within: "30s" });
expectError(rested.broadcast("Tell", { ...tell, within: "1.5h" }));
expectError(rested.broadcast("Tell", { ...tell, within: "30" }));
expectError(open.wait("Cooldown", { at: everyone, epochs: 1, vetoedBy: "voters", atLeast: "3d" }));
