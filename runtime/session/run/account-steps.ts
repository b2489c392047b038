/** What only a session within an account needs. It is passed to the roles, so that a web client does not load it. */
import { readSigned, saidIn } from "../../event/group-signed.ts";
import { anything } from "../../schema.ts";
import { lockGate } from "../calls/lock-gate.ts";
import { SessionLocks } from "../calls/session-locks.ts";
import { eraseKeys, renewKey } from "../sealing/one-time-keys.ts";
import { judgeOf } from "../send/draft-approval.ts";
import { groupKeyFault, groupKeyFor } from "../send/group.ts";

export const accountSteps = {
  lockGate,
  SessionLocks,
  eraseKeys,
  renewKey,
  groupKeyFault,
  groupKeyFor,
  // For `group-write.ts`, which is loaded on demand and cannot import them.
  anything,
  judgeOf,
  readSigned,
  saidIn,
} as const;

export type AccountSteps = typeof accountSteps;
