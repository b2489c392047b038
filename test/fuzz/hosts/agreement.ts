/** Hosts with one outcome rule end a story in the same way. */
import { chargesOf, lossesOf } from "./bank.ts";
import type { History } from "./history.ts";
import type { Rule } from "./stages/stage.ts";
import { SERVER, clientsOf, devicesOf, isServerLate, rolesOf } from "./story.ts";
import type { Story } from "./story.ts";

export function differences(
  story: Story,
  rule: Rule,
  one: History,
  other: History,
): readonly string[] {
  // A stalled server still forwards messages, which a stopped one does not, and one without a store has no deployments.
  if (isServerLate(story) && rule === "server") return [];
  // A simulated server without a role has no run to cancel.
  if (story.fault?.kind === "cancels" && rolesOf(story, story.fault.device).length === 0) return [];
  if (leavesStartedRoom(story) || memberStalls(story) || cancelsWhileBlocked(story)) return [];
  if (story.hasRaces || racesOnOneDevice(story)) return [];
  const first = outcomeOf(story, one);
  const second = outcomeOf(story, other);
  return [...new Set([...first.keys(), ...second.keys()])].flatMap((name) => {
    const states = [first.get(name) ?? "not run", second.get(name) ?? "not run"];
    return areAlike(states) ? [] : `${name}: ${states.join(" or ")}`;
  });
}

/** A started session is a room, which outlasts its clients. `fleet` takes a single client to be outside one. */
function leavesStartedRoom(story: Story): boolean {
  const { fault, membersOnServer } = story;
  return (
    membersOnServer !== undefined &&
    fault?.kind === "cancels" &&
    clientsOf(story).join() === fault.device
  );
}

/** A member that would fail alone stalls a started session, which its operator then cancels. `fleet` takes a session with a client to be the client's. */
function memberStalls({ fault, membersOnServer, hasDefaults }: Story): boolean {
  const isMember = fault?.kind === "throws" && membersOnServer?.includes(fault.device) === true;
  return hasDefaults === true && isMember;
}

/** A stored session first resumes when a message wakes it. If that fails, a cancellation finds it blocked, with the message unread. */
function cancelsWhileBlocked({ fault, restarts, failsToResume }: Story): boolean {
  const isCancelled = fault?.kind === "cancels" && fault.device === SERVER;
  return isCancelled && failsToResume === true && restarts.some(({ device }) => device === SERVER);
}

/** The director cannot order what two roles of one device do in the same moment. The model still judges these stories. */
function racesOnOneDevice(story: Story): boolean {
  const { fault, contract } = story;
  if (fault === undefined) return false;
  const roles = rolesOf(story, fault.device);
  const inner = contract.steps.filter(
    ({ by, to }) => roles.includes(by) && to.some((role) => roles.includes(role)),
  );
  // Others get a message together with its rejection, or just before it.
  if (fault.kind === "rejects" && fault.at.verb !== "send" && inner.includes(fault.at)) return true;
  // One role resumes towards an optional message while the other's wait for it runs out.
  if (fault.kind === "returns late")
    return inner.some(({ isOptional, label }) => isOptional && label >= fault.at.label);
  const isOptionalLeft = contract.steps.some(
    ({ by, label, isOptional }) => roles.includes(by) && isOptional && label >= fault.at.label,
  );
  // Others get an abort that they can do without together with one that ends the session, or just before it.
  return (
    ["throws", "rejects", "cancels"].includes(fault.kind) && roles.length > 1 && isOptionalLeft
  );
}

/** An author's next action races with the rejection of its message. Either way, no charge stands. */
function areAlike(states: readonly string[]): boolean {
  const isTakenBack = states.includes("undone") || states.includes("orphaned");
  return states[0] === states[1] || (states.includes("not run") && isTakenBack);
}

function outcomeOf(story: Story, history: History): ReadonlyMap<string, string> {
  const gone = story.fault?.kind === "leaves" ? story.fault.device : undefined;
  const outcome = new Map<string, string>();
  for (const device of devicesOf(story).filter((each) => each !== gone)) {
    const end = history.has("completed", device) ? "completed" : "failed";
    outcome.set(device, history.isWaiting(device) ? "waiting" : end);
  }
  for (const { name, device, state } of [...chargesOf(story, history), ...lossesOf(story, history)])
    if (device !== gone) outcome.set(name, state);
  return outcome;
}
