/** Where the product promises less than the model's laws. `docs/internals/outcomes.md` and `docs/reference/failures.md` state these limits. */
import type { Charge, Play } from "./bank.ts";
import { FAMILY, isDispensable, isRequired, pathOf } from "./contract.ts";
import type { Step } from "./contract.ts";
import { SERVER, playersOf, rolesOf } from "./story.ts";

function usesPeersTable({ story, rule }: Play): boolean {
  return rule === "peers" || rolesOf(story, SERVER).length === 0;
}

/** A step without `undo` whose role has finished is reported only when the session aborts. That takes a role that can abort it. */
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

/** The peers' table reads only the messages of required roles. So one completion keeps, although another role's message is missing. */
export function isOutsideTheDecision(play: Play, missing: Step): boolean {
  const { story, history } = play;
  return (
    usesPeersTable(play) && !isRequired(story.contract, missing.by) && history.has("role completed")
  );
}

/** A role that is not required, and fails in a session that is kept, undoes the steps after its last message. */
export function isLeftBehind({ story, history }: Play, { device, step }: Charge): boolean {
  const isPublished = history
    .all("delivered", device)
    .some(({ step: sent }) => sent?.by === step.by && sent.label >= step.label);
  return !isRequired(story.contract, step.by) && !history.has("completed", device) && !isPublished;
}

/** By the peers' table, a role with an `undo` needs the completion of a required role, even if all of those are offline. */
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
