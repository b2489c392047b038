/**
 * The values of `ProtocolError.reason`, which `docs/reference/errors.md` explains. They are written
 * to ledgers and sent to clients, so a name never changes.
 */
export const REASONS = [
  "Cancelled",
  "Declined",
  "Vetoed",
  "AbortStep",
  "Timeout",
  "Expired",
  "ActionFailed",
  "SaveFailed",
  "Rejected",
  "Disagreement",
  "Outdated",
  "StaleKey",
  "NoQuorum",
  "Conflict",
  "LockLost",
  "ClockSkew",
  "Orphaned",
  "Paused",
  "Closed",
  "HandshakeTimeout",
  "OutcomeUnknown",
  "ServerFull",
  "ServerClosing",
  "ServerRestarted",
  "LimitExceeded",
  "Disconnected",
  "DuplicateDevice",
  "MayHaveStarted",
  "AlreadyOpen",
  "TakenOver",
  "WrongPassphrase",
  "Restored",
  "InDoubt",
  "CompletedElsewhere",
  "DownloadFailed",
  "Unverified",
  "Unreadable",
  "Stalled",
  "UnknownSession",
  "TooLate",
  "AfterCommit",
  "Outage",
  "KeyReused",
  "Failed",
] as const;

/** The reason with this name, if this release knows it. */
export function reasonNamed(name: unknown): (typeof REASONS)[number] | undefined {
  return REASONS.find((reason) => reason === name);
}
