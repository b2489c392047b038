/** Which histories a story allows. It shares no code with the runtime. Each law yields its violations. */
import { isDeepStrictEqual } from "node:util";
import {
  SETTLEMENTS,
  chargesOf,
  lossesOf,
  mayFailInPart,
  missingGoods,
  upsetTime,
} from "./bank.ts";
import type { Charge, Play } from "./bank.ts";
import { pathOf, precedes, resultStep } from "./contract.ts";
import { answerOf } from "./history.ts";
import type { History } from "./history.ts";
import {
  awaitsEveryLocal,
  awaitsTheDecision,
  isLeftBehind,
  isOutsideTheDecision,
  mayAwaitAbsentDevice,
  mayHaveCountedUnseen,
  mayMissCommitPoint,
  mayStillArrive,
} from "./limits.ts";
import type { Rule } from "./stages/stage.ts";
import {
  RETRY_DELAY,
  SERVER,
  clientsOf,
  devicesOf,
  hasEffect,
  playersOf,
  rolesOf,
} from "./story.ts";
import type { Story } from "./story.ts";

/** Seconds: more than an action lingers, and less than a deadline. */
const AT_ONCE = 75;
/** Seconds that earlier steps wait for a running action. */
const ACTION_WITHIN = 30;

const laws = [
  eachEffectHasOneState,
  eachDeviceHasOneOutcome,
  nobodyPaysWithoutGoods,
  nobodyPaysForAnUnusedMessage,
  allOrNothing,
  commitPointsHold,
  losersStop,
  losersAreTakenBack,
  anUpsetTakesTheMainBlockBack,
  lossesAreUndoneInReverse,
  theServerDecides,
  reportsHaveTheAnswer,
  thePastStands,
  nobodyWaitsForAnIdleClient,
  noActionAfterItsStep,
  retriesKeepTheirTerms,
  callsFollowStoredAnswers,
];

export function violations(story: Story, history: History, rule: Rule): readonly string[] {
  const present = devicesOf(story).filter((device) => !history.isAway(device));
  const play = {
    story,
    history,
    rule,
    present,
    charges: chargesOf(story, history),
    losses: lossesOf(story, history),
  };
  return laws.flatMap((law) => [...law(play)].map((violation) => `${law.name}: ${violation}`));
}

function callsFollowStoredAnswers({ history }: Play): Iterable<string> {
  return history.calls.violations;
}

function* eachEffectHasOneState({ history, charges, losses }: Play): Iterable<string> {
  for (const { name, device, step, state } of [...charges, ...losses]) {
    if (state === "lost") yield `${name} is in no result, and was neither undone nor reported`;
    const settlements = SETTLEMENTS.flatMap((kind) => history.all(kind, device, step));
    // An action that is still running is reported again when it answers.
    const final = settlements.filter(({ value }) => value !== "unknown");
    if (final.length > 1) yield `${name} was ${final.map(({ kind }) => kind).join(" and ")}`;
    const entries = [...history.all("started", device, step), ...settlements];
    if (new Set(entries.map(({ key }) => key)).size > 1) yield `${name} has several keys`;
    if (history.all("answered", device, step).length > 1) yield `${name} was charged twice`;
  }
}

function* eachDeviceHasOneOutcome(play: Play): Iterable<string> {
  const { story, history, rule, charges, present } = play;
  for (const device of present) {
    if (history.isWaiting(device) && !mayAwaitAbsentDevice(play)) yield `${device} never ended`;
    if (!history.hasResult(device)) continue;
    if (history.has("failed", device)) {
      if (mayFailInPart(story, device) && !(rule === "server" && device === SERVER)) continue;
      yield `${device} both has a result and failed`;
    }
    for (const { name, isEssential, state } of charges.filter((charge) => charge.device === device))
      if (state === "undone" && isEssential) yield `${device} has a result, but undid ${name}`;
  }
}

function* nobodyPaysWithoutGoods(play: Play): Iterable<string> {
  const missing = missingGoods(play.story, play.history);
  if (missing === undefined) return;
  for (const { name, step, state } of play.charges) {
    if (state === "kept" && mayStillArrive(play, step, missing)) continue;
    if (state === "kept elsewhere" && isOutsideTheDecision(play, missing)) continue;
    if (state.startsWith("kept"))
      yield `${name} was ${state}, although ${missing.label} was never sent`;
  }
}

