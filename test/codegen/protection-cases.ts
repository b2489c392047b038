/** Choreographies with locks and vetoes, and a case for each risk and warning about steps. */

const roles = 'roles: { holder: "chair", voter: "voter" }';

/** Stand-ins for the account's lock, by the same names. */
const callees = [
  ["takeLock", "take-lock"],
  ["giveLock", "give-lock"],
  ["own", "own"],
].map(
  ([name, protocol]) =>
    `export const ${name} = choreography("${protocol}", { roles: { holder: one, voter: many }, session: "Ask", within: 1 }).broadcast("Ask", { by: "holder" }).returns("Ask");`,
);

/** The choreography `poll`, whose first step is on line 7. */
export function polling(
  session: string,
  steps: readonly string[],
  more = "",
  result = "nothing",
): string {
  return `import { choreography, everyone, many, one } from "aura-choreography/dsl";
${callees.join("\n")}
export const MINUTE = 60; ${more}
export const poll = choreography("poll", { roles: { chair: one, clerk: one, voter: many }, sealed: false, session: "${session}", within: 10 })
${steps.join("\n")}
.returns("${result}");
`;
}

export const door = '() => ({ operation: "door", lease: MINUTE })';

export const acquire = (label = "Take", lock = "keys", params = door, callee = "takeLock") =>
  `.acquire("${label}", { lock: "${lock}", choreography: ${callee}, ${roles}, params: ${params} })`;

export const release = (label = "Give", lock = "keys", params = door, callee = "giveLock") =>
  `.release("${label}", { lock: "${lock}", choreography: ${callee}, ${roles}, params: ${params} })`;

export const call = (label: string, callee: string, comment = "") =>
  `.call("${label}", { ${comment} choreography: ${callee}, ${roles}, params: ${door} })`;

export const rest = (epochs: string, at = "everyone", more = "") =>
  `.wait("Rest", { at: ${at}, epochs: ${epochs}, ${more} })`;

export const cooldown = (at = '"chair"') => rest("48", at, 'vetoedBy: "voter"');

export const work = (at: string, label = "Work") =>
  `.local("${label}", { at: ${at}, action: () => 1 })`;

export const approve = '.send("Approve", { by: "chair", to: "clerk", within: "3d" })';

export const notify = (more: string) => `.send("Notify", { by: "clerk", to: "voter", ${more} })`;

