/** The inputs, result and action contexts of key derivation (DKD). */
import type { ActionContext, Collected, Verdict } from "../../dsl/index.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { AboutKey, KeyShare } from "../shared-key.ts";
import type { BlindedInput, DescribeDkdSession, RevealDkdPoint } from "./events.ts";
import type { Asking } from "../approval.ts";

/**
 * Identifies the key to derive. It is encrypted to the participating devices, and is not among the
 * session's public parameters.
 * @tier everyday
 */
export type DkdRequest = Pick<DescribeDkdSession, "application" | "context">;

/** A request to help derive a key, as passed to `policy.derive`. @tier advanced */
export interface Derivation extends DkdRequest {
  /** Id of the device that requests the key derivation. */
  readonly coordinator: string;
  /**
   * Ids of all devices that will learn the key, including the one that is asked to help. Show them
   * to a user who is asked to approve.
   */
  readonly devices: readonly string[];
  /** The session's id, in hex. It is the same if the question is repeated after a restart. */
  readonly session: string;
  /** The current epoch on this device's clock. */
  readonly epoch: number;
}

/** A device's private inputs to a key derivation. @tier advanced */
export interface DkdDevice {
  /** This device's share of the threshold key from which keys are derived. */
  readonly key: KeyShare;
  /**
   * Decides whether this device helps with a derivation. Called again if the device restarts during
   * the session.
   */
  readonly approve: (derivation: Derivation, asking: Asking) => Awaitable<Verdict>;
  /** The key to derive. Only the coordinator passes it. */
  readonly request?: DkdRequest;
}

/**
 * The key pair that a key derivation produces. It never reaches the ledger.
 * @tier everyday
 */
export interface DerivedKey {
  /** Ed25519 secret key, 32 bytes. */
  readonly secretKey: Uint8Array;
  /** Ed25519 public key, 32 bytes. */
  readonly publicKey: Uint8Array;
  /** 16 bytes that two devices can compare to confirm that they derived the same key. */
  readonly checkValue: Uint8Array;
}

/** The context that every action of a key derivation receives. */
export type DkdContext = ActionContext<
  AboutKey,
  DkdDevice,
  Participants<"coordinator", "participant">
>;

/** An action's context after the coordinator has published its blinded input. */
export interface Initiated extends DkdContext {
  readonly Initiate: BlindedInput;
}

/** A participant's context after it has received the application and context to derive for. */
export interface Described extends Initiated {
  readonly Describe: DescribeDkdSession;
}

/** An action's context after the participants have published their blinded inputs. */
export interface Committed extends Initiated {
  readonly Commit: Collected<BlindedInput>;
}

/** An action's context after a quorum has published its evaluations. */
export interface Revealed extends DkdContext {
  readonly Reveal: Collected<RevealDkdPoint>;
}