function* nobodyPaysForAnUnusedMessage(play: Play): Iterable<string> {
  const { history, charges } = play;
  for (const { name, device, step, state } of charges) {
    if (!step.isOptional || state !== "kept" || history.has("delivered", device, step)) continue;
    if (!mayHaveCountedUnseen(play, step)) yield `${name} was kept, although nobody accepted it`;
  }
}

function* allOrNothing(play: Play): Iterable<string> {
  const { story, charges } = play;
  const saga = charges.filter(({ step }) => story.undone.includes(step));
  const kept = saga.find(({ state }) => state.startsWith("kept"));
  const undone = saga.find(
    (each) => each.state === "undone" && each.isEssential && !isLeftBehind(play, each),
  );
  if (kept && undone) yield `${kept.name} was kept, but ${undone.name} was undone`;
}

/** A commit point counts for all of the steps before it or for none, and it does once a receiver has continued with it. */
function* commitPointsHold(play: Play): Iterable<string> {
  const { story, history, rule, charges } = play;
  const { contract } = story;
  const points = contract.steps.filter(({ commits }) => commits === true);
  for (const point of points) {
    const before = charges.filter(
      ({ step }) => !step.isOptional && precedes(contract, step, point, true),
    );
    const isOnlyCause = ({ step, state, device }: Charge): boolean =>
      state === "final" &&
      history.has("failed", device) &&
      !history.has("role completed", device) &&
      !history.has("in doubt", device) &&
      points.every((other) => other === point || !precedes(contract, step, other, false));
    const isServed = rule === "server" && rolesOf(story, SERVER).length > 0;
    const hasArrived = history
      .all("delivered", undefined, point)
      .some(
        ({ device, value }) => !isServed || device === SERVER || String(value).endsWith(SERVER),
      );
    if (!hasArrived && !before.some(isOnlyCause)) continue;
    for (const { name, device, state } of before) {
      const mayNotKnow = mayMissCommitPoint(play, device, point);
      if (state === "undone" || state === "kept elsewhere" || (state === "orphaned" && !mayNotKnow))
        yield `${name} was ${state}, although ${point.label} had made it final`;
    }
  }
}

function* theServerDecides({ story, history, rule, charges }: Play): Iterable<string> {
  if (rule !== "server" || rolesOf(story, SERVER).length === 0) return;
  const hasSaved = history.has("saved", SERVER);
  for (const { device } of history.all("completed"))
    if (!hasSaved) yield `${device} has a result that the server did not save`;
  for (const { name, device, isEssential, state } of charges) {
    if (state === "final") continue;
    const isKept = state.startsWith("kept");
    if (hasSaved ? device === SERVER && isEssential && !isKept : isKept)
      yield `${name} was ${state}, although the server ${hasSaved ? "saved" : "did not save"}`;
  }
}

function* reportsHaveTheAnswer({ story, history, charges, losses }: Play): Iterable<string> {
  for (const { name, device, step } of [...charges, ...losses])
    for (const kind of SETTLEMENTS) {
      const report = history.all(kind, device, step).at(-1);
      if (report === undefined || !history.has("answered", device, step)) continue;
      // Only the schema's output is stored of a person's answer to a `local` step.
      const isParsed = step.verb === "local" && story.asked.includes(step);
      if (!isDeepStrictEqual(report.value, isParsed ? { from: device } : answerOf(device, step)))
        yield `${name} was ${kind} with ${JSON.stringify(report.value)}`;
    }
}

/** Restarts and replays change nothing. */
function* thePastStands({ story, history, charges, present }: Play): Iterable<string> {
  const source = resultStep(story.contract);
  const result = source && { from: playersOf(story, source.by).join() };
  for (const { device, value } of history.all("completed"))
    if (!isDeepStrictEqual(value, result)) yield `${device} got ${JSON.stringify(value)}`;
  if (devicesOf(story).every((device) => history.has("completed", device)))
    for (const { name, isEssential, state } of charges)
      if (isEssential && state !== "kept" && state !== "unattended")
        yield `${name} was ${state}, although all have a result`;
  if (story.fault !== undefined) {
    if (!history.has("started", undefined, story.fault.at))
      yield "the session ended before its fault";
    return;
  }
  for (const device of present)
    if (!history.has("completed", device)) yield `${device} has no result, without a fault`;
  for (const { name, step, state } of charges)
    if (state !== "kept" && !(step.verb === "collect" && step.isOptional))
      yield `${name} was ${state}, without a fault`;
}

