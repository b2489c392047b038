/**
 * Where the product promises less than the model's laws. Each limit is inherent in distributed systems, or fixed by released
 * peers, which must reach the same decisions. `docs/internals/outcomes.md` states them.
 */
import type { Charge, Play } from "./bank.ts";
import { FAMILY, isDispensable, isRequired, pathOf } from "./contract.ts";
import type { Step } from "./contract.ts";
import { SERVER, devicesOf, playersOf, rolesOf } from "./story.ts";

function usesPeersTable({ story, rule }: Play): boolean {
  return rule === "peers" || rolesOf(story, SERVER).length === 0;
}

/**
 * Inherent. An absent device may have decided or counted anything, and nobody can tell it from a slow one. A peer that needs
 * its records waits or stays in doubt, as in any atomic commit.
 */
export function mayAwaitAbsentDevice({ story, present }: Play): boolean {
  return present.length < devicesOf(story).length;
}

/** Inherent. An absent receiver may have accepted the message. */
export function mayHaveCountedUnseen({ story, present }: Play, step: Step): boolean {
  return step.to.flatMap((role) => playersOf(story, role)).some((each) => !present.includes(each));
}

/** Inherent. A client that has lost its connection cannot learn whether a commit point reached the server in time. */
export function mayMissCommitPoint({ history, rule }: Play, device: string, point: Step): boolean {
  const wasCutOff = history.has("stopped", device) || history.has("stopped", SERVER);
  // A client that has failed waits ten seconds for the outcome, and the session can go on without it.
  const [[reported], [sent]] = [
    history.all("orphaned", device),
    history.all("answered", undefined, point),
  ];
  const hadLeft = reported !== undefined && sent !== undefined && reported.time < sent.time;
  return rule === "server" && device !== SERVER && (wasCutOff || hadLeft);
}

/**
 * Inherent. An absent sender may have written the missing message. Until a role that the session needs aborts, a finished
 * role cannot know that its step without `undo` is an orphan.
 */
export function mayStillArrive(
  { story, history, rule, present }: Play,
  step: Step,
  missing: Step,
): boolean {
  const { contract, undone } = story;
  if (
    rule !== "peers" ||
    undone.includes(step) ||
    playersOf(story, missing.by).every((each) => present.includes(each))
  )
    return false;
  const hasAborted = (role: string, device: string): boolean =>
    history.has("failed", device) &&
    !history.all("role completed", device).some(({ value }) => value === role);
  return !contract.roles
    .filter((role) => role !== FAMILY && !isDispensable(contract, role))
    .some((role) => hasAborted(role, playersOf(story, role).join()));
}

/**
 * Fixed by released peers. Their table reads only the messages of required roles, so one completion keeps although another
 * role's message is missing. A device that undid here would disagree with them.
 */
export function isOutsideTheDecision(play: Play, missing: Step): boolean {
  const { story, history } = play;
  return (
    usesPeersTable(play) && !isRequired(story.contract, missing.by) && history.has("role completed")
  );
}

/**
 * Fixed by released peers. They keep a session without waiting for a role that is not required. If that role then fails, no
 * result holds the steps after its last message, and it undoes them.
 */
export function isLeftBehind({ story, history }: Play, { device, step }: Charge): boolean {
  const isPublished = history
    .all("delivered", device)
    .some(({ step: sent }) => sent?.by === step.by && sent.label >= step.label);
  return !isRequired(story.contract, step.by) && !history.has("completed", device) && !isPublished;
}

/**
 * Fixed by released peers. Their table undoes if every required role aborts, so a role with an `undo` needs the completion
 * of one, even if all are offline.
 */
export function awaitsTheDecision(play: Play, device: string, absent: string): boolean {
  const { story } = play;
  const required = story.contract.roles.filter((role) => isRequired(story.contract, role));
  const hasUndo = story.undone.some(({ by }) => rolesOf(story, device).includes(by));
  const areAbsent =
    required.length > 0 && required.every((role) => playersOf(story, role).includes(absent));
  return usesPeersTable(play) && hasUndo && areAbsent;
}

/**
 * Fixed by released peers. The peers' table undoes if a required role aborts with any action left, so a role with an `undo`
 * waits for each `local` that no later message shows to be done.
 */
export function awaitsEveryLocal(play: Play, absent: string): boolean {
  const { story, history } = play;
  const left = history.all("stopped", absent).at(-1)?.index ?? Infinity;
  const sent = history
    .all("answered", absent)
    .flatMap(({ step, index }) => (step && step.verb !== "local" && index < left ? step : []));
  const isUnseen = ({ verb, by, label }: Step): boolean =>
    verb === "local" &&
    isRequired(story.contract, by) &&
    playersOf(story, by).includes(absent) &&
    !sent.some((each) => each.by === by && each.label > label);
  return usesPeersTable(play) && story.undone.length > 0 && pathOf(story.contract).some(isUnseen);
}
