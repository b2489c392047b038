/**
 * Warns about unencrypted messages that are not addressed to a client. Its types hide them, but it
 * can read them, because each client gets every event of its session.
 */
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { nothing } from "../../../runtime/schema.ts";
import { isWait } from "../../../runtime/session/host/passed-actions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";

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
  readonly #named = new Set<string>();

  constructor(served: AnyProtocol) {
    this.#served = served;
  }

  /**
   * Warns about the steps that a client with these roles can read. Each step is reported only once.
   */
  warn(version: AnyProtocol, roles: readonly string[], isInRoom: boolean): void {
    const isEarlier = version.digest !== this.#served.digest;
    const keyOf = (path: string): string => `${version.digest} ${path}`;
    const paths = exposedTo(version, roles, isInRoom).filter(
      (path) => !this.#named.has(keyOf(path)),
    );
    if (paths.length === 0) return;
    for (const path of paths) this.#named.add(keyOf(path));
    const name = isEarlier
      ? `${version.name}, version ${version.digest.slice(0, 8)}`
      : version.name;
    const todo = isEarlier
      ? "Clients can still choose this version, so stop serving it once its sessions have ended"
      : "To keep a step private, make it a send or distribute with sealed: true. If it is public, broadcast it to the client too";
    process.emitWarning(
      `${name}: a client that plays ${roles.join(" and ")} can read what others are sent at ${paths.join(", ")}, because each client gets all events of its session. ${todo}.`,
      { code: "AURA_UNSEALED_STEP" },
    );
  }
}

function exposedTo(
  version: AnyProtocol,
  roles: readonly string[],
  isInRoom: boolean,
): readonly string[] {
  const sent = new Set<string>();
  const known = new Set<string>();
  for (const [role, script] of Object.entries(version.scripts)) {
    const hasOtherMembers = isInRoom && version.roles[role] === "many";
    for (const { path, node, isPerMember } of partsOf(script, "", false)) {
      if (hasClearPayload(node)) sent.add(path);
      const getsAll = isWait(node) && !("addressed" in node) && !isPerMember;
      if (roles.includes(role) && (getsAll || !hasOtherMembers)) known.add(path);
    }
  }
  return [...sent].filter((path) => !known.has(path));
}

function partsOf({ steps }: Script, prefix: string, isPerMember: boolean): readonly Part[] {
  return allNodes(steps).flatMap((node) => {
    const path = `${prefix}${node.label}`;
    if (node.instruction === "RunSubProtocol")
      return partsOf(node.script, `${path}.`, isPerMember || node.each !== undefined);
    return isEventWrite(node) || isWait(node) ? { path, node, isPerMember } : [];
  });
}

function hasClearPayload(node: ScriptNode): boolean {
  return (
    isEventWrite(node) &&
    (node.sealedTo ?? node.pins) === undefined &&
    node.event.schema !== nothing
  );
}
