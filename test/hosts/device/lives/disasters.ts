/** Lost devices. A disaster meets the account as it is: with its faults, and with members away. */
import assert from "node:assert/strict";
import type { KeyStatus } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { DAY, HOUR } from "../world/world.ts";
import { leave, passTime, summon } from "./absences.ts";
import { attempt, insist, requireCause } from "./calls.ts";
import type { Call } from "./calls.ts";
import { MOST_DEVICES, replacing } from "./changes.ts";
import { outlastFaults } from "./faults.ts";
import type { Life, Operation, Plan, View } from "./life.ts";
import { encryptMark } from "./observer/marks.ts";
import { allOf, holdersOf, votes } from "./prediction.ts";
import { cancelRecovery, checkNumbers, prospectOf, recover } from "./recovery.ts";
import type { Prospect } from "./recovery.ts";

/** Goes by the status of a lost device, or by a survivor's if the lost ones were closed. */
function prospectAfter(life: Life, { all }: View, gone: readonly string[]): Prospect | undefined {
  const witness = life.callers.find((id) => gone.includes(id)) ?? life.pick(life.callers);
  const status = all.get(witness);
  return status && prospectOf(life, witness, status);
}

export function noteRelayLoss(life: Life): void {
  life.model.isRelayWiped = true;
  life.model.documents.forgetRelay();
  life.model.kits.forgetRelay();
  for (const [id, machine] of life.machines) machine.hasLostProof ||= !life.isCurrent(id);
  // A lost device has not read the proof of its own removal.
  for (const machine of life.lostMachines) machine.hasLostProof = true;
}

/** The devices are gone, sometimes with the relay's database, and it can be a year until the owner acts. */
export async function strike(life: Life, gone: readonly string[], wipeRate: number): Promise<void> {
  life.remember();
  life.note(`lose ${gone.join() || "no device"}`);
  for (const id of gone) life.lose(id);
  if (life.chance.happens(0.5)) await leave(life, life.healthy);
  if (life.chance.happens(wipeRate)) {
    life.note(`${life.relayHost} loses its database`);
    life.world.relay.wipe(life.relayHost);
    noteRelayLoss(life);
  }
  const delay = life.pick([0, 0, HOUR, 32 * DAY, 365 * DAY]);
  if (delay > 0) await passTime(life, delay);
}

function strandedBy(keys: readonly KeyStatus[], gone: readonly string[]): readonly KeyStatus[] {
  return keys.filter(
    (key) => key.usable && holdersOf(key).filter((id) => !gone.includes(id)).length < key.threshold,
  );
}

export function reporting(life: Life, on: string, id: string, abandonKeys: boolean): Call<void> {
  const others = life.devices.filter((device) => device !== id);
  const request: Call<void> = {
    on,
    what: `lost ${id} ${JSON.stringify({ abandonKeys })}`,
    run: (home, options) => home.lost(id, { ...options, abandonKeys }),
  };
  if (others.length === 1) return { ...request, mustFail: ["InvalidState"] };
  return {
    ...request,
    isChange: true,
    ifAbsent: ["Timeout", "Aborted"],
    ifRefused: ["Aborted"],
    needs: [others.length === 2 ? allOf(others) : votes(life)],
    // The call also waits for the resharing.
    wants: [allOf(others)],
  };
}

/** A quorum, or two of three, remove the lost devices one by one. */
async function removeLost(
  life: Life,
  on: string,
  gone: readonly string[],
  abandonKeys: boolean,
): Promise<void> {
  for (const id of gone.slice(1))
    for (let tries = 1; life.devices.includes(id); tries += 1) {
      assert(tries <= 3, `${id} is not removed although the owner follows the advice`);
      if (tries > 1) await outlastFaults(life);
      const request = reporting(life, on, id, abandonKeys);
      const outcome = await attempt(life, request, true);
      if ("error" in outcome) requireCause(request, outcome);
    }
  await insist(life, reporting(life, on, gone[0] ?? "", abandonKeys));
}

/** The members that are at hand adopt the roster. The others learn of it when they return. */
async function override(life: Life, on: string, gone: readonly string[]): Promise<void> {
  if (life.hasFault(on)) await outlastFaults(life);
  const roster = changedByHand(life.home(on).account.agent.ledger, {
    remove: life.withUnjoined(gone),
  });
  life.model.overrides += 1;
  life.model.kits.fallBehind();
  for (const id of life.healthy) {
    life.note(`${id}: adopt a roster without ${gone.join()}`);
    await life.world.run(life.home(id).adopt(roster));
    life.machine(id).overrides = life.model.overrides;
  }
  await life.world.pass(40);
}

type Remedy = "lost" | "adopt" | "recover";

/** Some devices survive. The owner reports the loss on one, and goes on as the outcome suggests. */
function loseSome(preferred: Remedy): Plan {
  return (life, view) => {
    const { devices } = life;
    const count = life.varies(0.4) ? life.chance.between(1, Math.max(1, devices.length - 1)) : 1;
    const gone = life.shuffled(devices).slice(0, count);
    const survivors = devices.filter((id) => !gone.includes(id));
    const on = survivors.find((id) => life.isCurrent(id));
    const prospect = prospectAfter(life, view, gone);
    if (on === undefined || (preferred === "recover" && prospect === undefined)) return undefined;
    const canVote = survivors.length >= votes(life).count || (devices.length === 3 && count === 1);
    const isStranding = strandedBy(view.status.keys, gone).length > 0;
    return async () => {
      await strike(life, gone, prospect?.isPromised === false ? 0 : 0.2);
      if (preferred === "recover" && prospect !== undefined)
        return recover(life, { prospect, gone });
      await summon(life, [on]);
      const isEnough = preferred === "lost" && canVote && !(isStranding && prospect !== undefined);
      if (preferred === "lost" && (!canVote || (isStranding && count === 1))) {
        const request = reporting(life, on, gone[0] ?? "", !canVote);
        const mustFail = canVote
          ? (["InvalidState"] as const)
          : (["InvalidState", "Timeout"] as const);
        if (!life.model.isChanging) await attempt(life, { mustFail, ...request }, false);
      }
      if (isEnough) await removeLost(life, on, gone, isStranding || life.model.isChanging);
      else if (preferred === "lost" && prospect !== undefined)
        return recover(life, { prospect, gone });
      else await override(life, on, gone);
      life.model.dropUnreadable();
      return checkNumbers(life, on);
    };
  };
}

