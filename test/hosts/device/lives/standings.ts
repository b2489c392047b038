/** Compares each device's standing with what has happened to it in the life. */
import assert from "node:assert/strict";
import type { Home, HomeStatus } from "../../../../hosts/device/index.ts";
import type { Life, Machine } from "./life.ts";
import { deviceOf } from "../parts.ts";

type Standing = HomeStatus["standing"];

/** The standings that a machine may pass through. Only the later course of the life shows whether it was removed. */
function possibleStandings(life: Life, id: string, machine: Machine): readonly Standing[] {
  const { overrides, wasRestored, hasLostProof } = machine;
  const lacksProof =
    overrides < life.model.overrides || wasRestored === true || hasLostProof === true;
  return [
    id.includes("-guardian") ? "guardian" : "voter",
    ...(id.includes("-new") ? (["awaiting-recovery"] as const) : []),
    ...(machine.backup === undefined ? [] : (["restoring"] as const)),
    ...(lacksProof ? (["left-behind"] as const) : []),
    "removed",
    "closed",
  ];
}

/**
 * Checks the standing whenever the device wakes its listeners. A subscription to the status would do the same, but
 * polls in every epoch of a simulated year.
 */
export function watchStanding(life: Life, home: Home, machine: Machine): void {
  const open = deviceOf(home);
  let last: Standing | undefined;
  open.watch(() => {
    const standing = open.standing().name;
    if (standing === last) return;
    last = standing;
    if (standing === "removed") life.model.sayRemoved.add(home.id);
    if (standing === "left-behind") life.model.wereLeftBehind.add(home.id);
    if (!possibleStandings(life, home.id, machine).includes(standing))
      life.model.wrongStandings.push(`${home.id} was ${standing} without a cause`);
  });
}

/** A member that was online with the others while they removed it knows that. */
export async function checkKnowsRemoval(life: Life, id: string): Promise<void> {
  if (!life.open.includes(id) || life.hasFault(id)) return;
  const { standing } = await life.home(id).status();
  const expected = life.lacksProof(id) ? ["removed", "left-behind", "restoring"] : ["removed"];
  assert(expected.includes(standing), `${id} was removed, but is ${standing}`);
}

/** Runs after every operation, once the members that are online have converged. */
export async function checkStandings(life: Life): Promise<void> {
  const { model, guardians, members } = life;
  assert.deepEqual(model.wrongStandings, []);
  for (const id of model.sayRemoved)
    assert(!life.machines.has(id) || !members.includes(id), `${id} is a member, but said removed`);
  const hasReference = life.callers.some((id) => life.healthy.includes(id));
  for (const [id, { home }] of life.machines) {
    if (home === undefined) continue;
    const isOpen = life.open.includes(id);
    // A machine that has crashed cannot read its disk.
    const { standing, pending, restoring } = isOpen ? await home.status() : home.snapshot();
    const says = (is: Standing, expected: boolean): void =>
      assert.equal(standing === is, expected, `${id} is ${standing}`);
    says("closed", !isOpen);
    if (standing === "closed" || standing === "removed") continue;
    says("restoring", restoring !== undefined);
    says(
      "left-behind",
      restoring === undefined && pending.some(({ kind }) => kind === "membership"),
    );
    if (hasReference && life.healthy.includes(id) && life.isCurrent(id))
      says(guardians.includes(id) ? "guardian" : "voter", true);
  }
}
