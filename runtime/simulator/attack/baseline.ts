/** Runs a session without an attack. The attacks are derived from it, and compared with it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { mapNamedNodes, withPayload } from "../edit.ts";
import type { End, Trial } from "../trial.ts";
import { isStreamCut } from "../world/streams.ts";
import type { BaselineFacts } from "./mutation.ts";
import { openWorld, runSession } from "./world.ts";
import type { WorldOptions } from "./world.ts";

/** A message that a device sent. `node` tells apart the steps that share a name, as in two branches. */
interface Sent {
  readonly device: string;
  readonly role: string;
  readonly step: string;
  readonly node: ScriptNode;
}

export interface Baseline {
  readonly ends: readonly End[];
  /** The roles of each device, by device id. */
  readonly rolesOf: ReadonlyMap<string, readonly string[]>;
  /** By the step's name, which includes the labels of its calls. */
  readonly payloads: BaselineFacts["payloads"];
  readonly sent: readonly Sent[];
}

/** @throws ProtocolError `InvalidInput` if the session fails */
export async function runBaseline(trial: Trial, options: WorldOptions): Promise<Baseline> {
  const payloads = new Map<string, unknown>();
  const rolesOf = new Map<string, readonly string[]>();
  const sent: Sent[] = [];
  const world = openWorld(options, (script, { id: device }) => {
    const { role } = script;
    rolesOf.set(device, [...(rolesOf.get(device) ?? []), role]);
    return mapNamedNodes(script, (node, step) => {
      if (!isEventWrite(node)) return node;
      return withPayload(node, (payload) => {
        payloads.set(step, payload);
        sent.push({ device, role, step, node });
        return payload;
      });
    });
  });
  const { ends } = await runSession(world, trial, options);
  const cause = ends.flatMap(({ error }) => error ?? []).find((error) => !isStreamCut(error));
  if (cause === undefined) return { ends, rolesOf, payloads, sent };
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the session fails even without an attack: ${cause.message.replace(/\.$/, "")}`,
    todo: "Write a trial.ts that supplies valid params and inputs",
    cause,
  });
}
