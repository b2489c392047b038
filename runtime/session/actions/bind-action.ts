/** Turns a step's action into a function that builds its context and calls it. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Facts } from "../../interpreter/instruction.ts";
import { withShares } from "../keys/shares.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { actionContext, commonContext } from "./action-context.ts";
import { kindOf } from "./call-kind.ts";
import type { DeviceUse } from "./device-use.ts";
import { memberOf } from "./entropy.ts";
import { watchReads } from "./reads.ts";
import type { Compute } from "./call-kind.ts";

/** Calls an action. Its abort signal is made on first use. */
export type Run = (signal: () => AbortSignal) => unknown;

/**
 * Returns a function that builds the action's context and calls the action with it.
 * @param onRefusal ends the role if its key is stale. A repeated call has its answer already, and so has none
 */
export function bindContext(
  env: RoleEnv,
  step: Compute,
  call: string,
  use: DeviceUse,
  onRefusal?: (error: ProtocolError) => void,
): Run {
  const { action, to, isCommon, isAgreed, facts, turns, label } = step;
  const known = { facts, turns, call, member: memberOf(step) };
  return (signal) =>
    use.observe((onDeviceRead) => {
      if (isCommon === true) return callAuthor(action, commonContext(env, known));
      const run = (keys: Facts): unknown => {
        const extra = to === undefined ? keys : { ...keys, to };
        const context = actionContext(env, { ...known, onDeviceRead }, signal, extra);
        return callAuthor(action, trackDerivedReads(env, step, context));
      };
      // A step with `unblinds` reads private values, but its result must not depend on a share.
      return isAgreed === true ? run({}) : withShares(env, label, run, onRefusal);
    });
}

/** Lets a host that closes wait for the action. */
export function followed(env: RoleEnv, step: Compute, key: string, attempt: number, run: Run): Run {
  const { effects, hosting } = env;
  const kind = kindOf(env, step);
  if (kind === "repeatable") return run;
  return (signal) => {
    if (kind === "action") effects.beginAttempt(key, attempt);
    const read = (): AbortSignal => {
      // On a device, an action that can be interrupted usually waits for a person.
      if (hosting.rule.decider === "peers") effects.endAttempt(key, attempt);
      return signal();
    };
    return effects.follow(run(read));
  };
}

/**
 * Wraps a context so that reading a value that every role computes marks this step as derived. If
 * devices disagree on that value, this step's answer differs between them too.
 */
function trackDerivedReads(env: RoleEnv, { label, isAgreed }: Compute, context: Facts): Facts {
  const { labels, derived } = env.computed;
  if (labels.size === 0 || isAgreed === true || !env.rules.comparesResults) return context;
  return watchReads(context, new Set([...labels, ...derived]), () => derived.add(label));
}
