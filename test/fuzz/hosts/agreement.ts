/** Hosts with one outcome rule end a story in the same way. */
import { chargesOf } from "./bank.ts";
import type { History } from "./history.ts";
import { devicesOf } from "./story.ts";
import type { Story } from "./story.ts";

export function differences(story: Story, one: History, other: History): readonly string[] {
  if (story.hasRaces) return [];
  const first = outcomeOf(story, one);
  const second = outcomeOf(story, other);
  return [...new Set([...first.keys(), ...second.keys()])].flatMap((name) => {
    const states = [first.get(name) ?? "not run", second.get(name) ?? "not run"];
    return areAlike(states) ? [] : `${name}: ${states.join(" or ")}`;
  });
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
  for (const { name, device, state } of chargesOf(story, history))
    if (device !== gone) outcome.set(name, state);
  return outcome;
}
