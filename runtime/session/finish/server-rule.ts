/**
 * Decides when a session on a server is over: as soon as its roles have no step left. In a session
 * among peers, each device also waits for the others' confirmation records, to detect equivocation.
 * A server orders all events, so no client can equivocate through it, and that wait would add
 * nothing.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readRecord } from "../../event/record.ts";
import { membersOf, rolesPlayedBy } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { RoleEnd } from "../../ledger/role-records.ts";
import type { AbortCause } from "../../wait/aborts.ts";
import { sessionOn } from "../journal/opened-session.ts";
import type { Hosting } from "../journal/hosting.ts";
import type { MemberResult, ServerState } from "../journal/hosting.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import { ledgerViewOf } from "./ledger-view.ts";
import type { ProgressReader } from "./ledger-view.ts";
import { withoutIdleSteps } from "./idle-steps.ts";
import { progressOf } from "./role-progress.ts";

type ServedEnv = Pick<RoleEnv, "ledger" | "session" | "hosting">;

/**
 * Checks whether the session ends with its last step, and not with the confirmations of its
 * devices.
 */
export function endsWithSteps({ hosting }: Pick<RoleEnv, "hosting">): boolean {
  return hosting.rule.decider === "server";
}

/** Returns the roles that the server plays. If there are any, their outcome is the session's. */
export function serverRoles({ session: { participants }, hosting }: ServedEnv): readonly string[] {
  return Object.keys(participants).filter((role) => participants[role] === hosting.rule.server);
}

export function isServer({ device, hosting }: Pick<RoleEnv, "device" | "hosting">): boolean {
  return device.id === hosting.rule.server;
}

export function memberResultOf({ hosting: { rule } }: ServedEnv): MemberResult | undefined {
  return rule.decider === "server" ? rule.memberResult : undefined;
}

/** Checks whether the server plays every role, so that no other party waits for a record. */
export function isServerAlone({ session, hosting }: ServedEnv): boolean {
  return Object.values(session.participants).every((player) => player === hosting.rule.server);
}

/**
 * Returns the host's knowledge of the server's roles beyond the ledger, such as that they have
 * stopped without a record.
 */
export function serverState({ hosting: { rule } }: ServedEnv): ServerState | undefined {
  return rule.decider === "server" ? rule.serverState?.() : undefined;
}

/**
 * Returns the recorded outcome of the server's roles: `"completed"`, the error for its clients, or
 * `undefined` while none is recorded. A server without a role counts as completed.
 */
export function serverEnd(env: ServedEnv): "completed" | ProtocolError | undefined {
  const roles = rolesPlayedBy(env.session.participants, env.hosting.rule.server ?? "");
  const uncompleted = roles.map((role) => endOnServer(env, role)).filter((end) => !end.isCompleted);
  if (uncompleted.length === 0) return "completed";
  const causes = uncompleted
    .flatMap(({ abort }) => abort ?? [])
    .flatMap((abort) => abortCauseOf(abort) ?? []);
  const cause = causes.find(({ reason }) => reason === "OutcomeUnknown") ?? causes[0];
  return cause && serverFailure(cause);
}

/**
 * Builds a client's error for a failed server. `cause` is absent if the ledger has no abort record
 * of the server.
 */
export function serverFailure(cause?: AbortCause): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: cause?.reason ?? "SaveFailed",
    detail: cause?.detail,
    what: "the server did not complete its role",
    todo: "See the server's onError for the cause",
  });
}

/**
 * Checks that no role has a message left, and no single-device role has an action left. A family
 * member whose messages are not needed may have aborted instead.
 */
export function areStepsOver(env: ProgressReader): boolean {
  const { participants } = env.session;
  const view = ledgerViewOf(env);
  return Object.values(env.scripts).every((script) =>
    membersOf(participants, script.role).every((device) => {
      const { hasNoWorkLeft, maySend, abort } = progressOf(
        env,
        script.role,
        device,
        script,
        view,
        "all",
      );
      if (participants[script.role] === device) return hasNoWorkLeft;
      return (
        !maySend ||
        (abort !== undefined && !progressOf(env, script.role, device, script, view).maySend)
      );
    }),
  );
}