function loseAll({ isInTurns = false, wipeRate = 0.25 } = {}): Plan {
  return (life, view) => {
    const gone = life.devices;
    const prospect = prospectAfter(life, view, gone);
    if (prospect === undefined || (isInTurns && prospect.guardians.length < 2)) return undefined;
    if (wipeRate === 1 && !prospect.isPromised) return undefined;
    return async () => {
      const on = life.healthy.find((id) => life.callers.includes(id) && life.chance.happens(0.5));
      const ticket =
        on === undefined
          ? undefined
          : await life.world.run(life.home(on).issueTicket({ lifetime: "5000d" }));
      await strike(life, gone, prospect.isPromised ? wipeRate : 0);
      await recover(life, { prospect, gone, ...(isInTurns && { attendance: "in turns" }) });
      if (ticket !== undefined)
        await assert.rejects(
          life.world.run(life.home(life.pick(life.devices)).checkTicket(ticket)),
          {
            code: "NotAdmitted",
          },
        );
    };
  };
}

/** Keys are replaced while the guardians are away. The account and all its data must return, whoever visits meanwhile. */
const replaceAndLoseAll: Plan = (life, view) => {
  const gone = life.devices;
  const before = prospectAfter(life, view, gone);
  if (before?.isPromised !== true || life.faults.size > 0 || life.model.isChanging)
    return undefined;
  if (before.keys.length === 0) return undefined;
  const on = life.pick(life.callers);
  const replaced = (life.varies(0.4) ? [1, 2] : [1]).map(() => life.pick(before.keys).keyset);
  return async () => {
    await leave(
      life,
      life.guardians.filter((id) => life.open.includes(id)),
    );
    let { isContested } = before;
    const secrets = [...before.secrets];
    for (const keyset of replaced) {
      await insist(life, replacing(life, on, keyset));
      await life.world.run(encryptMark(life, life.home(on)));
      secrets.push(...life.model.ciphertexts.slice(-1));
      await life.world.pass(life.varies(0.3) ? 32 * DAY : 60);
      for (; life.varies(0.5); isContested = true) {
        const visitor = [life.pick(life.guardians)];
        await summon(life, visitor);
        await leave(life, visitor);
      }
    }
    await strike(life, gone, 0);
    // Visitors may have been given the new key without the others.
    if (isContested) await summon(life, life.guardians);
    const sponsor = await sponsorFor(life, before);
    // Without a current key, the sponsor acts on the authority of the named guardians.
    const { members = [], threshold } = life.constitution.guardians ?? {};
    const guardians = [...new Set([sponsor, ...before.guardians, ...members.slice(0, threshold)])];
    await recover(life, {
      prospect: { ...before, guardians, secrets, isContested, replaced },
      gone,
    });
  };
};

/** An open guardian that holds a current key, or else the prospect's sponsor. */
async function sponsorFor(life: Life, { guardians: [first = ""] }: Prospect): Promise<string> {
  const { keys = [] } = life.open.includes(first) ? await life.home(first).status() : {};
  return keys.flatMap(({ guardians }) => guardians?.members ?? [])[0] ?? first;
}

/** `recover([])` adds a device, and removes none. */
const loseNone: Plan = (life, view) => {
  const prospect = prospectAfter(life, view, []);
  if (prospect === undefined || life.devices.length >= MOST_DEVICES) return undefined;
  return () => recover(life, { prospect, gone: [] });
};

/** One device is lost, or all. Nobody but the new device need be open when the cooldown ends. */
const loseAndVisit: Plan = (life, view) => {
  const gone = life.varies(0.4) ? life.devices : [life.pick(life.devices)];
  const prospect = prospectAfter(life, view, gone);
  if (prospect === undefined) return undefined;
  return async () => {
    await strike(life, gone, prospect.isPromised ? 0.15 : 0);
    await recover(life, { prospect, gone, attendance: "by visits" });
  };
};

export const disasters = {
  cancelRecovery,
  lost: { weight: 4, plan: loseSome("lost") },
  adopt: { weight: 1, plan: loseSome("adopt") },
  recoverSome: { weight: 2, plan: loseSome("recover") },
  recoverNone: { weight: 1, plan: loseNone },
  recoverAll: { weight: 2, plan: loseAll() },
  recoverByVisits: { weight: 2, isUndisturbed: true, plan: loseAndVisit },
  recoverAfterReplacing: { weight: 3, isUndisturbed: true, plan: replaceAndLoseAll },
  recoverInTurns: { weight: 1, isUndisturbed: true, plan: loseAll({ isInTurns: true }) },
  // Scripted lives only: the guardians' own copies are all that is left.
  recoverWithoutRelay: { weight: 0, plan: loseAll({ wipeRate: 1 }) },
} satisfies Record<string, Operation>;
