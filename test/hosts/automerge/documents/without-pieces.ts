/** Gives an account a data key that its guardians cannot recover, as `replaceKey` does while they run version 0.5. */
import { onTestFinished, vi } from "vitest";
import { writeRecord } from "../../../../hosts/device/account/secret-records.ts";
import { Escrow } from "../../../../hosts/device/account/secrets/escrow.ts";
import { deviceOf } from "../../device/parts.ts";
import type { World } from "../../device/world/world.ts";

/** @returns a function that lets the guardians get pieces again */
export async function replaceWithoutPieces(world: World, name: string): Promise<() => void> {
  const spy = vi.spyOn(Escrow.prototype, "stepsToSplit").mockReturnValue([]);
  onTestFinished(() => spy.mockRestore());
  const { account } = deviceOf(world.home(name));
  writeRecord(account, "RetiredDataKeys", { ids: account.dataKeys.currentIds() });
  await world.run(world.home(name).replaceKey("dkd"));
  return () => spy.mockRestore();
}