/**
 * Checks whether another client's abort came too late to fail the session, so that it ends only
 * that client's own run. All three conditions must hold:
 *
 * - The client cancelled or disconnected, or an action failed or declined while *idle* steps are
 *   ignored. An idle step is a client's `local` step without side effects.
 * - The scripts of the server's roles have completed, or returned before they saw the abort.
 * - No role has work left, apart from idle steps.
 */
export function isLateCancellation(env: RoleEnv, abort: SignedEvent): boolean {
  const { device, hosting, past } = env;
  if ([device.id, hosting.rule.server].includes(abort.author)) return false;
  const reader = withoutIdleSteps(env);
  const { reason = "" } = abortCauseOf(abort) ?? {};
  const mayComeFromIdleStep =
    reader.isIdle !== undefined && ["ActionFailed", "Declined"].includes(reason);
  if (!mayComeFromIdleStep && !["Cancelled", "Disconnected"].includes(reason)) return false;
  // In a nested session, an abort can be late only where idle steps are ignored. Elsewhere the
  // parties follow the rule for peers, so that all reach the same decision.
  if (env.session.origin.kind !== "opened" && reader.isIdle === undefined) return false;
  const hasReturnedBefore = (role: string): boolean => {
    const { isCompleted, confirmation } = endOnServer(env, role);
    return (
      isCompleted || (confirmation !== undefined && !past.isBefore(abort.hash, confirmation.hash))
    );
  };
  return serverRoles(env).every(hasReturnedBefore) && areStepsOver(reader);
}

/**
 * Returns the error to report if a client rejected a message of a session that the server has
 * completed.
 */
export function lateRejection(
  ledger: Ledger,
  id: string,
  hosting: Hosting,
): ProtocolError | undefined {
  if (ledger.state.session(id)?.status === "Completed") return undefined;
  const abort = ledger.events({ session: id }).find(isRejection);
  const cause = abort && abortCauseOf(abort);
  const session = cause && sessionOn(ledger, id);
  if (cause === undefined || session === undefined) return undefined;
  const env = { ledger, session, hosting };
  if (serverRoles(env).length === 0 || serverEnd(env) !== "completed") return undefined;
  return new ProtocolError({
    code: "Aborted",
    reason: "CompletedElsewhere",
    detail: cause.detail,
    what: `${cause.author} rejected a message of session ${id}, which the server has completed, so nothing was undone`,
    todo: "Settle it with that user. To let a rejection undo the session, end the contract with a message from that client",
    where: { protocol: session.protocol },
  });
}

/**
 * Recognises an abort that a rejected message caused. Usually its reason is `Rejected`. A role that
 * rejects one contribution to a quorum keeps waiting, and later fails by a timeout or a peer's
 * abort, so those count too if they blame a device.
 */
function isRejection(event: SignedEvent): boolean {
  const cause = abortCauseOf(event);
  if (cause === undefined) return false;
  const record = readRecord(event);
  const mayLackQuorum = cause.isPassedOn === true || cause.code === "Timeout";
  return (
    cause.reason === "Rejected" ||
    (mayLackQuorum && record.kind === "aborted" && record.blamed.length > 0)
  );
}

/**
 * Checks whether to wait for this party's commitment, the hash of its result that is compared with
 * this device's. There is no wait for an offline client, which compares when it reconnects, nor
 * once the server has compared and completed.
 */
export function awaitsCommitment(env: ServedEnv, party: string): boolean {
  const { rule } = env.hosting;
  if (rule.decider === "server" && rule.isOffline?.(party) === true) return false;
  const hasCompared = serverRoles(env).some(
    (role) => endOnServer(env, role).confirmation !== undefined,
  );
  return !hasCompared || serverEnd(env) !== "completed";
}

function endOnServer({ ledger, session, hosting }: ServedEnv, role: string): RoleEnd {
  return recordsIn(ledger, session.id).endOf(role, hosting.rule.server ?? "");
}
