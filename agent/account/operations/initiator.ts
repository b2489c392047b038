/** The code with which a device starts a key change, a recovery, a joint signature, a lock or a count, takes part in a link, uses tickets or deletes old history. */
export { expirableEvents, voteToExpire, writeManifest } from "../history/expire.ts";
export { PlanRunner } from "../key-change/plan-runner.ts";
export { takeLock } from "../locks/locks.ts";
export { recoveryFollowedUp } from "./await-recovery.ts";
export { Counters } from "./count.ts";
export { KeyRequests } from "./key-requests.ts";
export { respondToLinks } from "./link-member.ts";
export { Links } from "./link.ts";
export { SigningCoordinator } from "./sign-coordinator.ts";
export { Sponsor } from "./sponsor.ts";
export { Tickets } from "./tickets.ts";