export const protectionCases = [
  {
    code: "AURA1530",
    text: polling("Take . Give", [acquire(), release("Give", "keys", door, "takeLock")]),
    says: "poll.ts:8:10: step Give: this release runs 'take-lock', which takes the lock 'keys' again instead of releasing it. Name the choreography that releases it: giveLock. If this is intended, write // @allow AURA1530 in the options of 'Give'. (AURA1530)",
  },
  {
    code: "AURA1531",
    text: polling("Take . More . Less . Give", [
      acquire(),
      acquire("More", "bolt"),
      release("Less", "bolt"),
      release(),
    ]),
    says: "poll.ts:8:10: step More: 'bolt' and 'keys' name the same lock, so the rules against deadlock miss that it is taken twice. Take it under one name, and only while it is not held. If this is intended, write // @allow AURA1531 in the options of 'More'. (AURA1531)",
  },
  {
    code: "AURA1532",
    text: polling("Take", [call("Take", "takeLock")]),
    says: "poll.ts:7:7: step Take: this call takes a lock with 'take-lock', and nothing checks that it is released or that other roles wait for it. Use acquire and release. If this is intended, write // @allow AURA1532 in the options of 'Take'. (AURA1532)",
  },
  {
    code: "AURA1533",
    text: polling("Take . Rest . Give", [acquire(), rest('"2m"'), release()]),
    says: "poll.ts:7:10: step Take: the lease of 'keys' is 60 epochs, and the waits before its release can take 120. Give a lease above 120, with time to acquire the lock, or shorten those waits. If this is intended, write // @allow AURA1533 in the options of 'Take'. (AURA1533)",
  },
  {
    code: "AURA1430",
    text: polling("rec Next { Rest . Tick . Next }", [
      `.rec("Next", { until: "cancelled" }, (l) => l${cooldown("everyone")}.broadcast("Tick", { by: "chair" }).again("Next"))`,
    ]),
    says: "warning: poll.ts:7:6: step Next: the stream keeps all of its events in memory, because 'Rest' waits for vetoes. Put that wait into a choreography of its own, and call that. (AURA1430)",
  },
  {
    code: "AURA1433",
    text: polling("rec Next { Rest . { Tick . Next | Stop } }", [
      `.rec("Next", { atMost: 500 }, (l) => l${rest('"1d"')}.choice("Tick | Stop", { by: "chair", branches: { Tick: (b) => b.broadcast("Tick", { by: "chair" }).again("Next"), Stop: (b) => b.broadcast("Stop", { by: "chair" }) } }))`,
    ]),
    says: "warning: poll.ts:7:6: step Next: a stored session that rests at 'Rest' replays up to 500 iterations each time it wakes. Add checkpointEvery: 8, which changes the digest. The history then skips to the latest iterations, and the receipt has no message after the first checkpoint. If you need them whole, write // @allow AURA1433 in the loop's options. (AURA1433)",
  },
  {
    code: "AURA1431",
    text: polling("rec Next { Tick . Next }", [
      `.rec("Next", { until: "cancelled" }, (l) => l.broadcast("Tick", { by: "chair", once: true }).again("Next"))`,
    ]),
    says: "poll.ts:7:6: step Next: the stream repeats without a commit point, so a cancellation or failure undoes or reports 'Tick' of earlier iterations too. Give the message that completes an iteration commits: true. If this is intended, write // @allow AURA1431 in the options of 'Next'. (AURA1431)",
  },
  {
    code: "AURA1432",
    text: polling("Begin . Report . Refund", [
      `.broadcast("Begin", { by: "chair", commits: true })`,
      `.broadcast("Report", { by: "clerk" })`,
      `.broadcast("Refund", { by: "chair", once: true })`,
    ]),
    says: "poll.ts:8:12: step Report: its timeout ends the session without 'Refund', and undoes nothing before the commit point 'Begin'. Make it optional, or race it with a wait at 'chair'; 'Refund' can then run without it, and must check for that. If this is intended, write // @allow AURA1432 in the options of 'Report'. (AURA1432)",
  },
  {
    code: "AURA1432",
    text: polling("Begin . { Report | abort } . Refund", [
      `.broadcast("Begin", { by: "chair", commits: true })`,
      `.choice("Report | abort", { by: "clerk", branches: { Report: (b) => b.broadcast("Report", { by: "clerk" }),`,
      `abort: (b) => b.abort("abort", { by: "clerk", reason: "none" }) } })`,
      `.broadcast("Refund", { by: "chair", once: true })`,
    ]),
    says: "poll.ts:8:81: step Report: its timeout ends the session without 'Refund', and undoes nothing before the commit point 'Begin'. Race its choice with a wait at 'chair'. If this is intended, write // @allow AURA1432 in the options of 'Report'. (AURA1432)",
  },
  {
    code: "AURA1633",
    text: polling("rec Next { Rent . Due . Next }", [
      `.rec("Next", { until: "cancelled" }, (l) => l.broadcast("Rent", { by: "chair", once: true, commits: true })`,
      `.wait("Due", { at: everyone, until: () => new Date(MINUTE) }).again("Next"))`,
    ]),
    says: "poll.ts:8:7: step Due: its date is the same in every iteration of 'Next', so once it has passed, 'Rent' repeats without a pause. Compute the date from turn, or from a message of the iteration. If this is intended, write // @allow AURA1633 in the options of 'Due'. (AURA1633)",
  },
  {
    code: "AURA1634",
    text: polling("Lesson . Report", [
      `.wait("Lesson", { at: "chair", until: () => new Date(MINUTE) })`,
      `.broadcast("Report", { by: "clerk" })`,
    ]),
    says: "poll.ts:8:12: step Report: 'clerk' can act before the date of 'Lesson', since only another role waits for it. Make that wait at: everyone, or let the role that waits send 'clerk' a message after it. If this is intended, write // @allow AURA1634 in the options of 'Report'. (AURA1634)",
  },
  {
    code: "AURA1630",
    text: polling("Rest . Work", [cooldown(), work('"clerk"')]),
    says: "poll.ts:8:8: step Work: 'clerk' can act while another role still waits for vetoes in 'Rest'. Make that wait at: everyone, or let the role that waits send 'clerk' a message after it. If this is intended, write // @allow AURA1630 in the options of 'Work'. (AURA1630)",
  },
  {
    code: "AURA1324",
    text: polling("first ( Pay || Rest )", [
      '.parallel("Pay || Rest", { Pay: (b) => b',
      '.broadcast("Pay", { by: "clerk" /* @allow AURA1631 */ }),',
      `Rest: (b) => b${rest("60")} }, { first: "chair" })`,
    ]),
    says: "poll.ts:8:12: step Pay: its block loses after the header's within of 10, although the block 'Rest' can last longer. Give it interrupts: true, which keeps it open while another block can end, or a within of its own. If this is intended, write // @allow AURA1324 in the options of 'Pay'. (AURA1324)",
  },
  {
    code: "AURA1325",
    text: polling("first ( Pay? || Rest )", [
      '.parallel("Pay || Rest", { Pay: (b) => b',
      '.broadcast("Pay", { by: "clerk", onTimeout: "absent" /* @allow AURA1631 */ }),',
      `Rest: (b) => b${rest("5")} }, { first: "chair" })`,
    ]),
    says: "warning: poll.ts:8:12: step Pay: the step is optional, so its block can win the race without it. If its block should lose without it, make it required. Otherwise write // @allow AURA1325 in its options. (AURA1325)",
  },
  {
    code: "AURA1328",
    text: polling("first ( Stop || Pay . Rest )", [
      '.parallel("Stop || Pay", { Stop: (b) => b',
      '.broadcast("Stop", { by: "clerk", within: "30d" /* @allow AURA1631 */ }),',
      `Pay: (b) => b.broadcast("Pay", { by: "clerk" })${rest("5")} }, { first: "chair" })`,
    ]),
    says: "warning: poll.ts:8:12: step Stop: its deadline keeps the race open after 'Pay' has timed out. Write interrupts: true in place of within, so that it closes with the other blocks. (AURA1328)",
  },
  {
    code: "AURA1329",
    text: polling("first ( Stop || Pay . Rest )", [
      '.parallel("Stop || Pay", { Stop: (b) => b',
      '.broadcast("Stop", { by: "clerk", interrupts: true /* @allow AURA1631 */ }),',
      'Pay: (b) => b.broadcast("Pay", { by: "clerk" /* @allow AURA1631 */ }).wait("Rest", { at: "chair", until: () => new Date(0) }) }, { first: "chair" })',
    ]),
    says: "poll.ts:8:12: step Stop: it can still win after the date of 'Rest', because 'Pay' can last beyond that date. Give 'Pay' the until of 'Rest', or move it before the race. If this is intended, write // @allow AURA1329 in the options of 'Stop'. (AURA1329)",
  },
  {
    code: "AURA1631",
    text: polling("Cancel?", [
      '.send("Cancel", { by: "chair", to: "clerk", onTimeout: "absent" })',
    ]),
    says: "poll.ts:7:7: step Cancel: the message is empty, so without an action 'chair' always sends it at once, although it is optional. Give it a schema, which makes the action required. If it is an acknowledgement or 'chair' passes an action for it, write // @allow AURA1631 in the options of 'Cancel'. (AURA1631)",
  },
  {
    code: "AURA1632",
    text: polling("Approve . Notify", [approve, notify('within: "6s"')]),
    says: "poll.ts:8:7: step Notify: 'voter' waits only 6s for 'Notify', but 'clerk' may reach it 3d later, so the wait can end while 'Approve' is still in time. Use the header's within for 'Notify', which allows for earlier steps, or give it more than 3d. If this is intended, write // @allow AURA1632 in the options of 'Notify'. (AURA1632)",
  },
  {
    code: "AURA1431",
    text: polling("rec Next { Charge . Rest . Invoice . Next }", [
      `.rec("Next", { until: "cancelled" }, (l) => l.broadcast("Charge", { by: "chair", once: true })`,
      `${rest('"30d"')}.broadcast("Invoice", { by: "chair", commits: true }).again("Next"))`,
    ]),
    says: "poll.ts:7:6: step Next: 'Rest' comes between 'Charge' and its commit point 'Invoice', so a cancellation or failure there undoes or reports 'Charge', however late it comes. Commit right after 'Charge', before 'Rest', with a required message of a single-device role outside any race. If this is intended, write // @allow AURA1431 in the options of 'Next'. (AURA1431)",
  },
  {
    code: "AURA1435",
    text: polling("Hold . Ack? . Pay", [
      '.broadcast("Hold", { by: "clerk", once: true })',
      '.send("Ack", { by: "clerk", to: "voter", onTimeout: "absent" })',
      '.send("Pay", { by: "clerk", to: "voter" })',
    ]),
    says: "poll.ts:9:7: step Pay: among peers, 'Hold' is kept even if 'Pay' never comes: 'clerk' has the optional message 'Ack', so its messages do not count, and 'chair' can complete without it. After it, let 'voter' send a required message to everyone, such as a receipt. If a server always plays a single-device role, and so decides, write // @allow AURA1435 in the options of 'Pay'. (AURA1435)",
  },
] as const;

/** Returns the first choreography that breaks the rule `code`. */
export function riskText(code: (typeof protectionCases)[number]["code"]): string {
  return protectionCases.find((each) => each.code === code)?.text ?? "";
}
