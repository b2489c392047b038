/** Laws of `fateOf` that hold for any effect and any records. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { fateOf } from "../../../runtime/session/undo/fate.ts";
import type { EffectState, Fate, Records } from "../../../runtime/session/undo/fate.ts";
import { seedOfRun } from "../../seed.ts";

const fact = <Value>(values: fc.Arbitrary<Value>) => values.map((value) => () => value);
const flag = fact(fc.boolean());
const verdict = fc.record({
  decision: fc.constantFrom("keep", "undo", undefined),
  missing: fc.constant([]),
});
const situations = fc.sample(
  fc.tuple(
    fc.record<EffectState>({
      status: fc.constantFrom("answered", "threw", "unknown", undefined),
      use: fc.constantFrom("pending", "used", "unused", "lost", "late"),
      isJournalled: fc.boolean(),
      undo: fc.constantFrom("none", "available", "unavailable"),
    }),
    fc.record<Records>({
      phase: fc.constantFrom("running", "paused", "unrecorded", "succeeded", "failed", "unknown"),
      isOverdue: fc.boolean(),
      isLeftToServer: fc.boolean(),
      isCommitted: flag,
      committers: fact(fc.constantFrom([], ["bank"])),
      count: fact(fc.option(verdict, { nil: undefined })),
      session: fact(fc.option(verdict, { nil: "unknowable" as const })),
      laterSteps: fact(verdict),
      isEnding: flag,
      optionalCalls: fact(fc.constantFrom("none", "open", "failed")),
      isBehindAction: flag,
      hasLost: flag,
      isShared: flag,
      isUnpublished: flag,
      followsServer: flag,
    }),
    fc.record({ decider: fc.constantFrom("peers", "server") }),
  ),
  { seed: seedOfRun(), numRuns: 20_000 },
);

const counts = (records: Records) => (records.count() ?? { decision: "keep" }).decision === "keep";

it.each<[string, Fate["kind"][], (effect: EffectState, records: Records) => boolean]>([
  ["a running action", ["wait"], ({ status }) => status === undefined],
  [
    "a step whose undo cannot be called",
    ["doubt", "keep", "report", "wait"],
    ({ undo, status }) => undo !== "available" || status === "threw",
  ],
  [
    "an unused answer",
    ["report", "undo"],
    ({ status, use }) => status === "answered" && use === "unused",
  ],
  ["a step of a lost block", ["report", "undo", "wait"], ({ use }) => use === "lost"],
  [
    "an uncounted message",
    ["doubt", "report", "undo", "wait"],
    (_, records) => records.count()?.decision === "undo",
  ],
  [
    "a counted step before a commit point",
    ["keep", "wait"],
    ({ use }, records) => use === "used" && records.isCommitted() && counts(records),
  ],
  [
    "a step of a role that resumes",
    ["report", "wait"],
    (_, { phase }) => phase === "paused" || phase === "unrecorded",
  ],
  [
    "a step after a save that was cut off",
    ["keep", "report", "wait"],
    (_, { phase }) => phase === "unknown",
  ],
  [
    "a step whose host has stopped waiting",
    ["keep", "report", "undo", "wait"],
    (_, { isOverdue }) => isOverdue,
  ],
])("%s has only the fates %j", (_, kinds, applies) => {
  const fates = situations
    .filter(([effect, records]) => applies(effect, records))
    .map((given) => fateOf(...given).kind);
  expect([...new Set(fates)].toSorted()).toEqual(kinds);
});
