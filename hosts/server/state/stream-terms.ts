/**
 * Computes which clients a session with a stream (an unbounded loop) needs, and how long they may
 * be offline. Such a session has no final deadline, so without these limits it would outlive its
 * clients for ever.
 */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { ScriptSession } from "../../../runtime/interpreter/instruction.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import { hasStream } from "../../../runtime/monitor/local-types.ts";
import { joinedParams, parsedParams } from "../../../runtime/origin/params.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sessionDuration } from "../../../runtime/session/role/duration.ts";
import { rolesRequiredByStreams } from "../../../runtime/session/role/required-roles.ts";
import { isScheduled } from "../../../runtime/session/role/scheduled.ts";
import { SERVER } from "../../wire/roles.ts";
import type { StreamTerms } from "./manifest.ts";

/** Returns the session's stream terms, or `undefined` if the protocol has no stream. */
export function streamTerms(protocol: AnyProtocol, opened: ScriptSession): StreamTerms | undefined {
  const scripts = Object.values(protocol.scripts);
  if (!scripts.some(hasStream)) return undefined;
  const parties = rolesRequiredByStreams({ scripts: protocol.scripts, session: opened }).map(
    (role) => opened.participants[role],
  );
  const required = [...new Set(parties.filter((party) => typeof party === "string"))];
  try {
    const spans = scripts.flatMap((script) =>
      stepDurations(script, {
        ...opened,
        params: parsedParams(script, opened.params, joinedParams),
      }),
    );
    const longest = Math.max(0, ...spans.filter((span) => span < UNTIL_CANCELLED - 1));
    const served = scripts.filter(({ role }) => opened.participants[role] === SERVER);
    return { required, patience: Math.ceil(longest), isScheduled: isScheduled(served) };
  } catch {
    // The params make a deadline impossible to compute. The roles will report that.
    return { required, patience: 0 };
  }
}

/** Returns the maximum duration of each step and block, in seconds. */
function stepDurations(script: Script, session: ScriptSession): readonly number[] {
  const { dates: _, ...undated } = script;
  const spanOf = (node: ScriptNode): number =>
    sessionDuration(
      {
        scripts: { [script.role]: { ...("until" in node ? script : undated), steps: [node] } },
        session,
      },
      0,
    );
  return scriptFacts(script).nodes.flatMap((node) => [
    spanOf(node),
    ...(node.instruction === "RunSubProtocol"
      ? stepDurations(node.script, { ...session, params: undefined })
      : []),
  ]);
}
