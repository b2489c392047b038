/** The contracts with actions that need no person. Whose message comes first is left to the simulated network. */
import { accepted, rejected } from "../../../dsl/index.ts";
import { trialOf } from "../../../runtime/simulator/index.ts";
import { agent } from "../../contracts/races/generated/agent.protocol.ts";
import { approval } from "../../contracts/races/generated/approval.protocol.ts";
import { parcel } from "../../contracts/races/generated/parcel.protocol.ts";
import { pickup } from "../../contracts/races/generated/pickup.protocol.ts";
import { quiz } from "../../contracts/races/generated/quiz.protocol.ts";
import { ride } from "../../contracts/races/generated/ride.protocol.ts";
import { search } from "../../contracts/races/generated/search.protocol.ts";

const effect = { run: () => "done", undo: () => undefined };
const text = (): string => "text";

/** In about half of the sessions, the person never answers. */
const perhaps =
  <Answer>(answer: Answer) =>
  (context: { idempotencyKey: string; signal: AbortSignal }): Answer | Promise<Answer> => {
    const { idempotencyKey, signal } = context;
    if (idempotencyKey < "8") return answer;
    return new Promise((_, reject) =>
      signal.addEventListener("abort", () => reject(signal.reason)),
    );
  };

const Assign = {
  accept: (
    { driver }: { driver: string },
    { participants }: { participants: { driver: readonly string[] } },
  ) =>
    participants.driver.includes(driver) ? accepted : rejected("NoDriver", "it names no driver"),
};

export const trials = {
  ride: trialOf({
    scripts: ride.scripts,
    actions: {
      rider: { Request: () => ({ from: "home" }), Assign },
      driver: { Accept: () => ({ eta: 3 }), Assign },
      dispatch: {
        Assign: ({ Accept }) => ({ driver: Accept[0]?.author ?? "" }),
        Bill: ({ Cancel }) => (Cancel ? 2 : 9),
      },
    },
  }),
  approval: trialOf({
    scripts: approval.scripts,
    actions: {
      employee: { Request: () => ({ cents: 5 }) },
      manager: { Answer: perhaps(true) },
      director: { Ruling: () => false },
      system: { Remind: () => undefined, Outcome: ({ Answer }) => Answer === true },
    },
  }),
  agent: trialOf({
    scripts: agent.scripts,
    streamIterations: 4,
    actions: {
      user: { Prompt: text, Stop: perhaps(undefined), Result: effect },
      model: {
        "Token | Call | Done": ({ turn }) => (["Token", "Call"] as const)[turn] ?? "Done",
        Token: text,
        Call: text,
      },
    },
  }),
  parcel: trialOf({
    scripts: parcel.scripts,
    actions: {
      depot: { Book: effect, Load: text, Full: perhaps("full") },
      sender: { Pack: effect, Ready: text },
    },
  }),
  pickup: trialOf({
    scripts: pickup.scripts,
    actions: {
      rider: { Fee: effect, Cancel: text },
      dispatch: { Reserve: effect, Fuel: effect, Arrived: perhaps("here") },
    },
  }),
  quiz: trialOf({
    scripts: quiz.scripts,
    actions: {
      host: { "More | Final": ({ turn }) => (turn < 2 ? "More" : "Final") },
      left: { Think: effect, Left: perhaps("left") },
      right: { Right: perhaps("right") },
    },
  }),
  search: trialOf({
    scripts: search.scripts,
    actions: {
      user: { Quit: perhaps("quit"), Summary: ({ Found }) => Found ?? "" },
      agency: { Found: text },
      hotel: { Book: { Hold: effect, Offer: text }, Hostel: perhaps("hostel") },
    },
  }),
};
