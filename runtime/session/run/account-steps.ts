/** What only a session within an account needs. It is passed to the roles, so that a web client does not load it. */
import { lockGate } from "../calls/lock-gate.ts";
import { SessionLocks } from "../calls/session-locks.ts";
import { eraseKeys, renewKey } from "../sealing/one-time-keys.ts";
import { groupKeyFault, groupKeyFor, signedByGroup } from "../send/group.ts";

export const accountSteps = {
  lockGate,
  SessionLocks,
  eraseKeys,
  renewKey,
  groupKeyFault,
  groupKeyFor,
  signedByGroup,
} as const;

export type AccountSteps = typeof accountSteps;