function* nobodyWaitsForAnIdleClient(play: Play): Iterable<string> {
  const { story, history, rule } = play;
  const { fault, contract } = story;
  if (rule !== "server" || (fault?.kind !== "leaves" && fault?.kind !== "returns late")) return;
  if (fault.device === SERVER) return;
  const { race } = contract;
  const left = pathOf(contract).filter(
    (step) =>
      step.label >= fault.at.label &&
      step !== race?.rival[0] &&
      !(step === fault.at && step === race?.rival[1]),
  );
  if (
    race !== undefined &&
    [...race.main, ...race.rival].some((step) => left.includes(step)) &&
    playersOf(story, race.arbiter).includes(fault.device)
  )
    return;
  const own = left.filter(({ by }) => rolesOf(story, fault.device).includes(by));
  if (own.some((step) => step.verb !== "local" || hasEffect(story, step))) return;
  if (awaitsEveryLocal(play, fault.device)) return;
  // A server that loads the session again waits up to ten seconds for replayed functions.
  const slack = story.onReplay === "hangs" ? 12 : 2;
  const over = Math.max(
    history.all("stopped", fault.device).at(-1)?.time ?? 0,
    ...pathOf(contract)
      .flatMap((step) => history.all("answered", undefined, step))
      .filter(({ device, step }) => device !== fault.device || !own.some((each) => each === step))
      .map(({ time }) => time),
  );
  // Only a later message shows the server that a client's `local` step is done.
  const sent = history.all("delivered", fault.device);
  const hasUnseenLocal = pathOf(contract).some(
    ({ verb, by, label }) =>
      verb === "local" &&
      rolesOf(story, fault.device).includes(by) &&
      !sent.some(({ step }) => step?.by === by && step.label > label),
  );
  for (const device of devicesOf(story).filter((each) => each !== fault.device)) {
    if (awaitsTheDecision(play, device, fault.device)) continue;
    // `service.result` also waits for the room to close, which a client's `local` step keeps open.
    const isOnServer = (own.length > 0 || hasUnseenLocal) && !clientsOf(story).includes(device);
    const done = device === SERVER ? "saved" : "role completed";
    const [end] = history.all(isOnServer ? done : "completed", device);
    if (end === undefined || end.time > over + slack)
      yield `${device} had no result after the last step, with ${fault.device} away`;
  }
}

/** A device that comes back reads first. A later message or the end of all receivers shows it that a step is over. */
function* noActionAfterItsStep({ story, history }: Play): Iterable<string> {
  if (story.fault?.kind !== "returns late") return;
  const { device } = story.fault;
  const back = history.all("resumed", device).at(-1)?.index ?? Infinity;
  const before = history.entries.slice(0, back);
  for (const step of story.contract.steps) {
    const [start] = history.all("started", device, step);
    if (start === undefined || start.index < back || step.verb === "local") continue;
    const hasMovedOn = (role: string, receiver: string): boolean =>
      before.some(
        ({ kind, device: author, step: later }) =>
          author === receiver &&
          (kind === "completed" ||
            (kind === "delivered" && later?.by === role && later.label > step.label)),
      );
    if (step.to.every((role) => playersOf(story, role).every((each) => hasMovedOn(role, each))))
      yield `${device} started ${step.label} after its receivers had continued without it`;
  }
}

/** Neither the count, the pause nor the key starts again after a restart. */
function* retriesKeepTheirTerms({ story, history }: Play): Iterable<string> {
  if (story.flaky === undefined) return;
  const { step } = story.flaky;
  for (const device of playersOf(story, step.by)) {
    const name = `${step.label} of ${device}`;
    const starts = history.all("started", device, step);
    const startAfter = (index = Infinity) => starts.find((each) => each.index > index);
    if (new Set(starts.map(({ key }) => key)).size > 1) yield `${name} has several keys`;
    for (const [count, { index, time }] of history.all("stumbled", device, step).entries()) {
      const next = startAfter(index);
      if (next === undefined) continue;
      if (next.time < time + RETRY_DELAY * 2 ** count) yield `${name} was tried again too early`;
      if (history.all("failed", device).some((end) => end.index < next.index))
        yield `${name} was tried again after the end`;
    }
    if (story.fault?.kind === "throws" && startAfter(history.all("threw", device, step)[0]?.index))
      yield `${name} had too many attempts`;
  }
}

