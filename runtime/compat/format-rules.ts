/**
 * The behaviour of a session that depends on its format, the version of the library's wire format.
 * There are two implementations: one for sessions that format 1 devices can join, and the current
 * one. `rulesFor` picks between them.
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
 * The two possible nested sessions of a sub-protocol call whose params are computed from an
 * encrypted message. Format 1 publishes such params on the ledger, and later formats withhold them,
 * so the session ids differ.
 */
export interface CalleeForms {
  readonly withheld: Session;
  readonly published: Session;
}

export interface FormatRules {
  /**
   * Returns the params with which to open a session, given the caller's validated ones. Format 1
   * fills in the schema's defaults here, because its actions get the params unparsed.
   */
  readonly openingParams: (params: unknown, schema: PayloadSchema<unknown> | undefined) => unknown;
  /**
   * Returns the wire form of a session's params, or the reason why they cannot be sent.
   * @param sending the schema and size limits
   * @param protocol the protocol's name, for error messages
   */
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
  /**
   * Whether devices compare hashes of their results, and of the values and branches that every role
   * computes for itself, to detect that they have diverged. The interpreter also tests this flag
   * for other behaviour that format 1 lacks, such as waiting for a device's other roles before
   * completing.
   */
  readonly comparesResults: boolean;
  /**
   * Whether a device that plays a role of several devices (a family) can still join the session
   * once all single-device roles have completed.
   */
  readonly joinsCompleted: boolean;
  /**
   * Whether an action can read a key share from `keys`. Otherwise it needs one among its inputs, as
   * those of the built-in protocols do.
   */
  readonly lendsShares: boolean;
}
