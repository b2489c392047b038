/**
 * A client's `local` step without `once` or `undo` is *idle*: it has no side effect, so a server neither waits for it nor
 * undoes because of it. A contract does not show a passed `undo`, so a client names those steps when it connects.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { hasOnceStep, nodesWithin } from "../../monitor/local-types.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { ProgressReader } from "./ledger-view.ts";

/**
 * Returns the labels of the steps that are side effects only because an `undo` was passed for them.
 */
export function passedUndosIn(bound: readonly Script[]): string[] {
  return nodesWithin(bound).flatMap((node) =>
    "isPrivatelyOnce" in node ? (node.label ?? []) : [],
  );
}

export function hasClientPassedUndo(env: RoleEnv): boolean {
  return clientsOf(env).some((client) => (passedUndosOf(env, client) ?? []).length > 0);
}

/**
 * Returns a view of the session that ignores its clients' idle steps, unless another party must
 * reach the same decision.
 */
export function withoutIdleSteps(env: RoleEnv): ProgressReader {
  const { ledger, session, scripts, past, choices, hosting } = env;
  const { server = "" } = hosting.rule;
  if (rolesPlayedBy(session.participants, server).length === 0) return env;
  // In a nested session where clients may have side effects, each party decides the outcome from
  // the ledger, by the rule for peers. All must reach the same decision, so no step is ignored.
  if (session.origin.kind !== "opened" && (env.device.id !== server || mayClientsAct(env)))
    return env;
  const isIdle: ProgressReader["isIdle"] = (device, step) =>
    device !== server &&
    step.instruction === "Compute" &&
    step.once !== true &&
    passedUndosOf(env, device)?.includes(step.label) === false;
  return { ledger, session, scripts, past, ...(choices && { choices }), isIdle };
}

/** Checks whether a client may have a side effect in this session. */
function mayClientsAct(env: RoleEnv): boolean {
  return clientsOf(env).some((client) => {
    const roles = rolesPlayedBy(env.session.participants, client);
    const scripts = roles.flatMap((role) => env.scripts[role] ?? []);
    const passed = passedUndosOf(env, client);
    return (
      passed === undefined ||
      hasOnceStep(scripts) ||
      nodesWithin(scripts).some(({ label = "" }) => passed.includes(label))
    );
  });
}

function clientsOf({ session, hosting }: RoleEnv): readonly string[] {
  return Object.values(session.participants)
    .flat()
    .filter((party) => party !== hosting.rule.server);
}

/**
 * Returns the steps for which a client passes an `undo`, or `undefined` if unknown. On a client the
 * list is empty, because the server's end decides for it.
 */
function passedUndosOf(
  { hosting: { rule } }: RoleEnv,
  client: string,
): readonly string[] | undefined {
  return rule.decider === "server" && rule.passedUndos ? rule.passedUndos(client) : [];
}
