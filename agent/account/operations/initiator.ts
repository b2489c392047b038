/** The code with which a device starts a key change, a recovery, a joint signature, a lock or a count, takes part in a link, uses tickets or deletes old history. */
export { GroupRequests } from "../../../protocols/signing/group-requests.ts";
export { expirableEvents, voteToExpire, writeManifest } from "../history/expire.ts";
export { PlanQueue } from "../key-change/plan-queue.ts";
export { PlanRunner } from "../key-change/plan-runner.ts";
export { takeLock } from "../locks/locks.ts";
export { requireNotReplaced } from "../recovery/replaced.ts";
export { recoveryFollowedUp } from "./await-recovery.ts";
export { keysReshared } from "./await-resharing.ts";
export { Counters } from "./count.ts";
export { fetchKey } from "./fetch-key.ts";
export { KeyRequests } from "./key-requests.ts";
export { respondToLinks } from "./link-member.ts";
export { Links } from "./link.ts";
export { SigningCoordinator } from "./sign-coordinator.ts";
export { Sponsor } from "./sponsor.ts";
export { Tickets } from "./tickets.ts";
