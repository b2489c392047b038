/**
 * The events of key derivation (DKD). None contains the key, a share or a blinding scalar. The
 * request is encrypted, so a ledger reader cannot even test a guess of it.
 *
 * The derived key is the value of a pseudorandom function (PRF) on the request, under a secret that
 * is shared among the account's devices. The events are declared in the order in which they occur.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, bytes, list, record, text } from "../../runtime/schema.ts";

/** The PRF input, blinded by a device that is to learn the key. @tier advanced */
export interface BlindedInput {
  /** A label by which the requesting device finds the PRF evaluations of its blinded input. */
  readonly name: Uint8Array;
  /** The PRF input times the device's secret blinding scalar, as a ristretto255 element. */
  readonly element: Uint8Array;
  /** Proof that `element` blinds this session's input. Verifying it takes the decrypted request. */
  readonly proof: Uint8Array;
}

const blindedInput = record<BlindedInput>({
  name: bytes(16),
  element: bytes(32),
  proof: bytes(64),
});

/** Opens the session, with the coordinator's own input. */
export const InitiateDkdSession = event("InitiateDkdSession", blindedInput, "device");
export type InitiateDkdSession = BlindedInput;

/** The derivation request, which is encrypted to each participant. @tier advanced */
export interface DescribeDkdSession {
  /** The application that the key is for, for example `mail`. */
  readonly application: string;
  /** Distinguishes the application's keys, for example by an address. */
  readonly context: string;
  /** A random secret that is needed to verify the proofs of the blinded inputs. */
  readonly mask: Uint8Array;
}

/** @tier advanced */
export const DescribeDkdSession = event(
  "DescribeDkdSession",
  record<DescribeDkdSession>({ application: text(), context: text(), mask: bytes(32) }),
  "device",
);

/** A participant publishes its own blinded input, so that it learns the key too. */
export const RecordDkdCommitment = event("RecordDkdCommitment", blindedInput, "device");
export type RecordDkdCommitment = BlindedInput;

/** A participant's evaluations of the blinded inputs with its key share. @tier advanced */
export interface RevealDkdPoint {
  /**
   * One entry per blinded input: its label (`name`), the input (`blinded`), and the input times the
   * share (`element`).
   */
  readonly evaluations: readonly {
    readonly name: Uint8Array;
    readonly blinded: Uint8Array;
    readonly element: Uint8Array;
  }[];
  /** One proof that all evaluations used the participant's key share. */
  readonly proof: Uint8Array;
}

/** @tier advanced */
export const RevealDkdPoint = event(
  "RevealDkdPoint",
  record<RevealDkdPoint>({
    evaluations: list(record({ name: bytes(16), blinded: bytes(32), element: bytes(32) }), {
      max: 65,
    }),
    proof: bytes(64),
  }),
  "device",
);

/**
 * The coordinator's check value for the derived key. It serves only for comparison within this
 * session.
 * @tier advanced
 */
export interface FinalizeDkdSession {
  readonly checkValue: Uint8Array;
}

/** @tier advanced */
export const FinalizeDkdSession = event(
  "FinalizeDkdSession",
  record<FinalizeDkdSession>({ checkValue: bytes(32) }),
  "device",
);

/** A device aborts the session. @tier advanced */
export const AbortDkdSession = event("AbortDkdSession", abortPayload, "device");
