/** Separates what the guardians can recover from what a kit can, since `status()` counts either. */
import type { HomeStatus } from "../../../../../hosts/device/index.ts";
import type { Life } from "../life.ts";
import { deviceOf } from "../../parts.ts";

/** Returns a member's status, in which only `kits` counts a kit. */
export async function statusByGuardians(life: Life, id: string): Promise<HomeStatus> {
  const home = life.home(id);
  const status = await home.status();
  if (status.kits.length === 0) return status;
  const { packages, recoverySet, rewrap } = deviceOf(home).account;
  const keys = status.keys.map((key) => {
    const held = packages.recoverable(key.keyset);
    return { ...key, recoverable: held !== undefined && recoverySet.isAcknowledgedFor(held) };
  });
  if (status.kits.every((kit) => !kit.recoverable)) return { ...status, keys };
  const entrusted = keys.filter(
    ({ keyset, guardians }) =>
      guardians !== undefined ||
      status.pending.some(({ kind, subject }) => kind === "guardians" && subject === keyset),
  );
  const hasKeys =
    (entrusted.length > 0 || recoverySet.isAcknowledgedByNamed()) &&
    entrusted.every((key) => key.recoverable);
  return { ...status, keys, recoverable: hasKeys && rewrap.escrow.isComplete() };
}
