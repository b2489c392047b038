/**
 * Finds the devices to report when a step times out. The step's author may not be at fault, because
 * it may itself be waiting for another device.
 */
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Follows the wait-for graph from the `missing` authors, and returns the devices at its ends, which
 * wait for no other peer. Returns `missing` if there are none, as in a cycle.
 */
export function rootBlockers(
  missing: readonly string[],
  { monitor, ledger, session, device }: RoleEnv,
): readonly string[] {
  const heads = ledger.heads(session.id).flatMap((hash) => ledger.get(hash) ?? []);
  const visited = new Set(missing);
  const silent: string[] = [];
  for (const author of visited) {
    const awaited = monitor.awaitedBy(author, heads).filter((other) => other !== device.id);
    if (awaited.length === 0) silent.push(author);
    for (const other of awaited) visited.add(other);
  }
  return silent.length > 0 ? silent : missing;
}
