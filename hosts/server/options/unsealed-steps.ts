/**
 * Warns the developer about messages that a client can read although the protocol does not send
 * them to it. Each client gets every event of its session, so only sealing (encryption to the
 * receiver) keeps a message between other parties private. The generated types hide such messages,
 * which makes the leak easy to miss.
 */
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { nothing } from "../../../runtime/schema.ts";
import { isWait } from "../../../runtime/session/host/passed-actions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { warn } from "../../../runtime/warning.ts";

/** A role's send or receive of one message. */
interface Part {
  /** The step's label, prefixed with the labels of the enclosing calls. */
  readonly path: string;
  readonly node: ScriptNode;
  /** True if the step is inside a call with `each`. */
  readonly isPerMember: boolean;
}

export class UnsealedSteps {
  readonly #served: AnyProtocol;
  /** The steps that have been warned about, as a version's digest and a step's path. */
  readonly #warnedSteps = new Set<string>();

  constructor(served: AnyProtocol) {
    this.#served = served;
  }

  /**
   * Warns about the steps that a client with these roles can read. Each step is reported only once.
   */
  warn(version: AnyProtocol, roles: readonly string[], isInRoom: boolean): void {
    const isOldVersion = version.digest !== this.#served.digest;
    const keyOf = (path: string): string => `${version.digest} ${path}`;
    const paths = stepsLeakedTo(version, roles, isInRoom).filter(
      (path) => !this.#warnedSteps.has(keyOf(path)),
    );
    if (paths.length === 0) return;
    for (const path of paths) this.#warnedSteps.add(keyOf(path));
    const name = isOldVersion
      ? `${version.name}, version ${version.digest.slice(0, 8)}`
      : version.name;
    const todo = isOldVersion
      ? "Clients can still choose this version, so stop serving it once its sessions have ended"
      : "To keep a step private, make it a send or distribute with sealed: true. If it is public, broadcast it to the client too";
    warn(
      `${name}: a client that plays ${roles.join(" and ")} can read what others are sent at ${paths.join(", ")}, because each client gets all events of its session. ${todo}.`,
      { code: "AURA_UNSEALED_STEP" },
    );
  }
}

/**
 * Returns the paths of the unencrypted messages that a client with these roles neither sends nor
 * receives.
 *
 * In a room (a session of several clients), a family has other members, whose copies of a step are
 * not meant for this client. A family's step is therefore safe only if each member receives all of
 * its messages.
 */
function stepsLeakedTo(
  version: AnyProtocol,
  roles: readonly string[],
  isInRoom: boolean,
): readonly string[] {
  const unencrypted = new Set<string>();
  const intended = new Set<string>();
  for (const [role, script] of Object.entries(version.scripts)) {
    const hasOtherMembers = isInRoom && version.roles[role] === "many";
    for (const { path, node, isPerMember } of messageSteps(script, "", false)) {
      if (hasClearPayload(node)) unencrypted.add(path);
      const receivesEveryCopy = isWait(node) && !("addressed" in node) && !isPerMember;
      if (roles.includes(role) && (receivesEveryCopy || !hasOtherMembers)) intended.add(path);
    }
  }
  return [...unencrypted].filter((path) => !intended.has(path));
}

/** Lists the sends and receives of a script, including those inside its calls. */
function messageSteps({ steps }: Script, prefix: string, isPerMember: boolean): readonly Part[] {
  return allNodes(steps).flatMap((node) => {
    const path = `${prefix}${node.label}`;
    if (node.instruction === "RunSubProtocol")
      return messageSteps(node.script, `${path}.`, isPerMember || node.each !== undefined);
    return isEventWrite(node) || isWait(node) ? { path, node, isPerMember } : [];
  });
}

/**
 * Returns true if the node sends application data unencrypted. Empty messages carry none, and nor
 * do pins, which only list the events that count.
 */
function hasClearPayload(node: ScriptNode): boolean {
  return (
    isEventWrite(node) &&
    (node.sealedTo ?? node.pins) === undefined &&
    node.event.schema !== nothing
  );
}
