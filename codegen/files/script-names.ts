/**
 * The names of generated files, and of the constants that hold scripts. They use the role's name
 * wherever that is safe.
 */

/**
 * Role names that cannot be used in a file name as they are. `p.d.ts` would be a declaration file,
 * and the other two are generated for every protocol.
 */
const reservedParts: ReadonlySet<string> = new Set(["d", "protocol", "events"]);

/**
 * Returns the file name of a role's script, without its extension. It is unique even on file
 * systems that ignore case.
 */
export function scriptFile(protocol: string, role: string, roles: readonly string[]): string {
  const folded = role.toLowerCase();
  // Of roles that differ only in case, the last in sort order keeps its name, and the others get
  // `-2`, `-3` and so on.
  const rank = roles.filter((other) => other.toLowerCase() === folded && other > role).length;
  if (rank > 0) return `${protocol}.${role}-${rank + 1}`;
  return reservedParts.has(folded) ? `${protocol}.${role}-role` : `${protocol}.${role}`;
}

/** A CommonJS module can export these names, but not declare them. */
export const commonJsNames: readonly string[] = ["exports", "module", "require"];

/**
 * Returns the identifier for a role's script: the role's name, plus `_script` if CommonJS reserves
 * that name or the module already uses it (`taken`). The suffix cannot collide, because role names
 * have no underscore.
 */
export function scriptBinding(role: string, taken: readonly string[] = []): string {
  return commonJsNames.includes(role) || taken.includes(role) ? `${role}_script` : role;
}

/**
 * Returns the file name, without its extension, of the protocol module that loads only one role's
 * code. It cannot collide, because protocol names have no dot.
 */
export function roleProtocolFile(protocol: string, role: string, roles: readonly string[]): string {
  return `${scriptFile(protocol, role, roles)}.protocol`;
}

/**
 * Returns the file name, without its extension, of the module with every role's outline (its script
 * without its own code). It cannot collide, because role names have no hyphen.
 */
export function outlinesFile(protocol: string): string {
  return `${protocol}.role-outlines`;
}

/**
 * Returns the file name, without its extension, of a module that holds constants copied from a
 * fragment (a function that returns a choreography). Number 0 holds the constants that roles share,
 * and each higher number holds one constant that only a single role's code uses.
 */
export function valuesFile(protocol: string, number: number): string {
  return `${protocol}.${number === 0 ? "shared-values" : `value-${number}`}`;
}

/** Returns whether a generated file is a single role's protocol or the outlines. */
export function isRoleModule(fileName: string): boolean {
  return /^[^.]+\.(?:[^.]+\.protocol|role-outlines)\.[cm]?[jt]s$/.test(fileName);
}
