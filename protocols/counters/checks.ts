/** The `accept` checks of the counter protocol, which each device runs on received events. */
import type { Authored } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { countsFor, decides } from "../ballot/shown-vote.ts";
import type { ShownVote, ShownVotes } from "../ballot/shown-vote.ts";
import { countOf } from "./actions/everyone.ts";
import type { Proposed } from "./context.ts";

/** Accepts a vote if it supports the counter values that this session proposes. */
export function isForCounter(shown: ShownVote, context: Proposed & Authored): Verdict {
  return countsFor(shown, context, countOf(context).payload);
}

/** Checks that the attached votes grant the proposed values to this session's requester. */
export function isVotedFor(shown: ShownVotes, context: Proposed): Verdict {
  return decides(shown, context.device, countOf(context).payload);
}
