/** Replaces `x-wing.ts` in browser bundles (see package.json). */
import { XWing } from "@hpke/hybridkem-x-wing";

export const kem = new XWing();
