/**
 * The behaviour of a session that depends on its format, the version of the library's wire format.
 * `rules.ts` picks the implementation.
 */
import type { Contribution } from "../../dsl/model/action.ts";
import type { ErrorPlace } from "../../dsl/errors/errors.ts";
import type { AnyEvent, PayloadSchema } from "../../dsl/model/event.ts";
import type { Device } from "../event/device.ts";
import type { Session } from "../event/session.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { Task } from "../task.ts";
import type { Outgoing, Sending } from "../value/outgoing.ts";
import type { SessionWait } from "../wait/aborts.ts";

/**
 * The two possible nested sessions of a call whose params derive from an encrypted message. Format
 * 1 publishes such params on the ledger, and later formats withhold them, so the session ids
 * differ.
 */
export interface CalleeForms {
  readonly withheld: Session;
  readonly published: Session;
}

export interface FormatRules {
  /** Converts validated params to the form in which a new session is opened with them. */
  readonly openingParams: (params: unknown, schema: PayloadSchema<unknown> | undefined) => unknown;
  readonly encodeParams: (params: unknown, sending: Sending, protocol: string) => Outgoing;
  /** Whether actions get the output of the params schema, and not the decoded value. */
  readonly parsesParams: boolean;
  /**
   * Encodes a message's payload for the ledger.
   * @throws ProtocolError `Outdated` if a participant could not decode the payload
   */
  readonly encodePayload: (
    payload: unknown,
    sending: Sending,
    sender: { readonly ledger: Ledger; readonly session: Session; readonly place: ErrorPlace },
  ) => Task<Outgoing>;
  /**
   * Checks received events for a value that their author's format encodes incorrectly.
   * @throws ProtocolError `Outdated` if this device would continue with a different value than an
   * event's author
   */
  readonly checkReceived: (
    events: readonly Contribution<unknown>[],
    type: AnyEvent,
    receiver: { readonly ledger: Ledger; readonly device: Device },
  ) => void;
  /**
   * Picks which of a call's two possible nested sessions its other participants use. If absent, the
   * one that withholds the params is always used.
   * @param patience epochs to wait for a participant whose format is unknown
   */
  readonly pickCallee?: (
    forms: CalleeForms,
    self: string,
    wait: SessionWait,
    patience: number,
  ) => Task<Session>;
  /** Whether devices compare their agreed values before they return. */
  readonly comparesResults: boolean;
  /** Whether a family member can still join once all single-device roles have completed. */
  readonly joinsCompleted: boolean;
}
