/** The protocols: each a choreography, its events, and the local scripts of its roles. */
export * from "./common.ts";
export * from "./link/index.ts";
export { planRecovery } from "./recovery/plan.ts";
export type { RecoveryPlan } from "./recovery/plan.ts";
export { countersigning } from "./signing/countersign.ts";

export * from "./deprecated.ts";
