/** Code that most openings of a device never run. It is one module because each further one fragments a page's bundle. */
export { join } from "../network/invitation.ts";
export { readInvitationCode } from "../network/invitation-code.ts";
export { Contacts } from "./contacts.ts";
export { DeviceInvitations } from "./invitations.ts";
export { moveRelay } from "./move-relay.ts";
export { LossReporter } from "./report-loss.ts";
