/**
 * Gives the roles that one host plays in a session a common outcome: none saves or completes while
 * another can still fail. A host, such as a device or a server, can play several roles, which are
 * then *siblings*. They run concurrently, so without this barrier one could pass the result to the
 * application's `save`, and another then abort the session.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import type { Task } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { abortWatch } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { isDispensableRole, isOptionalRole, requiredRoles } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { RoleAbort } from "./abort.ts";
import { isServer, isServerAlone, memberResultOf } from "./server-rule.ts";
import type { Role } from "./role-progress.ts";
import { errorOfAbortRecord } from "./role-progress.ts";

/**
 * A role's progress towards completion.
 *
 * - `running`: its script is running.
 * - `returned`: its script has returned, but it may still wait for its peers.
 * - `following`: it waits only for the completion of a required role, a single-device role that no
 *   step can do without.
 * - `ready`: it waits only for the host's other roles.
 * - `{ error }`: it has stopped with this error.
 */
type Stage = "running" | "returned" | "following" | "ready" | { readonly error: unknown };

/**
 * Tracks how close to its end each role is that one host plays in a session, so that none completes
 * while another can still fail.
 */
export class Siblings {
  /** The result of each role whose script has returned. */
  readonly results = new Map<string, unknown>();
  readonly #stages = new Map<string, Stage>();
  readonly #returned = new Set<string>();
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;

  /** True if the scripts of all the roles have returned, even if some have failed since. */
  get haveReturned(): boolean {
    return this.#returned.size > 0 && this.#returned.size === this.#stages.size;
  }

  stageOf(role: string): Stage {
    return this.#stages.get(role) ?? "running";
  }

  /** Sets a role's stage, and wakes the roles that wait for it. */
  reach(role: string, stage: Stage): void {
    this.#stages.set(role, stage);
    if (stage === "returned") this.#returned.add(role);
    this.#changes.notify();
  }

  /** Runs a role, and notifies the other roles if it fails. */
  *follow<Result>(role: string, task: Task<Result>): Task<Result> {
    this.reach(role, "running");
    try {
      return yield* task;
    } catch (error) {
      this.reach(role, { error });
      throw error;
    }
  }
}

/**
 * Returns the role whose private result a device gets: the first in `returns` that it plays.
 * Returns `undefined` if all of its roles have the same result.
 */
export function resultRole(
  script: Script,
  { participants }: Session,
  device: string,
): string | undefined {
  const { resultOwners = [] } = scriptFacts(script);
  return resultOwners.find((role) => membersOf(participants, role).includes(device));
}

/**
 * Returns the result that a role passes to `save`, which is that of its host. Returns `undefined`
 * if that is the private result of a sibling that is still running, and will save it itself.
 */
export function hostResult(
  env: RoleEnv,
  own: unknown,
  siblings: Siblings | undefined,
): { readonly result: unknown } | undefined {
  const { script, session, device } = env;
  const member = memberResultOf(env);
  if (member !== undefined && isServer(env)) return member.read();
  const role = resultRole(script, session, device.id);
  if (role === undefined || siblings === undefined) return { result: own };
  return siblings.results.has(role) ? { result: siblings.results.get(role) } : undefined;
}

/**
 * Waits until the host's other roles can complete too. A role that the session can do without fails alone, except on a server,
 * whose clients rely on all of its roles.
 *
 * @param confirm records that this role's script has returned, for the roles that wait for that
 * @returns the error, if one of them has aborted
 * @throws the error of one that has stopped without a record, and can resume
 */
export function* awaitSiblings(
  role: Role & { readonly abort: RoleAbort },
  siblings: Siblings,
  label: string,
  confirm: () => void,
): Task<ProtocolError | undefined> {
  const { env, abort } = role;
  const {
    session: { participants },
    device,
    script,
  } = env;
  siblings.reach(script.role, "ready");
  const others = Object.keys(participants).filter(
    (name) =>
      name !== script.role &&
      participants[name] === device.id &&
      (isServer(env) || !isDispensableRole(env, name)),
  );
  // Built-in protocols and earlier formats rely on the early completion of their roles.
  if (others.length === 0 || !env.rules.comparesResults) return undefined;
  const readinessOf = (name: string): ProtocolError | boolean => {
    const stage = siblings.stageOf(name);
    const { abort: record, completion } = causalRecords(env).endOf(name, device.id);
    if (record !== undefined) return errorOfAbortRecord(env, label, record);
    if (typeof stage === "object") throw stage.error;
    // A role that waits only for required roles to complete counts as ready, because it may be
    // waiting for this one.
    const isFollowing = stage === "following" && requiredRoles(role.env).includes(script.role);
    return completion !== undefined || stage === "ready" || isFollowing;
  };
  const check = (): ProtocolError | true | undefined => {
    const states = others.map(readinessOf);
    return (
      abort.failure ??
      states.find((state) => state instanceof ProtocolError) ??
      (states.every(Boolean) || undefined)
    );
  };
  // Write the confirmation record only if it has a reader, such as a role that learns from it that
  // nobody waits for its optional message.
  const hasReader = !isServerAlone(env) || others.some((name) => isOptionalRole(env, name));
  if (hasReader && check() === undefined) confirm();
  const end = yield* waitFor({
    ...abortWatch(abort.waitAt(label)),
    check,
    listen: siblings.watch,
    isPassive: true,
  });
  return end === true ? undefined : end;
}
