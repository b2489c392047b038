/**
 * Finds the clients' *idle* steps in a session between a server and its clients. "Idle" means free
 * of side effects, not inactive: these are the `local` steps without `once` or `undo`. The server
 * neither waits for them nor undoes its own steps if they fail.
 * A client can also pass an `undo` in its `actions`, which gives a step a side effect that the
 * server's scripts do not show. The client therefore lists those steps when it connects.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { hasOnceStep, nodesWithin } from "../../monitor/local-types.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { ProgressReader } from "./ledger-view.ts";

/**
 * Returns the labels of the steps that the choreography does not declare as `once`, but for which
 * the application passed an `undo`.
 * @param bound a client's scripts, with its `actions` filled in
 */
export function passedUndosIn(bound: readonly Script[]): string[] {
  return nodesWithin(bound).flatMap((node) =>
    "isPrivatelyOnce" in node ? (node.label ?? []) : [],
  );
}

/** Checks whether any client has told the server that it passes an `undo`. */
export function hasClientPassedUndo(env: RoleEnv): boolean {
  return clientsOf(env).some((client) => (passedUndosOf(env, client) ?? []).length > 0);
}

/**
 * Returns the input for deciding whether a session has work left, with an `isIdle` test that makes
 * the decision skip the clients' steps without side effects. No step of a client is idle until that
 * client has listed its `undo`s. Returns `env` unchanged, so that every step counts, if the server
 * plays no role or another party must reach the same decision.
 */
export function withoutIdleSteps(env: RoleEnv): ProgressReader {
  const { ledger, session, scripts, past, choices, hosting } = env;
  const { server = "" } = hosting.rule;
  if (rolesPlayedBy(session.participants, server).length === 0) return env;
  // In a nested session (one that was called, not `opened`) where clients may have side effects,
  // each party decides the outcome from the ledger. All must reach the same decision, and only the
  // server knows which steps are idle, so no step is ignored.
  if (session.origin.kind !== "opened" && (env.device.id !== server || mayClientsHaveEffects(env)))
    return env;
  const isIdle: ProgressReader["isIdle"] = (device, step) =>
    device !== server &&
    step.instruction === "Compute" &&
    step.once !== true &&
    passedUndosOf(env, device)?.includes(step.label) === false;
  return { ledger, session, scripts, past, ...(choices && { choices }), isIdle };
}

/**
 * Checks whether a client may have a side effect in this session: it has a `once` step, passes an
 * `undo`, or has not yet said whether it does.
 */
function mayClientsHaveEffects(env: RoleEnv): boolean {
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
 * Returns the steps for which a client passes an `undo`, or `undefined` if the client has not
 * listed them. Only the server keeps these lists. Any other host returns an empty one, because it
 * follows the outcome of the server's roles.
 */
function passedUndosOf(
  { hosting: { rule } }: RoleEnv,
  client: string,
): readonly string[] | undefined {
  return rule.decider === "server" && rule.passedUndos ? rule.passedUndos(client) : [];
}
