/** What breaks the rules of races. */
import type { DiagnosticCase } from "./diagnostic-cases.ts";
import * as s from "./poll-steps.ts";

const [Yes, No] = [[s.broadcast("Yes")], [s.broadcast("No")]];
const race = (blocks: Parameters<typeof s.parallel>[0], first = "chair") => ({
  ...s.parallel(blocks),
  first,
});

export const raceCases: readonly DiagnosticCase[] = [
  {
    code: "AURA1320",
    name: "a race without an arbiter",
    global: s.poll("first ( Yes || No )", [s.parallel({ Yes, No })]),
    says: "Yes || No: the race 'Yes || No' has no arbiter. Pass '{ first: ROLE }' after the blocks.",
  },
  {
    code: "AURA1320",
    name: "an arbiter without a race",
    global: s.poll("( Yes || No )", [race({ Yes, No })]),
    says: "Yes || No: 'Yes || No' is not a race in the session. Write 'first' before its '('.",
  },
  {
    code: "AURA1105",
    name: "a family as the arbiter",
    global: s.poll("first ( Yes || No )", [race({ Yes, No }, "voter")]),
    says: "Yes || No, role voter: 'voter' is declared as many, and the step needs one. Name a role that one device plays.",
  },
  {
    code: "AURA1321",
    name: "a block that ends out of sight",
    global: s.poll("first ( Yes || No . Log )", [
      race({ Yes, No: [...No, s.local("Log", "clerk")] }),
    ]),
    says: "Log, role chair: 'chair' cannot see 'Log', which ends the block 'No'. End the block with a message to 'chair'. Also: Yes || No.",
  },
  {
    code: "AURA1322",
    name: "a commit point in a race",
    global: s.poll("first ( Yes || No )", [
      race({ Yes, No: [s.broadcast("No", { commits: true })] }),
    ]),
    says: "No: 'No' commits in a block that can lose its race. Move it before or after the race.",
  },
  {
    code: "AURA1323",
    name: "a check of a block's event",
    global: s.poll("first ( Yes || No ) . Seen", [
      race({ Yes, No }),
      s.check("Seen", "clerk", "No"),
    ]),
    says: "Seen: 'Seen' reads the events of 'No', whose block can lose its race. Move it into the block 'No'. Also: Yes || No.",
  },
  {
    code: "AURA1323",
    name: "a block's label in another branch",
    global: s.poll("{ No | Ask . first ( Yes || No ) }", [
      s.choice("chair", { No: [s.broadcast("No")], Ask: [s.broadcast("Ask"), race({ Yes, No })] }),
    ]),
    says: "No: 'No' is also a step of the race 'Yes || No'. Rename one of them. Also: Yes || No.",
  },
];
