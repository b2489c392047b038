/** The `accept` checks of the lock protocol, which each device runs on received events. */
import type { Authored } from "../../dsl/model/action.ts";
import type { Verdict } from "../../dsl/index.ts";
import { countsFor, decides } from "../ballot/shown-vote.ts";
import type { ShownVote, ShownVotes } from "../ballot/shown-vote.ts";
import type { Requested } from "./context.ts";
import { requestedGrant, votesNeeded } from "./rules.ts";

/** Accepts a vote if it supports this session's request for the lock. */
export function isForHolder(shown: ShownVote, context: Requested & Authored): Verdict {
  return countsFor(shown, context, requestedGrant(context));
}

/** Checks that the attached votes grant the lock to this session's holder. */
export function isVotedFor(shown: ShownVotes, context: Requested): Verdict {
  return decides(shown, context.device, requestedGrant(context), votesNeeded(context.params));
}
