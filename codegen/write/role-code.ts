/**
 * Finds the author's inline functions that a role runs, in its own script and in those that it
 * calls. The generator uses them to keep one role's code out of another role's bundle.
 */
import type { SourceFile, ts } from "ts-morph";
import { allNodes } from "../../dsl/projection/script.ts";
import { checkChoreography } from "../problem.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { readCalled } from "../read/choreography.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf } from "../read/source.ts";
import type { CalleeScripts, ProjectedRole } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";
import { calleeScriptsIn } from "./instructions.ts";

/** A role's name and projected instructions (`body`), with its choreography. */
export type Role = ProjectedRole<SourceChoreography>;

/** The fields of an instruction that hold a role's actions and checks. */
export const actionFields: ReadonlySet<string> = new Set([
  "payload",
  "decide",
  "action",
  "accept",
  "undo",
  "retry",
  "inputs",
]);

/**
 * Returns the parsed file that holds the choreography. It is found through the abort event, a piece
 * of code that every choreography has.
 */
export function sourceFileOf({ global }: SourceChoreography): SourceFile {
  const source = expressionOf(global.abort)?.getSourceFile();
  if (source === undefined) throw new TypeError("a choreography was not read from TypeScript");
  return source;
}

const calleeRolesCache = new WeakMap<CalleeScripts, readonly Role[]>();

/**
 * Returns the projected roles of the choreography that `caller` calls through `scripts`. For a
 * built-in choreography it returns an empty list, since that code is public and need not be hidden.
 */
export function calleeRoles(caller: SourceChoreography, scripts: CalleeScripts): readonly Role[] {
  if (isBuiltIn(scripts.file)) return [];
  const known = calleeRolesCache.get(scripts);
  if (known !== undefined) return known;
  const file = sourceFileOf(caller).getProject().getSourceFileOrThrow(scripts.file);
  const callee = readCalled(caller, file, scripts.name);
  const roles = callee === undefined ? [] : checkChoreography(callee).locals;
  calleeRolesCache.set(scripts, roles);
  return roles;
}

/** Returns `role`, and the roles that it plays in nested choreographies at any depth. */
export function rolesWithin(role: Role): readonly Role[] {
  const found = new Map([[keyOf(role), role]]);
  for (const { choreography, body } of found.values()) {
    for (const { scripts, role: played } of calleeScriptsIn(body)) {
      const inner = calleeRoles(choreography, scripts).find((each) => each.role === played);
      if (inner !== undefined && !found.has(keyOf(inner))) found.set(keyOf(inner), inner);
    }
  }
  return [...found.values()];
}

function keyOf({ choreography: { file, global }, role }: Role): string {
  return `${file}#${global.name}.${role}`;
}

/** An action or a check that is written inline in a choreography. */
export interface InlineAction {
  readonly node: ts.Node;
  /** The role whose script holds the action. */
  readonly owner: Role;
  /** The instruction's field that holds it. */
  readonly field: string;
  /** False for a function that every device computes. */
  readonly isPrivate: boolean;
}

function inlineActionsRunBy(role: Role): readonly InlineAction[] {
  return rolesWithin(role).flatMap((owner) =>
    allNodes(owner.body).flatMap((instruction) =>
      Object.entries<unknown>({ ...instruction }).flatMap(([field, value]) => {
        const code = actionFields.has(field) && isCode(value) ? expressionOf(value) : undefined;
        const isPrivate = field === "accept" || field === "inputs" || !("given" in instruction);
        return code === undefined ? [] : { node: code.compilerNode, owner, field, isPrivate };
      }),
    ),
  );
}

/** Returns the inline actions that `roles` run and none of `others` does. */
export function actionsOnlyOf(
  roles: readonly Role[],
  others: readonly Role[],
): readonly InlineAction[] {
  const shared = new Set(others.flatMap(inlineActionsRunBy).map(({ node }) => node));
  return roles.flatMap(inlineActionsRunBy).filter(({ node }) => !shared.has(node));
}

/**
 * Returns whether any of `roles` has an inline function, also in a callee, that the other roles'
 * bundles should not contain. A function that every device computes, which the field `given` of its
 * instruction marks, is not private. `accept` and `inputs` count as private even on an instruction
 * that has `given`.
 */
export function hasPrivateCode(roles: readonly Role[]): boolean {
  return roles.flatMap(inlineActionsRunBy).some(({ isPrivate }) => isPrivate);
}
