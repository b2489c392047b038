/**
 * The catalogue of risks and warnings: locks and vetoes that may protect nothing, misleading steps, and
 * streams (loops without a bound) that may exhaust memory. The checks themselves are in the
 * generator.
 */

export const riskRules = /* @__PURE__ */ Object.freeze({
  AURA1430: {
    rule: "warning",
    title: "A stream can run in segments.",
    explanation:
      "A stream continues in a new session after every 64 iterations by default, so that devices can forget " +
      "the old ones. Every role must know where a segment ends, and no step may need " +
      "the events of an earlier one. Otherwise all events stay in memory, and the stream fails " +
      "when a device has written 65,536.",
  },
  AURA1431: {
    rule: "risk",
    title: "A stream commits its side effects, and a loop does so before it pauses.",
    explanation:
      "A cancellation or one failed step ends a stream, and then undoes or reports the side " +
      "effects of its earlier iterations too. Steps with an undo also stay in memory until then. " +
      "Give commits: true to a message right after the side effects: a cancellation during a wait " +
      "or a race between them would still undo them, also in a bounded loop. It covers another role's side effects only if that " +
      "role's messages lead to it. A race's block and an optional call cannot commit, so put the " +
      "race or the call inside the stream, and the commit point outside the race or the call. " +
      "If the effect is meant to be undone until then, as a reservation is, write // @allow AURA1431 in the loop's options.",
  },
  AURA1432: {
    rule: "risk",
    title: "No step can time out between a commit point and a later side effect.",
    explanation:
      "A timeout ends the session without a stall. A payment before the commit " +
      "point is then neither undone nor reported, and a later refund or payout never runs. Make " +
      "another role's step optional, or race it with a wait, and let the side effect check whether " +
      "that step's value is missing. Give the paying role's own steps no until. If nothing is owed after such a timeout, write // @allow AURA1432 in the " +
      "step's options.",
  },
  AURA1433: {
    rule: "warning",
    title: "A long loop that can rest has checkpoints.",
    explanation:
      "A stored session that waits for a person or a timer leaves memory, and replays every " +
      "iteration when it wakes. With checkpointEvery it replays only those since the last " +
      "checkpoint. Its history then skips to the latest iterations, and its receipt has no message " +
      "after the first checkpoint, not even the result. The option changes the " +
      "digest. To do without it, write // @allow AURA1433 in the loop's options.",
  },
  AURA1435: {
    rule: "risk",
    title: "A session whose last required message is missing undoes its side effects.",
    explanation:
      "Among peers, the messages of a family, or of a role with even one optional message, do not " +
      "count when the devices decide whether to undo. A role that does not wait for such a " +
      "message can complete, and that keeps every side effect. Let the message's receiver answer " +
      "with a required message to everyone. If a server always plays a single-device role, it " +
      "decides instead: write // @allow AURA1435 in the message's options.",
  },
  AURA1530: {
    rule: "risk",
    title: "A release does not run the choreography that takes the lock.",
    explanation:
      "Running the acquire's choreography again with the same params asks for the lock a second " +
      "time, and leaves it held. Name the choreography that releases it, such as giveLock.",
  },
  AURA1531: {
    rule: "risk",
    title: "One lock has one name.",
    explanation:
      "The rules against deadlock compare the lock options of steps, while devices compare the " +
      "operation. Under two names, a session can wait for a lock that it holds. Use one name " +
      "for each operation, also in the choreographies that you call.",
  },
  AURA1532: {
    rule: "risk",
    title: "A lock is taken with acquire and released with release.",
    explanation:
      "After a plain call, nothing checks that every path releases the lock, or that other " +
      "roles act only once it is held. A plain call that releases a held lock leaves the steps " +
      "after it unprotected. Use acquire and release. A choreography that returns the grant " +
      "to its caller is not refused.",
  },
  AURA1533: {
    rule: "risk",
    title: "A lease outlasts the waits under its lock.",
    explanation:
      "A lock ends with its lease, and another device can then take it while this session " +
      "continues. The generator adds up the constant deadlines and sleeps until the release, " +
      "at one epoch a second. The lease also runs while the lock is being granted, so leave a margin.",
  },
  AURA1630: {
    rule: "risk",
    title: "No role acts while another waits for vetoes.",
    explanation:
      "A role skips a wait that is at another role, so it takes its next step at once, and a " +
      "veto cannot undo that. Put the wait at everyone, or let the role that waits send a " +
      "message afterwards. An optional message counts only if its receiver then makes a choice " +
      "or reads it in an inline action. A step in a block parallel to the wait runs during it, " +
      "whichever role takes it: move it after the wait.",
  },
  AURA1631: {
    rule: "risk",
    title: "An empty message that is its sender's decision has an action.",
    explanation:
      "A message without a schema needs no action, and is then sent at once: an optional Cancel " +
      "always cancels. With a schema, the compiler requires an action. The generator cannot see " +
      "passed actions, so if the role passes ask or a function, write // @allow AURA1631 in the " +
      "step's options. An acknowledgement is exempt, and is known by its label, such as Ack " +
      "or Heartbeat, or Received, Ok or Done in a reply.",
  },
  AURA1632: {
    rule: "risk",
    title: "A step's own within outlasts the earlier steps that its receiver does not see.",
    explanation:
      "A step's own within counts from when the receiver begins to wait, which can be days " +
      "before the author can act. Leave it out, since the header's within allows for earlier " +
      "steps; or raise it; or send the earlier message to this receiver too. Only literal " +
      "amounts are counted, and steps that all have the same deadline pass. If the " +
      "limit is meant for all of these steps together, write // @allow AURA1632 in the step's options.",
  },
  AURA1633: {
    rule: "risk",
    title: "A loop with side effects sleeps until a new date in each iteration.",
    explanation:
      "A wait until a date that has passed ends at once, so the remaining iterations would charge " +
      "or pay on the same day. Compute the date from turn, or from a message of the iteration. " +
      "If the loop always ends at that date, write // @allow AURA1633 in the wait's options.",
  },
  AURA1634: {
    rule: "risk",
    title: "No role acts before a date that another role waits for.",
    explanation:
      "A role skips a wait that is at another role, so its next prompt opens, or its action runs, " +
      "before the date. Put the wait at everyone, or let the role that waits send a message " +
      "afterwards. If the step may come early, write // @allow AURA1634 in its options.",
  },
} as const);
