/** Code that a page does not need in order to open a device. It is one module because each further one fragments a page's bundle. */
export { nodeDisk, untilUnlocked } from "../../../runtime/platform/node-files.ts";
export { openDataChannel } from "../network/data-channel.ts";
export { listenForDevices } from "../network/listen.ts";
export { dialDevice } from "../network/web-socket.ts";
export { Contacts } from "./contacts.ts";
export { DeviceInvitations } from "./invitations.ts";
export { joinWithCode } from "./join.ts";
export { moveRelay } from "./move-relay.ts";
export { LossReporter } from "./report-loss.ts";
// Already loaded. Naming it here keeps all of a device's first load in one chunk, which saves the imports between two.
export { Home } from "./home.ts";
