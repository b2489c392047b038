/** A trial is checked against its scripts. */
import { expectError, expectType } from "tsd";
import { coordinator } from "../fixtures/protocols/two-phase-commit/generated/two-phase-commit.coordinator.ts";
import { participant } from "../fixtures/protocols/two-phase-commit/generated/two-phase-commit.participant.ts";
import { dkd } from "../../protocols/dkd/generated/dkd.protocol.ts";
import { rental } from "../runtime/simulator/attack/rental/generated/rental.protocol.ts";
import { trialOf } from "../../runtime/simulator/trial.ts";
import { decrypt } from "../../examples/22-elgamal/generated/decrypt.protocol.ts";

const scripts = { coordinator, participant };
const transaction = "pay";

trialOf({
  scripts,
  begin: () => ({ params: { transaction }, inputs: () => ({ refuses: new Set([transaction]) }) }),
  holds: (ends) => {
    for (const { role, facts } of ends) {
      expectType<"coordinator" | "participant">(role);
      expectType<string | undefined>(facts?.Commit?.committed);
    }
    return undefined;
  },
});

// Parameters and inputs are what the actions take, those inside of branches included.
expectError(trialOf({ scripts, begin: () => ({ params: { transaction: 1 } }) }));
expectError(trialOf({ scripts, begin: () => ({ params: {} }) }));
expectError(trialOf({ scripts, begin: () => ({ inputs: () => ({ refuses: "pay" }) }) }));

// Cheaters and free steps are typed by role and step, from scripts that list their steps.
trialOf({
  scripts,
  cheaters: { participant: { flips: { Vote: (honest) => honest } } },
  free: ["Vote"],
});
expectError(trialOf({ scripts, cheaters: { voter: {} } }));
expectError(trialOf({ scripts, cheaters: { coordinator: { x: { Vote: () => ({}) } } } }));
expectError(trialOf({ scripts, cheaters: { participant: { x: { Vote: () => 1 } } } }));
expectError(trialOf({ scripts, free: ["Veto"] }));

// And from a generated protocol, with inline actions, passed ones and calls.
trialOf({
  scripts: dkd.scripts,
  cheaters: {
    participant: {
      x: {
        Reveal: (honest, { self, Initiate }) => {
          expectType<string>(self);
          expectError(Initiate.missing);
          return honest;
        },
      },
    },
  },
});
trialOf({
  scripts: rental.scripts,
  cheaters: {
    host: {
      x: {
        Code: ({ pin }, { to }) => ({ pin: pin.toUpperCase() + to }),
        Refuse: async (honest, { entropy }) => `${honest.length} ${entropy("x")(1).length}`,
        "Stay.Charge": (honest, { turn }) => honest + turn,
      },
    },
  },
  free: ["Code", "Stay.Dispute"],
});
const { scripts: rented } = rental;
expectError(trialOf({ scripts: rented, cheaters: { owner: {} } }));
expectError(trialOf({ scripts: rented, cheaters: { guest: { x: { Refuse: () => "no" } } } }));
expectError(trialOf({ scripts: rented, cheaters: { host: { x: { Refuse: () => 1 } } } }));
expectError(trialOf({ scripts: rented, cheaters: { host: { x: { "Stay.Charge": () => "1" } } } }));
expectError(trialOf({ scripts: rented, free: ["Dispute"] }));

// The scripts of a generated protocol give `holds` its result, also a private one.
trialOf({
  scripts: decrypt.scripts,
  holds: (ends) => {
    for (const { result } of ends) expectType<string | undefined>(result);
    return undefined;
  },
});
