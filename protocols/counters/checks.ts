/** What each device checks of the others' events before they count. */
import type { Authored } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { countsFor, decides } from "../ballot/shown-vote.ts";
import type { ShownVote, ShownVotes } from "../ballot/shown-vote.ts";
import { countOf } from "./actions/everyone.ts";
import type { Proposed } from "./context.ts";

/** It is a vote for the device that counts on in this session. */
export function isForCounter(shown: ShownVote, context: Proposed & Authored): Verdict {
  return countsFor(shown, context, countOf(context).payload);
}

/** The account has given this session's device the values. */
export function isVotedFor(shown: ShownVotes, context: Proposed): Verdict {
  return decides(shown, context.device, countOf(context).payload);
}
