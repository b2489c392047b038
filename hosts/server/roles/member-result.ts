/**
 * A server's private result is that of the first role in `returns` that it plays. If that is a
 * family, the first member has the result, but the lead party saves it.
 */
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import type { MemberResult } from "../../../runtime/session/journal/hosting.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";
import { SERVER } from "../../wire/roles.ts";
import { ownParties } from "../state/manifest.ts";
import { withResult } from "../state/outcome.ts";
import type { RunScope } from "./run-scope.ts";

export interface FollowedMember extends MemberResult {
  /** Called when a party has stopped. A member that has failed or left has the result `undefined`. */
  readonly onStop: (party: string) => void;
}

/** Returns `undefined` if the result is shared, or is the lead party's own. */
export function followMember({ context, replica, before }: RunScope): FollowedMember | undefined {
  const [member] = Object.values(context.protocol?.scripts ?? {})
    .flatMap((script) => scriptFacts(script).resultOwners ?? [])
    .flatMap((role) => ownParties(before).find(({ roles }) => roles.includes(role)) ?? []);
  if (member === undefined || member.id === SERVER) return undefined;
  const changes = new Notifier();
  let known: { readonly result: unknown } | undefined;
  return {
    watch: changes.watch,
    read: () => known,
    offer(party, result) {
      if (party !== member.id) return;
      // Store it now, because a member that completes before the lead is not replayed after a restart.
      const snapshot = snapshotOf(result);
      if (typeof snapshot === "string" && !before.isDone)
        replica.update(withResult(snapshot, "privateResult"));
      known = { result };
      changes.notify();
    },
    onStop(party) {
      if (party !== member.id) return;
      const { privateResult } = before;
      known ??= { result: privateResult === undefined ? undefined : restore(privateResult) };
      changes.notify();
    },
  };
}
