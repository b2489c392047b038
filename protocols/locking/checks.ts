/** What each device checks of the others' events before they count. */
import type { Authored } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { countsFor, decides } from "../ballot/shown-vote.ts";
import type { ShownVote, ShownVotes } from "../ballot/shown-vote.ts";
import type { Requested } from "./context.ts";
import { grantOf, votesNeeded } from "./rules.ts";

/** It is a vote for this session's holder. */
export function isForHolder(shown: ShownVote, context: Requested & Authored): Verdict {
  return countsFor(shown, context, grantOf(context));
}

/** The account has granted this session's holder the lock. */
export function isVotedFor(shown: ShownVotes, context: Requested): Verdict {
  return decides(shown, context.device, grantOf(context), votesNeeded(context.params));
}
