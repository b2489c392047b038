/** The code with which a device starts a key change, a recovery or a link. Answering another device needs none of it. */
export { PlanRunner } from "../key-change/plan-runner.ts";
export { KeyRequests } from "./key-requests.ts";
export { Links } from "./link.ts";
export { Sponsor } from "./sponsor.ts";
