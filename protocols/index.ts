/**
 * The built-in protocols. A script that calls one imports its `…Protocol`, and the declarations of a caller name its
 * params, inputs and payloads.
 */
export type { Asking } from "./approval.ts";
export type { ShownVote, ShownVotes, VotingDevice } from "./ballot/shown-vote.ts";
export { Budget } from "./budget.ts";
export { count, countParams, countProtocol } from "./counters/index.ts";
export type { CountParams, CountedValues, ProposeCount } from "./counters/index.ts";
export type { MadeShare } from "./dealing.ts";
export { AbortDkdSession, Deriver, dkd, dkdProtocol, dkdScripts } from "./dkd/index.ts";
export type {
  BlindedInput,
  Derivation,
  DerivedKey,
  DescribeDkdSession,
  DkdDevice,
  DkdRequest,
  FinalizeDkdSession,
  RevealDkdPoint,
} from "./dkd/index.ts";
export { genesis, genesisProtocol, genesisScripts } from "./genesis/index.ts";
export type {
  CommitGenesis,
  ConfirmGenesis,
  DealGenesis,
  GenesisDevice,
  GenesisParams,
} from "./genesis/index.ts";
export { KeptShares } from "./kept-shares.ts";
export {
  drawEphemeral,
  encodeOffer,
  link,
  linkProtocol,
  linkStatement,
  readOffer,
} from "./link/index.ts";
export type {
  AskForLink,
  DescribeLink,
  EvaluateLink,
  Link,
  LinkDevice,
  Linking,
  ShowLink,
} from "./link/index.ts";
export {
  giveLock,
  giveLockProtocol,
  lockParams,
  takeLock,
  takeLockProtocol,
} from "./locking/index.ts";
export type {
  HeldLock,
  LockParams,
  RequestOperationLock,
  ReturnOperationLock,
  ReturnParams,
} from "./locking/index.ts";
export { recoveringRoster } from "./recovery/account.ts";
export { recovery, recoveryProtocol } from "./recovery/index.ts";
export type {
  CompleteRecovery,
  GuardianApproval,
  NewDevice,
  RecoveryDevice,
  RecoveryParams,
  RecoveryRequest,
} from "./recovery/index.ts";
export {
  protectedResharing,
  protectedResharingProtocol,
  resharing,
  resharingProtocol,
} from "./resharing/index.ts";
export type {
  AcknowledgeSubShares,
  BeginResharing,
  CompleteResharing,
  DistributeSubShare,
  FinalizeResharing,
  JoinResharing,
  ProposeResharing,
  ProtectedParams,
  Resharing,
  ResharingDevice,
  ResharingParams,
} from "./resharing/index.ts";
export { Keyring, rewrap, rewrapProtocol } from "./rewrap/index.ts";
export type { HandKeys, NameKey, RewrapDevice, RewrapParams } from "./rewrap/index.ts";
export { aboutKey, keyShare } from "./shared-key.ts";
export type { AboutKey, KeyShare, PublicPackage } from "./shared-key.ts";
export { countersigning } from "./signing/countersign.ts";
export { signByOne } from "./signing/sign-threshold.ts";
export {
  NonceVault,
  memoryMarks,
  signThreshold,
  signing,
  signingProtocol,
  signingSession,
  statementBytes,
  verifyStatement,
} from "./signing/index.ts";
export type {
  BytesAsked,
  CommitNonces,
  FinalizeSignature,
  PinSigners,
  RetrySigning,
  ShareSignature,
  SigningDevice,
  SigningParams,
  Statement,
  StatementAsked,
} from "./signing/index.ts";
