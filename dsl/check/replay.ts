/** The rules for state that a replay must rebuild. */

export const replayRules = /* @__PURE__ */ Object.freeze({
  AURA1416: {
    rule: "checkpoint",
    title: "A header with device says whether a replay calls its actions again.",
    explanation:
      "An action that has answered is not called again, so whatever it has changed on device is " +
      "lost in a restart. Only you know whether later steps need that. With rerun: false, actions " +
      "only read device or call services through it. With rerun: true, a replay can repeat any " +
      "action without once, so mark those that have a side effect.",
  },
} as const);

export const unstatedRerun = /* @__PURE__ */ Object.freeze({
  what: "the header has device, but does not say whether a restart must rebuild state on it",
  todo: "Write rerun: false. If an action or accept keeps state on device, write rerun: true, and mark each side effect once: true",
} as const);
