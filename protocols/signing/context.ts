/** The parameters, inputs and action contexts of threshold signing. */
import type { ActionContext, Collected, Verdict } from "../../dsl/index.ts";
import type { Awaitable, TurnContext } from "../../dsl/model/action.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { GroupEvent } from "../../runtime/event/group-signed.ts";
import type { AboutKey, KeyShare } from "../shared-key.ts";
import type { CommitNonces, PinSigners, RetrySigning, ShareSignature } from "./events.ts";
import type { NonceVault } from "./nonce-vault.ts";
import type { UnsealedStatement } from "./sealed-statement.ts";
import type { Statement } from "./statement.ts";
import type { Asking } from "../approval.ts";

/**
 * The group event that the coordinator asks the signers to sign. A group event is a ledger event
 * that needs the account's threshold signature. The omitted account is the key's, and the author is
 * the coordinator.
 */
export type EventAsked = Omit<GroupEvent, "account" | "author">;

/**
 * The public parameters of a signing session. The session id binds them, so every device has the
 * same.
 * @tier advanced
 */
export type SigningParams = AboutKey & {
  /** The maximum number of attempts. Each failed attempt excludes at least one signer. */
  readonly attempts: number;
} & (Omit<Statement, "account"> | { readonly event: EventAsked });

/** A request to help sign a statement, as passed to `policy.sign`. @tier advanced */
export interface StatementAsked extends Statement {
  /** The group's Ed25519 key. */
  readonly groupKey: Uint8Array;
  /** Id of the device that asks. */
  readonly coordinator: string;
}

/** A request to help sign plain bytes, as passed to `policy.signBytes`. @tier advanced */
export interface BytesAsked {
  /** The name of the key. */
  readonly keyset: string;
  /** Exactly the bytes that are signed. */
  readonly message: Uint8Array;
  /** Id of the device that asks. */
  readonly coordinator: string;
}

/** A device's private inputs to a signing session. @tier advanced */
export interface SigningDevice {
  readonly key: KeyShare;
  /** The device's nonce vault. Use one instance for all sessions of a process. */
  readonly nonces: NonceVault;
  /**
   * Decides whether this device signs a statement. Called again if the device restarts during the
   * session.
   */
  readonly approve: (asked: StatementAsked, asking: Asking) => Awaitable<Verdict>;
  /** The statement to sign, when the parameters carry it encrypted. */
  readonly unsealed?: UnsealedStatement;
  /** Decides whether this device signs a group event. Without it, the device signs no events. */
  readonly approveEvent?: (event: GroupEvent, signal: AbortSignal) => Awaitable<Verdict>;
  /**
   * Makes this a session of `bytesSigning`, and decides whether this device signs its bytes. Only a
   * device's own inputs select that, so no params can turn a statement into plain bytes.
   * @internal
   */
  readonly approveBytes?: (asked: BytesAsked, asking: Asking) => Awaitable<Verdict>;
}

/** The context that every action of a signing session receives. */
export type SigningContext = ActionContext<
  SigningParams,
  SigningDevice,
  Participants<"coordinator", "signer">
>;

/** An action's context within one signing attempt. */
export interface Attempting extends SigningContext, TurnContext {
  /** The `Retry` message of the previous attempt. Absent in the first attempt. */
  readonly last: { readonly Retry?: RetrySigning };
}

/** An action's context after the signers' nonce commitments have been collected. */
export interface Committed extends Attempting {
  readonly Commit: Collected<CommitNonces>;
}

/** An action's context after the coordinator has selected the signers. */
export interface Pinned extends Attempting {
  readonly Attempt: PinSigners;
}

/**
 * An action's context after the signature shares have been collected, or that step has timed out.
 */
export interface Shared extends Pinned {
  readonly Share: Collected<ShareSignature> | undefined;
}

/** The outcome of an attempt: the signature, or the signers whose shares were missing. */
export type Attempted = { readonly signature: Uint8Array } | { readonly failed: readonly string[] };
