/** The runtime: interpreter, sessions, ledger, time and cryptography. Runs in Node and browsers. */
export { DeviceAgent } from "./session/open/agent.ts";
export type { AgentOptions } from "./session/open/agent.ts";
export type {
  Joining,
  OutcomesByRole,
  PromptingRun,
  SessionRun,
  Starting,
} from "./session/host/run.ts";
export type { Orphan } from "./session/journal/orphan.ts";
export { ask } from "./session/actions/ask.ts";
export type { Prompt } from "../dsl/application/prompt.ts";
export { localAgents } from "./session/open/local.ts";
export { withVersions } from "./session/open/versions.ts";
export type { Invitation, Invitations } from "./session/open/invitations.ts";
export { ProtocolContext } from "./session/run/context.ts";
export type { ExecutedInstruction } from "./session/run/stepper.ts";
export { deviceOf, drawDeviceSecrets, publicSide } from "./event/device.ts";
export type { Device, DeviceSecrets } from "./event/device.ts";
export type { ErasableSecrets } from "./event/erasable.ts";
export type {
  Instruction,
  InstructionResult,
  InterpreterState,
  LedgerState,
  Step,
} from "./interpreter/instruction.ts";
export { proceed, start } from "./interpreter/interpreter.ts";
export { evidenceOn, readEvidence, writeEvidence } from "./monitor/evidence.ts";
export type { Evidence, EvidenceReading } from "./monitor/evidence.ts";
export type { ScriptsByRole } from "./monitor/local-types.ts";
export { verifyEvidence } from "./monitor/verify.ts";
export type { EvidenceVerdict } from "./monitor/verify.ts";
export type { Notice, Observer } from "./session/observe/notices.ts";
export { loggingTo } from "./session/observe/log.ts";
export type { Logger } from "./session/observe/log.ts";
export { spansTo } from "./session/observe/spans.ts";
export type { TracerLike, TracingApi } from "./session/observe/spans.ts";
export type { FactsOf, Outcome, ResultOf } from "./session/run/outcome-type.ts";
export { SessionCompleted } from "./event/record.ts";
export { sealingKeysFor } from "./session/sealing/offers.ts";
export { runScript } from "./session/run/context.ts";

export { openSession } from "./origin/new-session.ts";
export type { Participants } from "../dsl/model/role.ts";
export type { Session, SessionOrigin } from "./event/session.ts";
export type { SessionSpec } from "./origin/new-session.ts";
export type { SessionOutcome } from "./account/outcome.ts";
export { systemEntropy } from "./crypto/system-entropy.ts";
export { isReserved } from "./account/counters.ts";
export type { Counter } from "./account/counters.ts";
export type { AccountView, PresenceTicket } from "./account/state.ts";
export { snapshotOf } from "./ledger/snapshot.ts";
export { accountRoster } from "./account/authority.ts";
export type { AccountRoster } from "./account/authority.ts";
export type {
  Constitution,
  ConstitutionChange,
  FormerMember,
  GroupKey,
  GuardianMember,
  Member,
} from "./account/constitution.ts";
export type { DeviceMember } from "./event/device.ts";
export { isRecoveryKit } from "./account/kit.ts";
export { changedByHand, codeOf, keyFingerprint } from "./membership/by-hand.ts";
export { encodeRoster, readRoster } from "./account/roster-encoding.ts";
export { AccountKeeper } from "./membership/keeper.ts";
export type { Proposal } from "./membership/proceedings.ts";
export { makeMember, makeVotingKey } from "./membership/voting-memory.ts";
export type { VotingKey } from "./crypto/voting-key.ts";
export type { Admission } from "./ledger/admission.ts";
export type { Ledger } from "./ledger/ledger.ts";
export type { Fork } from "./ledger/session-index.ts";
export type { SignedEvent } from "./event/envelope.ts";
export type { EventFilter, Predicate } from "./ledger/filter.ts";
export { checkReceipt, upgradeReceipt } from "./receipt/check.ts";
export { makeReceipt } from "./receipt/make.ts";
export type { ReceiptFault } from "./receipt/faults.ts";
export type { AccountChange } from "./receipt/changes.ts";
export type { Receipt, ReceiptEvent } from "./receipt/receipt.ts";
export { MemoryLedger } from "./ledger/memory.ts";
export type { TimeSource } from "./time/time-source.ts";
export { virtualClock } from "./time/virtual-clock.ts";
export type { VirtualClock } from "./time/virtual-clock.ts";
export { wallClock } from "./time/wall-clock.ts";
export { toHex } from "./crypto/hash.ts";
export { replicate } from "./ledger/sync/replicator.ts";
export type { Replicator } from "./ledger/sync/replicator.ts";
export { inProcessChannel } from "./ledger/sync/channel.ts";
export type { Channel } from "./ledger/sync/channel.ts";

export { doubtOf } from "./session/journal/doubt.ts";
export type { Doubt } from "./session/journal/doubt.ts";

// For the declarations of programs that read a ledger.
export type { SignatureKeyPair } from "./crypto/signature.ts";
export type { SessionState } from "./account/sessions.ts";
export type { ClosedSession } from "./ledger/snapshot.ts";
export type { Quarantined } from "./ledger/quarantine.ts";
export type { UnclosedSession } from "./ledger/closing.ts";
export type { OperationLock } from "./account/locks.ts";
