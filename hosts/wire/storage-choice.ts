/**
 * Makes `serve` and `connect` refuse to run side effects that a crash would forget, unless the
 * application has chosen memory in so many words.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { nodesWithin } from "../../runtime/monitor/local-types.ts";

/** The application's options that decide what happens to a side effect. */
export interface StorageChoice {
  readonly option: "store" | "folder";
  /** The option's value as it was passed. */
  readonly place: string | false | undefined;
  readonly save?: unknown;
  readonly onOrphan?: unknown;
}

/**
 * Checks that the host has chosen where its side effects are recorded.
 * @param scripts the host's own scripts. A passed `undo` shows only in those with bound actions
 * @throws ProtocolError `InvalidInput` if there is a side effect, and the option is missing
 */
export function requireStorage(scripts: readonly Script[], choice: StorageChoice): void {
  const { option, place, save } = choice;
  if (place !== undefined) return;
  const [effect] = effectsIn(scripts);
  if (effect === undefined && save === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the option ${option} is missing or undefined, so a crash would forget ${effect === undefined ? "a call of save" : `the side effect of '${effect.step}'`}`,
    todo: `Pass ${option}: "sessions", or ${option}: false to keep sessions in memory`,
    where: effect ?? {},
  });
}

/**
 * Like `requireStorage`, and also checks that a host in memory, which cannot keep an orphan, can
 * undo or report each side effect.
 * @param bound the host's own scripts, with their actions bound
 * @throws ProtocolError `InvalidInput` otherwise
 */
export function requireAccountable(bound: readonly Script[], choice: StorageChoice): void {
  const { option, place, onOrphan } = choice;
  requireStorage(bound, choice);
  if (place !== false || typeof onOrphan === "function") return;
  const [effect] = effectsIn(bound, (node) => !("undo" in node));
  if (effect === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `'${effect.step}' has a side effect and no undo, and with ${option}: false nothing keeps its orphan`,
    todo: `Pass onOrphan: (orphan) => …, or give the step an undo, or pass ${option}: "sessions"`,
    where: effect,
  });
}

function effectsIn(
  scripts: readonly Script[],
  isWanted: (node: ScriptNode) => boolean = () => true,
): readonly Readonly<Record<"protocol" | "role" | "step", string>>[] {
  return scripts.flatMap((script) =>
    nodesWithin([script])
      .filter((node) => ("once" in node || "commits" in node) && isWanted(node))
      .map(({ label: step = "" }) => ({ protocol: script.protocol, role: script.role, step })),
  );
}
