/**
 * Tracks the *scopes* in which a role has steps to undo: its outermost session, and the nested
 * sessions of its calls. An `undo` may be due after a restart, when a call that has ended is not
 * replayed, so the journal describes each such call.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { abortedStep } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { calledScripts } from "../../monitor/local-types.ts";
import type { CallPlan } from "../calls/calls.ts";
import { abortRecord } from "../role/abort-record.ts";
import type { Finishing } from "../finish/complete.ts";
import type { Role } from "../finish/role-progress.ts";
import { writeRecordAlone } from "../send/write.ts";

type CallMade = Pick<CallPlan, "label" | "roles" | "onAbort" | "member">;

/** The key prefix of a call's journal entry. The id of the call's session follows it. */
const CALL = "undo call ";

/** The journal entry of a call, from which its scope is rebuilt. */
interface StoredCall {
  /** The id of the caller's session. */
  readonly caller: string;
  readonly label: string;
  /** This device's role in the called protocol. */
  readonly role: string;
  readonly participants: Participants;
  /** True if the caller continues when the call fails. */
  readonly isOptional: boolean;
  /** True if the session is a segment of a stream, which has its caller's scripts. */
  readonly isSegment: boolean;
  /**
   * In a call with `each`, which runs one session for each member of a family, the callee's roles
   * that take part in all of those sessions and gather their results.
   */
  readonly collectors: readonly string[];
}

/** This device's role in the outermost session, or in a nested one. */
export interface Scope extends Role, Pick<StoredCall, "isOptional" | "collectors"> {
  readonly caller: Scope | undefined;
}

export class Scopes {
  readonly #root: Finishing;
  /**
   * The sessions in which the role may have steps to undo (its scopes), by id. A call is added only
   * once it has a step with an `undo`.
   */
  readonly #scopes = new Map<string, Scope>();
  /**
   * The sessions that this run of the role has entered, whether or not they have a step to undo
   * yet.
   */
  readonly #running = new WeakMap<Session, { role: Finishing; call?: StoredCall }>();

  constructor(root: Finishing) {
    const { env } = (this.#root = root);
    const scope = { env, caller: undefined, isOptional: false, collectors: [] };
    this.#scopes.set(env.session.id, scope);
    this.#running.set(env.session, { role: root });
  }

  /** Registers a running callee. Call it before the callee's first step. */
  enter(role: Finishing, { label, onAbort, member, roles }: CallMade): void {
    const { session, script } = role.env;
    const call = {
      caller: role.caller?.env.session.id ?? "",
      label,
      role: script.role,
      participants: session.participants,
      isOptional: onAbort !== undefined,
      isSegment: session.segment !== undefined,
      collectors: member ? Object.keys(roles).filter((each) => roles[each] !== member.family) : [],
    };
    this.#running.set(session, { role, call });
  }

  /**
   * Journals a running call's session and its callers, so that their steps can be undone after a
   * restart.
   */
  add(session: Session): void {
    const { role, call } = this.#running.get(session) ?? {};
    if (role?.caller === undefined || call === undefined || this.#scopes.has(session.id)) return;
    this.add(role.caller.env.session);
    this.#root.env.secret.journal.record(CALL + session.id, JSON.stringify(call));
    this.#buildScope(session.id, call);
  }

  /**
   * Returns a session's scope, or `undefined` if neither this run nor an earlier one has added it.
   */
  get(id: string): Scope | undefined {
    const entry = this.#root.env.secret.journal.recovered(CALL + id);
    return (
      this.#scopes.get(id) ?? (entry === undefined ? entry : this.#buildScope(id, readCall(entry)))
    );
  }

  /**
   * Frees the scopes of a stream's old segments, except the sessions in `kept` and their callers.
   * Returns the journal keys of those that are kept.
   */
  prune(kept: readonly string[], isOld: (key: string) => boolean): ReadonlySet<string> {
    const needed = new Set<string>();
    for (const id of kept)
      for (let scope = this.get(id); scope; scope = scope.caller)
        needed.add(CALL + scope.env.session.id);
    for (const id of this.#scopes.keys())
      if (!needed.has(CALL + id) && isOld(id)) this.#scopes.delete(id);
    return needed;
  }

  has({ env }: Scope): boolean {
    return this.#scopes.has(env.session.id);
  }

  /**
   * Derives a call's scope from its caller's, and caches it. Returns `undefined` if the caller or
   * the callee's script cannot be found.
   */
  #buildScope(id: string, call: StoredCall): Scope | undefined {
    const { label, role, participants, isOptional, collectors } = call;
    const caller = this.get(call.caller);
    const around = caller?.env.scripts ?? {};
    const scripts = call.isSegment ? around : calledScripts(around, label);
    const script = scripts[role];
    if (caller === undefined || script === undefined) return undefined;
    const session = { ...caller.env.session, id, participants, protocol: script.protocol };
    const env = { ...caller.env, session, script, scripts };
    const scope = { env, caller, isOptional, collectors };
    this.#scopes.set(id, scope);
    return scope;
  }
}

/** Returns the optional calls that contain this scope, the innermost first. */
export function optionalCalls(scope: Scope | undefined): readonly Scope[] {
  if (scope === undefined) return [];
  return [...(scope.isOptional ? [scope] : []), ...optionalCalls(scope.caller)];
}

/**
 * Writes this role's abort record for a call whose caller has ended, unless the call has an end
 * record. A crash or a failed write can leave a call without one, and its steps could then be
 * neither kept nor undone.
 */
export function endCall({ env }: Scope): void {
  if (ownEnd(env).hasEnded) return;
  const what = "the caller has ended without this session";
  const error = new ProtocolError({
    code: "Aborted",
    reason: "Failed",
    what,
    todo: "See the caller's error",
    where: {},
  });
  const { role, abort: event } = env.script;
  const payload = abortRecord(error, [], true);
  writeRecordAlone(env, { step: abortedStep(role), event, payload, place: {} });
}

function readCall(entry: string): StoredCall;
// An unchecked cast, which is safe because the journal is authenticated and `add` wrote the entry.
function readCall(entry: string): unknown {
  const call: unknown = JSON.parse(entry);
  return call;
}
