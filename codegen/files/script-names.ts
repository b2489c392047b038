/** The file and the constant of a role's script. Both have the role's name where that is safe. */

/** `p.d.ts` would be a declaration file; the other two are generated for every protocol. */
const reservedParts: ReadonlySet<string> = new Set(["d", "protocol", "events"]);

/** The file name without its extension, unique also on file systems that ignore case. */
export function scriptFile(protocol: string, role: string, roles: readonly string[]): string {
  const folded = role.toLowerCase();
  const rank = roles.filter((other) => other.toLowerCase() === folded && other > role).length;
  if (rank > 0) return `${protocol}.${role}-${rank + 1}`;
  return reservedParts.has(folded) ? `${protocol}.${role}-role` : `${protocol}.${role}`;
}

/** A CommonJS module can export these names, but not declare them. */
export const commonJsNames: readonly string[] = ["exports", "module", "require"];

/** The local name of a role's script. No role has an underscore. */
export function scriptBinding(role: string, taken: readonly string[] = []): string {
  return commonJsNames.includes(role) || taken.includes(role) ? `${role}_script` : role;
}

/** The file, without its extension, of the protocol for one role alone. No protocol's name has a dot. */
export function roleProtocolFile(protocol: string, role: string, roles: readonly string[]): string {
  return `${scriptFile(protocol, role, roles)}.protocol`;
}

/** The file, without its extension, of the outlines of all roles. No role has a hyphen. */
export function outlinesFile(protocol: string): string {
  return `${protocol}.role-outlines`;
}

/** The file, without its extension, of an instance's values: those that roles share, or from 1 on, one other. */
export function valuesFile(protocol: string, number: number): string {
  return `${protocol}.${number === 0 ? "shared-values" : `value-${number}`}`;
}

/** Whether a generated file is a role's protocol or holds outlines. Version 0.2 wrote neither. */
export function isRoleModule(fileName: string): boolean {
  return /^[^.]+\.(?:[^.]+\.protocol|role-outlines)\.[cm]?[jt]s$/.test(fileName);
}
