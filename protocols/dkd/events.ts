/**
 * The ledger events of DKD. None of them holds the key, a share or a blinding scalar, and what the key is for is
 * sealed: whoever reads the ledger cannot even check a guess.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, bytes, list, record, text } from "../../runtime/schema.ts";

/** The session's input, blinded by a device that is to have the key. */
export interface BlindedInput {
  /** By this its author finds what the others make of it. */
  readonly name: Uint8Array;
  readonly element: Uint8Array;
  /** That it is this session's input, for those who know what that is. */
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

/** What the key is for: sealed to each participant. */
export interface DescribeDkdSession {
  /** The application that the key is for, for example `mail`. */
  readonly application: string;
  /** What the application derives it for, for example an address. */
  readonly context: string;
  /** Random: without it nobody can check the proofs of blinded inputs. */
  readonly mask: Uint8Array;
}

export const DescribeDkdSession = event(
  "DescribeDkdSession",
  record<DescribeDkdSession>({ application: text(), context: text(), mask: bytes(32) }),
  "device",
);

/** Commits a participant to the input that it wants to have evaluated. */
export const RecordDkdCommitment = event("RecordDkdCommitment", blindedInput, "device");
export type RecordDkdCommitment = BlindedInput;

/** What a participant's share of the key makes of the inputs. */
export interface RevealDkdPoint {
  readonly evaluations: readonly {
    readonly name: Uint8Array;
    readonly blinded: Uint8Array;
    readonly element: Uint8Array;
  }[];
  /** That all of them were made with its share. */
  readonly proof: Uint8Array;
}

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

/** What the coordinator derived: enough to compare in this session, and to nobody else of any use. */
export interface FinalizeDkdSession {
  readonly checkValue: Uint8Array;
}

export const FinalizeDkdSession = event(
  "FinalizeDkdSession",
  record<FinalizeDkdSession>({ checkValue: bytes(32) }),
  "device",
);

/** A device gives the session up. */
export const AbortDkdSession = event("AbortDkdSession", abortPayload, "device");
