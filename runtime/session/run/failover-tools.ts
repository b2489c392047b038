/**
 * What `failover.ts` uses of the runtime. It gets these as an argument: importing them would make a bundler split the
 * runtime into more chunks, which costs every page more than the vote's own code.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import { membersOf } from "../../event/session.ts";
import { VOTE, voteStep } from "../../event/vote.ts";
import { majorityOf } from "../../interpreter/wait-rule.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortedError } from "../../wait/aborts.ts";
import { isDue, waitFor } from "../../wait/watch.ts";
import { quorumWatch } from "../receive/quorum.ts";

export const failoverTools = {
  ProtocolError,
  VOTE,
  abortedError,
  isDue,
  majorityOf,
  membersOf,
  nowOf,
  quorumWatch,
  voteStep,
  waitFor,
} as const;

export type FailoverTools = typeof failoverTools;
