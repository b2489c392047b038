/** The link protocol, in which two accounts agree on a secret. */
import { coordinator } from "./generated/link.coordinator.ts";
import { participant } from "./generated/link.participant.ts";
import { link as generatedLink } from "./generated/link.protocol.ts";

export { link } from "./choreography.ts";
export type { LinkDevice, Linking } from "./context.ts";
export * from "./events.ts";
export { drawEphemeral, encodeOffer, linkStatement, readOffer, sideOf } from "./offer.ts";
export type { LinkSide } from "./offer.ts";
export type { Link } from "./secret.ts";

/** The local scripts of linking, by role. */
export const linkScripts = Object.freeze({ coordinator, participant });

/** The generated protocol of the choreography `link`, which a device starts or joins. @tier advanced */
export const linkProtocol: typeof generatedLink = generatedLink;
