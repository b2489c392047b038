/** What breaks the rules of races. */
import type { DiagnosticCase } from "./diagnostic-cases.ts";
import * as s from "./poll-steps.ts";

const [Yes, No] = [[s.broadcast("Yes")], [s.broadcast("No")]];
const race = (blocks: Parameters<typeof s.parallel>[0], first = "chair") => ({
  ...s.parallel(blocks),
  first,
});
const stop = (label: string) => s.broadcast(label, { by: "clerk", within: 0, interrupts: true });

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
    says: "Yes || No, role voter: 'voter' is a family, but the step needs a single device. Name a single-device role.",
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
    code: "AURA1326",
    name: "an interrupt outside a race",
    global: s.poll("Stop", [stop("Stop")]),
    says: "Stop: only the first message of a race's block can interrupt. Move interrupts there, or leave it out.",
  },
  {
    code: "AURA1326",
    name: "an interrupt that the arbiter does not see",
    global: s.poll("first ( Yes || Stop . No )", [
      race({ Yes, Stop: [{ ...stop("Stop"), verb: "send", to: "voter" }, ...No] }),
    ]),
    says: "Stop: 'chair' cannot see 'Stop', which interrupts its race. Move interrupts to a new first message to 'chair', or broadcast this one, which every role then reads. Also: Yes || Stop.",
  },
  {
    code: "AURA1326",
    name: "a choice of which one branch interrupts",
    global: s.poll("first ( Yes || { Stop | No } )", [
      race({
        Yes,
        Stop: [
          s.choice("clerk", { Stop: [stop("Stop")], No: [s.broadcast("No", { by: "clerk" })] }),
        ],
      }),
    ]),
    says: "No: 'No' does not interrupt, although another branch of its choice does. Give it interrupts: true too. Also: Yes || Stop.",
  },
  {
    code: "AURA1327",
    name: "a race of interrupts",
    global: s.poll("first ( Yes || No )", [race({ Yes: [stop("Yes")], No: [stop("No")] })]),
    says: "Yes || No: every block of 'Yes || No' interrupts, so nothing keeps the race open. Give one of them a deadline in place of interrupts.",
  },
  {
    code: "AURA1322",
    name: "a commit point in a race",
    global: s.poll("first ( Yes || No )", [
      race({ Yes, No: [s.broadcast("No", { commits: true })] }),
    ]),
    says: "No: 'No' commits in a block that can lose its race. Move commits to a message before or after the race.",
  },
  {
    code: "AURA1323",
    name: "a check of a block's event",
    global: s.poll("first ( Yes || No ) . Seen", [
      race({ Yes, No }),
      s.check("Seen", "clerk", "No"),
    ]),
    says: "Seen: 'Seen' reads the events of 'No', whose block can lose its race. Read the value of 'No' in an action instead, or move this step into the block 'No'. Also: Yes || No.",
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
