/** What breaks the rules of time, and what is said of it. */
import type { DiagnosticCase } from "./diagnostic-cases.ts";
import * as s from "./poll-steps.ts";

const ask = s.broadcast("Ask");
const toClerk = { by: "chair", to: "clerk" };
const loop = {
  Again: [s.send("Again", toClerk), s.again("Loop")],
  Stop: [s.send("Stop", toClerk)],
};

export const timeCases: readonly DiagnosticCase[] = [
  {
    code: "AURA1601",
    name: "a wait without an end",
    global: s.poll("Ask", [s.without(ask, "within")]),
    says: "Ask: an option is missing. Give broadcast within, its deadline, or give the header a within for all steps.",
  },
  {
    code: "AURA1601",
    name: "a sleep without a length",
    global: s.poll("Rest", [s.without(s.wait("Rest", "chair", ""), "epochs")]),
    says: "Rest: an option is missing. Give wait at, and epochs or until.",
  },
  {
    code: "AURA1602",
    name: "a wait for who sleeps longer",
    global: s.poll("Rest . Ask", [s.wait("Rest", "chair", "20"), ask]),
    says: "Ask, role clerk: 'clerk' waits 5 epochs for 'Ask', and 'chair' can be 20 epochs behind it. Raise within to at least 20 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1602",
    name: "a wait for who waits longer for an answer",
    global: s.poll("Tell? . Ask", [
      s.send("Tell", { by: "clerk", to: "chair", onTimeout: "absent", within: "9" }),
      s.broadcast("Ask", { within: "8" }),
    ]),
    says: "Ask, role voter: 'voter' waits 8 epochs for 'Ask', and 'chair' can be 9 epochs behind it. Raise within to at least 9 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1602",
    name: "a wait for who sleeps in each turn",
    global: s.poll("rec Loop { More . Rest . { Again . Loop | Stop } } . Ask", [
      s.rec(
        "Loop",
        [s.send("More", toClerk), s.wait("Rest", "chair", "5"), s.choice("chair", loop)],
        40,
      ),
      s.broadcast("Ask", { within: "60" }),
    ]),
    says: "Ask, role voter: 'voter' waits 60 epochs for 'Ask', and 'chair' can be 200 epochs behind it. Raise within to at least 200 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1602",
    name: "a wait for who sleeps in as many turns as a parameter says",
    global: s.poll("rec Loop { More . Rest . { Again . Loop | Stop } } . Ask", [
      s.rec(
        "Loop",
        [s.send("More", toClerk), s.wait("Rest", "chair", "5"), s.choice("chair", loop)],
        "most",
      ),
      s.broadcast("Ask", { within: "60" }),
    ]),
    says: "Ask, role voter: 'voter' waits 60 epochs for 'Ask', and 'chair' falls further behind it in each iteration. Send 'voter' an empty message in each iteration, or make within cover all iterations.",
  },
  {
    code: "AURA1602",
    name: "a wait for who sleeps in what is called",
    global: s.poll("Sub . Ask", [
      s.call("Sub", { callee: { ...s.sub, steps: [s.wait("Rest", "leader", "20")] } }),
      ask,
    ]),
    says: "Ask, role clerk: 'clerk' waits 5 epochs for 'Ask', and 'chair' can be 20 epochs behind it. Raise within to at least 20 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1602",
    name: "a wait in what is called for who slept before",
    global: s.poll("Rest . Sub", [
      s.wait("Rest", "chair", "20"),
      s.call("Sub", { callee: { ...s.sub, steps: [s.broadcast("Found", { by: "leader" })] } }),
    ]),
    says: "Sub, role voter: 'voter' waits 5 epochs for 'Found' of sub, and 'chair' can be 20 epochs behind it. Raise within to at least 20 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1602",
    name: "a wait for who sleeps in a block",
    global: s.poll("( Rest . Nap || Tell ) . Ask", [
      s.parallel({
        Rest: [s.wait("Rest", "chair", "4"), s.wait("Nap", "chair", "4")],
        Tell: [s.send("Tell", toClerk)],
      }),
      ask,
    ]),
    says: "Ask, role clerk: 'clerk' waits 5 epochs for 'Ask', and 'chair' can be 8 epochs behind it. Raise within to at least 8 epochs, or shorten the earlier waits of 'chair'.",
  },
  {
    code: "AURA1604",
    name: "a wait of no length",
    global: s.poll("Ask", [s.broadcast("Ask", { within: "0" })]),
    says: "Ask: 'Ask' waits 0 epochs, which is not a positive integer. Give a duration such as '30s', or at least 1 epoch.",
  },
  {
    code: "AURA1604",
    name: "a unit in upper case",
    global: s.poll("Rest", [s.wait("Rest", "chair", "30S")]),
    says: `Rest: 'Rest' waits "30S", which is not a duration. Write a whole number and s, m, h or d, as in "90s".`,
  },
  {
    code: "AURA1604",
    name: "a sleep of half an epoch",
    global: s.poll("Rest", [s.wait("Rest", "chair", "0.5")]),
    says: "Rest: 'Rest' waits 0.5 epochs, which is not a positive integer. Give a duration such as '30s', or at least 1 epoch.",
  },
  {
    code: "AURA1607",
    name: "the header's within after a callee that sleeps for a parameter",
    global: s.poll("Rest . Ask", [
      s.call("Rest", { callee: { ...s.sub, steps: [s.wait("Nap", "leader", "length")] } }),
      s.send("Ask", { ...toClerk, isHeadWithin: true }),
    ]),
    says: "Ask, role clerk: 'clerk' cannot compute when the author of 'Ask' can act, which is when the header's within starts. Give 'Ask' its own within.",
  },
  {
    code: "AURA1603",
    name: "an abort without a reason",
    global: s.poll("Ask . abort", [ask, s.abort({ reason: " " })]),
    says: `abort: the abort's reason must be a sentence without a final full stop. Write reason: "why the session is aborted".`,
  },
];
