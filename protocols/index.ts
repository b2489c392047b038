/**
 * The built-in protocols. Each has a choreography, its events, and the local scripts of its roles.
 */
export type { ShownVote, ShownVotes, VotingDevice } from "./ballot/shown-vote.ts";
export { Budget } from "./budget.ts";
export type { BudgetOptions, Spending } from "./budget.ts";
export type { MadeShare } from "./dealing.ts";
export * from "./counters/index.ts";
export * from "./dkd/index.ts";
export * from "./genesis/index.ts";
export * from "./link/index.ts";
export * from "./locking/index.ts";
export * from "./recovery/index.ts";
export * from "./resharing/index.ts";
export * from "./rewrap/index.ts";
export * from "./signing/index.ts";
export { KeptShares } from "./kept-shares.ts";
export type { KeyHistory } from "./kept-shares.ts";
export { aboutKey, groupKeyOf, keyShare, packageHash } from "./shared-key.ts";
export type { AboutKey, KeyShare, PublicPackage } from "./shared-key.ts";
export type { Asking } from "./approval.ts";
