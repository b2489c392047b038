/**
 * Finds the devices that really delay a step, whose author may only be waiting for another device.
 */
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Finds the devices that really delay a step: replaces each missing author that cannot have reached
 * its next write by the devices that it waits for.
 */
export function silentBehind(
  missing: readonly string[],
  { monitor, ledger, session, device }: RoleEnv,
): readonly string[] {
  const heads = ledger.heads(session.id).flatMap((hash) => ledger.get(hash) ?? []);
  const asked = new Set(missing);
  const silent: string[] = [];
  for (const author of asked) {
    const awaited = monitor.awaitedBy(author, heads).filter((other) => other !== device.id);
    if (awaited.length === 0) silent.push(author);
    for (const other of awaited) asked.add(other);
  }
  return silent.length > 0 ? silent : missing;
}
