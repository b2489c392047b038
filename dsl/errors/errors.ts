/** `ProtocolError`, the error that this package throws, with its codes and reasons. */
import { recogniseCopies } from "../support/across-copies.ts";
import { reasonNamed } from "./reasons.ts";
import type { REASONS } from "./reasons.ts";

/** A position in a source file. Lines and columns start at 1. @tier advanced */
export interface SourceLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** A device that broke the protocol, with the ledger events that prove it. @tier advanced */
export interface Blame {
  /** The device's id. */
  readonly device: string;
  /** The check that failed, as the protocol names it, for example `BadProof`. */
  readonly reason: string;
  /** Hex hashes of signed events that anyone can verify. Empty if the fault is a missing event. */
  readonly evidence: readonly string[];
}

/** The kind of failure. Codes are stable between releases. @tier advanced */
export type ProtocolErrorCode =
  /** A choreography, session type, event or roster is malformed. */
  | "InvalidDeclaration"
  /** An argument, parameter, option or file is invalid. */
  | "InvalidInput"
  /** The generator cannot read a choreography, or the choreography violates a rule. */
  | "NotProjectable"
  /** Generated scripts are stale, versions differ, or data has another format. */
  | "Outdated"
  /** A deadline passed. */
  | "Timeout"
  /** A wait can never be satisfied, such as a quorum larger than its family. */
  | "Infeasible"
  /** A peer's event failed validation. */
  | "Rejected"
  /** A session or call ended without a result. `reason` says why. */
  | "Aborted"
  /** The operation is not possible in the current state. */
  | "InvalidState"
  /** An event, key, signature or device was refused. */
  | "NotAdmitted"
  /** An action threw, or returned an unusable value. */
  | "ActionFailed"
  /** Devices computed different values where all must agree. Nobody is blamed. */
  | "Disagreement"
  /** Data cannot be read or written: a wrong key, a damaged file, a full disk. */
  | "Storage";

/**
 * Why a session or call failed. A session's other participants get the same reason as the device where it failed.
 * Reasons keep their meaning between releases, and new ones may be added. `docs/reference/errors.md` says which to retry.
 * @tier everyday
 */
export type ProtocolErrorReason = (typeof REASONS)[number];

/** Where an error occurred, as far as it is known. @tier advanced */
export interface ErrorPlace {
  readonly protocol?: string;
  readonly step?: string;
  readonly role?: string;
  readonly device?: string;
  readonly source?: SourceLocation;
}

/** One reason why the answer to a prompt was refused. @tier advanced */
export interface AnswerIssue {
  /** The keys that lead to the field. Empty for the answer as a whole. */
  readonly path: readonly PropertyKey[];
  /** The schema's error message. It may quote the refused answer. */
  readonly message: string;
}

/** One call of an action. @tier advanced */
export interface ActionRun {
  readonly role: string;
  /** The step's label, after those of the calls around it, as in `Sale.Charge`. */
  readonly step: string;
  /** The key that the action got in its context. */
  readonly idempotencyKey: string;
}

/** The argument of `new ProtocolError`. @tier advanced */
export interface ProtocolErrorInit {
  readonly code: ProtocolErrorCode;
  /**
   * The specific reason for the failure. It defaults to the reason that has the same name as
   * `code`, if there is one.
   */
  readonly reason?: ProtocolErrorReason | undefined;
  /** The text that was given to an `abort` step, `cancel` or `decline`. */
  readonly detail?: string | undefined;
  /** The cause: a sentence without a full stop. */
  readonly what: string;
  /** The advice: a sentence without a full stop. */
  readonly todo: string;
  readonly where?: ErrorPlace;
  readonly blamed?: readonly Blame[];
  /** Ids of the devices that did not respond. */
  readonly missing?: readonly string[];
  readonly issues?: readonly AnswerIssue[];
  readonly cause?: unknown;
}

/** The error that this package throws. Branch on `code` and `reason`: the wording of messages can change. @tier everyday */
export class ProtocolError extends Error {
  /** The kind of failure. */
  readonly code: ProtocolErrorCode;
  /**
   * The specific reason for the failure. Every `Aborted` error from this package has one; errors of
   * other codes may have none.
   */
  readonly reason: ProtocolErrorReason | undefined;
  /**
   * The text that was given to an `abort` step, `cancel` or `decline`. If a peer wrote it, it is untrusted and may be
   * truncated.
   */
  readonly detail: string | undefined;
  /** The cause, for people. `message` includes it. */
  readonly what: string;
  /** The advice, for people. `message` includes it. */
  readonly todo: string;
  /** The protocol, step, role, device and source position, where known. */
  readonly where: ErrorPlace;
  /** The devices that provably broke the protocol. */
  readonly blamed: readonly Blame[];
  /** Ids of the devices that did not respond. Silence proves no fault, so they are not blamed. */
  readonly missing: readonly string[];
  /** Why the answer to a prompt was refused. Other errors have none. */
  declare readonly issues?: readonly AnswerIssue[];
  /**
   * The actions that this host began in the session that has failed, oldest first, if there are any. Past 20 calls,
   * it omits the earliest ones of steps that ran repeatedly.
   */
  declare readonly ran?: readonly ActionRun[];

  static {
    recogniseCopies(this, "ProtocolError");
  }

  constructor(init: ProtocolErrorInit) {
    super(render(init), init.cause === undefined ? undefined : { cause: init.cause });
    this.name = "ProtocolError";
    this.code = init.code;
    this.reason = init.reason ?? reasonNamed(init.code);
    this.detail = init.detail;
    this.what = init.what;
    this.todo = init.todo;
    this.where = init.where ?? {};
    this.blamed = init.blamed ?? [];
    this.missing = init.missing ?? [];
    if (init.issues !== undefined) this.issues = init.issues;
  }
}

function render(init: ProtocolErrorInit): string {
  const where = renderWhere(init.where ?? {});
  const blamed = (init.blamed ?? []).map((b) => `${b.device} (${b.reason})`).join(", ");
  return [
    where === "" ? `${init.what}.` : `${where}: ${init.what}.`,
    blamed === "" ? "" : `Blamed: ${blamed}.`,
    `${init.todo.charAt(0).toUpperCase()}${init.todo.slice(1)}.`,
  ]
    .filter((part) => part !== "")
    .join(" ");
}

function renderWhere(where: ErrorPlace): string {
  const { source, protocol, step, role, device } = where;
  const parts = [
    source === undefined ? "" : `${source.file}:${source.line}:${source.column}`,
    protocol === undefined ? "" : `protocol ${protocol}`,
    step === undefined ? "" : `step ${step}`,
    role === undefined ? "" : `role ${role}`,
    device === undefined ? "" : `device ${device}`,
  ];
  return parts.filter((part) => part !== "").join(", ");
}
