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

/**
 * Returns the parties that the session's streams require, how many seconds a client may be offline
 * (`patience`, the duration of the longest bounded step or block), and whether the server runs the
 * stream on a schedule. Returns `undefined` if the protocol has no stream.
 */
export function streamTerms(protocol: AnyProtocol, opened: ScriptSession): StreamTerms | undefined {
  const scripts = Object.values(protocol.scripts);
  if (!scripts.some(hasStream)) return undefined;
  const parties = rolesRequiredByStreams({ scripts: protocol.scripts, session: opened }).map(
    (role) => opened.participants[role],
  );
  const required = [...new Set(parties.filter((party) => typeof party === "string"))];
  try {
    const durations = scripts.flatMap((script) =>
      stepDurations(script, {
        ...opened,
        params: parsedParams(script, opened.params, joinedParams),
      }),
    );
    // Ignore the streams and the blocks that contain them. A stream counts as a loop of
    // `UNTIL_CANCELLED` (2^32) iterations, so its duration is practically infinite.
    const longest = Math.max(0, ...durations.filter((span) => span < UNTIL_CANCELLED - 1));
    const serverScripts = scripts.filter(({ role }) => opened.participants[role] === SERVER);
    return { required, patience: Math.ceil(longest), isScheduled: isScheduled(serverScripts) };
  } catch {
    // The params make a deadline impossible to compute. The roles will report that.
    return { required, patience: 0 };
  }
}

/**
 * Returns the maximum duration of each step and block, in seconds, including those of called
 * protocols. Each is measured as a script that consists of only that node.
 */
function stepDurations(script: Script, session: ScriptSession): readonly number[] {
  // `sessionDuration` adds an allowance for unknown dates to a script that has `dates`. Only a node
  // with `until` gets it.
  const { dates: _, ...undated } = script;
  // The last argument, 0, leaves out the safety margin that a whole session gets.
  const durationOfNode = (node: ScriptNode): number =>
    sessionDuration(
      {
        scripts: { [script.role]: { ...("until" in node ? script : undated), steps: [node] } },
        session,
      },
      0,
    );
  return scriptFacts(script).nodes.flatMap((node) => [
    durationOfNode(node),
    ...(node.instruction === "RunSubProtocol"
      ? stepDurations(node.script, { ...session, params: undefined })
      : []),
  ]);
}
