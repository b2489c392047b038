/** Names that this entry point exported in format 0. See `docs/operate/upgrading-early.md`. */
import { event } from "../dsl/model/event.ts";
import type { Session } from "../runtime/event/session.ts";
import { bytes, record } from "../runtime/schema.ts";
import type { SigningParams } from "./signing/context.ts";

export type {
  /** @deprecated Use `AboutKey`; the application and context are in `DkdRequest`. */
  AboutKey as DkdParams,
} from "./shared-key.ts";
export type {
  /** @deprecated Use `StatementAsked`. */
  StatementAsked as Proposal,
} from "./signing/context.ts";

/** @deprecated Sessions name their members by device id. @tier internal */
export interface Member {
  readonly device: string;
  readonly sealingKey: Uint8Array;
}

/** @deprecated The runtime keeps the sealing keys: see `DeviceAgent.offerSealingKey`. @tier internal */
export interface MemberDevice {
  readonly sealing: { readonly publicKey: Uint8Array; readonly secretKey: Uint8Array };
}

/** @deprecated Use `Session`. @tier internal */
export interface SigningSession extends Session {
  readonly params: SigningParams;
}

/** @deprecated Only format 0 ledgers have this event. The session's parameters say what is signed. @tier internal */
export interface ProposeSignature {
  readonly groupKey: Uint8Array;
  readonly messageHash: Uint8Array;
}

/** @deprecated Only format 0 ledgers have this event. The session's parameters say what is signed. @tier internal */
export const ProposeSignature = event(
  "ProposeSignature",
  record<ProposeSignature>({ groupKey: bytes(32), messageHash: bytes(32) }),
  "device",
);
