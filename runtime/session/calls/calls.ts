/**
 * Holds a role's state about its calls of nested choreographies: the locks that they took, and
 * which of them have params that derive from sealed (encrypted) values and so must stay off the
 * ledger.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { addressedStep } from "../../event/addressed.ts";
import { openedStep } from "../../event/record.ts";
import { WITHHELD_PARAMS } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Instruction, InstructionResult } from "../../interpreter/instruction.ts";
import { childSession } from "../../origin/child-session.ts";
import type { Calling } from "../../origin/child-session.ts";
import type { Task } from "../../task.ts";
import type { CallSite, RoleEnv } from "../role/role-env.ts";
import { lockGate } from "./lock-gate.ts";
import type { LockGate } from "./lock-gate.ts";
import { SealedParams } from "./sealed-params.ts";
import { SessionLocks } from "./session-locks.ts";

/** A nested session to run. */
export interface CallPlan
  extends Extract<Instruction, { readonly kind: "RunSubProtocol" }>, Pick<Calling, "member"> {
  /** The callee's private inputs, if they replace the caller's. */
  readonly inputs?: { readonly value: unknown };
  /** Called before the callee's first step. */
  readonly onOpen?: (callee: OpenCallee) => void;
}

/** A nested session that has been opened, with a function that aborts this device's role in it. */
export interface OpenCallee {
  readonly env: RoleEnv;
  /** The error with which this device's role in the session has failed, if it has. */
  readonly failure: ProtocolError | undefined;
  abort(error: ProtocolError): unknown;
}

export type RunCallee = (plan: CallPlan) => Task<InstructionResult>;

/** The result of an optional call that has failed. */
export const ABSENT = { kind: "SubProtocol", result: undefined, isAbsent: true } as const;

/**
 * The result of an optional call that failed because one of its messages did not count: the
 * receiver ignored it without blaming the sender.
 */
export const UNCOUNTED = { ...ABSENT, isUncounted: true } as const;

export class Calls {
  readonly locks: SessionLocks;
  readonly sealedParams: SealedParams;
  /**
   * Finds the locks that a step must wait for. Absent unless the role acts under a lock that other
   * roles take.
   */
  readonly gate: LockGate | undefined;
  readonly #env: RoleEnv;

  constructor(env: RoleEnv, caller: Calls | undefined) {
    this.locks = caller?.locks ?? new SessionLocks();
    this.sealedParams = new SealedParams(env);
    this.gate = lockGate(env);
    this.#env = env;
  }

  /**
   * Returns the session that a call runs in. Its id differs from `published` if the params must
   * stay off the ledger.
   * @param published the session as it would be with its params on the ledger
   * @throws ProtocolError `InvalidInput` for a release that does not match its acquire
   */
  callee(calling: Calling, published: Session): { session: Session; call: CallSite } {
    const env = this.#env;
    const { label, roles, member } = calling;
    this.locks.requireMatch(published, label, env);
    const call = {
      roles,
      hasSealedParams: this.sealedParams.has(member ? addressedStep(label, member.id) : label),
    };
    if (!call.hasSealedParams) return { session: published, call };
    const script = { protocol: published.protocol, digest: published.digest };
    const { id, origin } = childSession(env.session, {
      ...calling,
      script,
      params: WITHHELD_PARAMS,
    });
    const withheld = Object.freeze({ ...published, id, origin });
    const authors = Object.values(published.participants).flat();
    const isOpen = (session: Session): boolean =>
      env.ledger.events({ session: session.id, step: openedStep, authors }).length > 0;
    const isPublished = env.rules.resumesPublishedCalls && !isOpen(withheld) && isOpen(published);
    return { session: isPublished ? published : withheld, call };
  }
}
