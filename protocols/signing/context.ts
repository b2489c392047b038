/** What a signing session is about, and what each device brings to it. */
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

/** An event that the coordinator is about to write, and what it says. */
export type EventAsked = Omit<GroupEvent, "account" | "author">;

/** Public: every device has the same, for the session's id binds it. */
export type SigningParams = AboutKey & {
  /** Most attempts. Each that fails leaves out a signer at least. */
  readonly attempts: number;
} & (Omit<Statement, "account"> | { readonly event: EventAsked });

/** A request to help sign a statement, as passed to `policy.sign`. */
export interface StatementAsked extends Statement {
  /** The group's Ed25519 key. */
  readonly groupKey: Uint8Array;
  /** Id of the device that asks. */
  readonly coordinator: string;
}

/** Private: stays on its device. */
export interface SigningDevice {
  readonly key: KeyShare;
  /** One for as long as the process lives, whatever sessions come and go. */
  readonly nonces: NonceVault;
  /** Whether this device signs that. Asked again when it restarts in the midst of a session. */
  readonly approve: (asked: StatementAsked, asking: Asking) => Awaitable<Verdict>;
  /** The statement to sign, when the parameters carry it encrypted. */
  readonly unsealed?: UnsealedStatement;
  /** Whether this device signs the event; it signs none where not given. */
  readonly approveEvent?: (event: GroupEvent, signal: AbortSignal) => Awaitable<Verdict>;
}

/** What an action needs before anything has happened. */
export type SigningContext = ActionContext<
  SigningParams,
  SigningDevice,
  Participants<"coordinator", "signer">
>;

/** What an attempt begins with. */
export interface Attempting extends SigningContext, TurnContext {
  /** What the attempt before this one ended with; nothing in the first. */
  readonly last: { readonly Retry?: RetrySigning };
}

export interface Committed extends Attempting {
  readonly Commit: Collected<CommitNonces>;
}

/** What an action needs once the signers are pinned. */
export interface Pinned extends Attempting {
  readonly Attempt: PinSigners;
}

export interface Shared extends Pinned {
  readonly Share: Collected<ShareSignature> | undefined;
}

/** How an attempt ended: with the signature, or with those who did not do their part. */
export type Attempted = { readonly signature: Uint8Array } | { readonly failed: readonly string[] };
