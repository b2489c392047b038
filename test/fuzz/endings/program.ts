/** Random protocols with side effects: each function of a role goes through the `User` that is the device's inputs. */
import { checkGlobal } from "../../../dsl/check/check.ts";
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import { FORMAT } from "../../../runtime/format.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { isBlurred } from "../blurred.ts";
import { lacksCheckpoints } from "../checkpoints.ts";
import { randomChoreography } from "../choreography.ts";
import { scriptsOf } from "../play.ts";
import type { Global } from "../steps.ts";
import type { Context, User } from "./user.ts";

export type Program = Protocol<object, Participants, { readonly user: User }, unknown> & {
  /** The session type, for messages. */
  readonly notation: string;
};

/** The roles of a program for two devices. */
export const twoRoles = { p: "one", q: "one" } as const;

/**
 * The program of a seed. Each seed gives one, with at least one `once` action.
 *
 * @param roles by default `p` and `q`, perhaps with `r` and the family `f`
 */
export function randomProgram(seed: number, roles?: Global["roles"]): Program {
  for (let attempt = 0; ; attempt += 1) {
    const global = randomChoreography(seed * 64 + attempt, roles);
    if (checkGlobal(global).length > 0 || isBlurred(global) || lacksCheckpoints(global)) continue;
    const name = `${seed} ${attempt}`;
    const digest = sha256Hex(new TextEncoder().encode(name));
    const plain = Object.entries(scriptsOf(global));
    const scripts = Object.fromEntries(
      plain.map(([role, script]) => [role, withEffects(script, name, digest)]),
    );
    const nodes = Object.values(scripts).flatMap(({ steps }) => allNodes(steps));
    if (!nodes.some((node) => "once" in node)) continue;
    return { name: global.name, digest, roles: global.roles, scripts, notation: global.session };
  }
}

function withEffects(script: Script, name: string, digest: string): Script {
  const changed = (node: ScriptNode): ScriptNode => {
    // By label, so that all roles make the same choice for a step.
    const chance = new Chance(name, "step", node.label ?? "");
    const [within, once, hasAccept] = [
      chance.between(4, 30),
      chance.happens(0.6),
      chance.happens(0.3),
    ];
    const timed = "within" in node ? { ...node, within } : node;
    const through = (action: (context: never) => unknown) => (context: Context) =>
      context.device.user.act(context, node.label ?? "", once, action(context as never));
    const flag = once ? { once: true as const } : {};
    switch (timed.instruction) {
      case "Compute":
        return timed.given === undefined
          ? { ...timed, ...flag, action: through(timed.action) }
          : timed;
      case "WriteToLedger":
        if (timed.pins !== undefined || timed.given !== undefined) return timed;
        return { ...timed, ...flag, payload: through(timed.payload) as never };
      case "AwaitEvent":
      case "AwaitThreshold": {
        const accept = (_: unknown, context: Context) => context.device.user.accept();
        return hasAccept && timed.pins === undefined
          ? { ...timed, accept: accept as never }
          : timed;
      }
      case "RunSubProtocol": {
        const optional = once ? { onAbort: "absent" as const } : {};
        return { ...timed, ...optional, script: withEffects(timed.script, name, digest) };
      }
      default:
        return timed;
    }
  };
  const steps = changedBody(script.steps, (body) => body.map(changed));
  return { ...script, digest, format: FORMAT, steps };
}