/** However the session ends, the losing block's last action is interrupted, and no later one starts. */
function* losersStop({ story, history, present }: Play): Iterable<string> {
  const { race } = story.contract;
  if (race === undefined) return;
  const unsent = race.upset?.at ?? race.rival[1];
  for (const step of race.main.filter(({ label }) => label > unsent.label))
    if (history.has("started", undefined, step)) yield `${step.label} started in a block that lost`;
  for (const device of present.filter((each) => !history.isWaiting(each))) {
    // An action that a crash cut off runs again, only to be undone.
    if (story.undone.includes(unsent) && history.all("started", device, unsent).length > 1)
      continue;
    const lastOf = (kind: "started" | "interrupted"): number =>
      history.all(kind, device, unsent).at(-1)?.index ?? -1;
    if (
      lastOf("started") >
      Math.max(lastOf("interrupted"), history.all("stopped", device).at(-1)?.index ?? -1)
    )
      yield `${unsent.label} of ${device} was not interrupted`;
  }
}

/** It happens at once, without waiting for the session's end. */
function* anUpsetTakesTheMainBlockBack(play: Play): Iterable<string> {
  const { story, history, losses, present } = play;
  const lostAt = upsetTime(story, history);
  for (const { name, device, step, state } of losses) {
    if (!present.includes(device)) continue;
    const isUndecided = lostAt === undefined && mayAwaitAbsentDevice(play);
    if (isUndecided && (state === "open" || state === "in doubt")) continue;
    const hasStayed = lostAt !== undefined && !history.has("stopped", device);
    const isSure =
      story.undone.includes(step) &&
      history.has("answered", device, step) &&
      (hasStayed || history.has("completed", device));
    if (state !== "undone" && (isSure || state !== "orphaned")) yield `${name} was ${state}`;
    else if (hasStayed && (history.all(state, device, step)[0]?.time ?? 0) > lostAt + AT_ONCE)
      yield `${name} was ${state} long after its block had lost`;
  }
}

function* lossesAreUndoneInReverse({ story, history, losses }: Play): Iterable<string> {
  const limit = (upsetTime(story, history) ?? Infinity) + ACTION_WITHIN;
  const undone = losses.filter(
    ({ state, device, step }) =>
      state === "undone" && history.all("answered", device, step).every(({ time }) => time < limit),
  );
  const indexOf = ({ device, step }: Charge) => history.all("undone", device, step)[0]?.index ?? 0;
  for (const [at, early] of undone.entries())
    for (const late of undone.slice(at + 1))
      if (
        early.device === late.device &&
        early.step.by === late.step.by &&
        indexOf(early) < indexOf(late)
      )
        yield `${early.name} was undone before ${late.name}`;
}

/** However the session ends, the side effect of a rival that does not win is undone or reported once. */
function* losersAreTakenBack(play: Play): Iterable<string> {
  const { story, history, present } = play;
  const { race } = story.contract;
  if (race === undefined || race.upset !== undefined) return;
  const [effect] = race.rival;
  for (const device of present.filter((each) => !history.isWaiting(each))) {
    const { length } = history.all("answered", device, effect);
    const ends = SETTLEMENTS.flatMap((kind) =>
      history.all(kind, device, effect).map(() => kind),
    ).join();
    if (ends === "" && history.has("in doubt", device, effect) && mayAwaitAbsentDevice(play))
      continue;
    const isSure = story.undone.includes(effect) && history.has("completed", device);
    const allowed = length === 0 ? [""] : isSure ? ["undone"] : ["undone", "orphaned"];
    if (length > 1 || !allowed.includes(ends))
      yield `${effect.label} of ${device} ran ${length} times, and was ${ends || "left"}`;
  }
}
