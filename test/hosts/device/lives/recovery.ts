/** A recovery as its owner would arrange it: with as few guardians as it takes. */
import assert from "node:assert/strict";
import type { HomeStatus, KeyStatus } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import { checkReceipt, makeReceipt } from "../../../../runtime/index.ts";
import { keysIn } from "../../../runtime/receipt/keys.ts";
import { DAY, HOUR } from "../world/world.ts";
import { inTurns, leave, summon } from "./absences.ts";
import { attempt, insist, requireCause } from "./calls.ts";
import type { Call } from "./calls.ts";
import { replacing } from "./changes.ts";
import { checkReturned } from "./documents/editing.ts";
import { counting, locking, usingKey } from "./everyday.ts";
import { outlastFaults } from "./faults.ts";
import { checkSecretsOn } from "./invariants.ts";
import type { Life, Operation } from "./life.ts";
import { allOf, holdersOf } from "./prediction.ts";
import { FOLLOW_UPS, attemptsOn, awaitOpening, openBriefly, visitUntilOver } from "./visits.ts";
import { deviceOf } from "../parts.ts";

/** What a recovery must bring back, going by one device's status at the moment of the loss. */
export interface Prospect {
  /** Whether the status said recoverable. If not, the guardians are behind, and the relay has what they lack. */
  readonly isPromised: boolean;
  readonly keys: readonly KeyStatus[];
  /** A threshold for each key, and for the escrow. The first is the sponsor. */
  readonly guardians: readonly string[];
  readonly secrets: readonly { readonly readers: Set<string> }[];
  /** A change that a fault or an absence has interrupted was under way, which may end the first attempt. */
  readonly isContested: boolean;
  readonly sessionEpoch: number;
  /** The keysets replaced since. The guardians may lack the new keys, and must bring back everything else. */
  readonly replaced?: readonly string[];
}

export function prospectOf(life: Life, witness: string, status: HomeStatus): Prospect | undefined {
  const { model } = life;
  const keys = status.keys.filter(({ guardians }) => guardians !== undefined);
  const lag = (id: string): number =>
    Number(status.guardians.find((one) => one.id === id)?.behindSince !== undefined);
  const order = life.shuffled(life.guardians).toSorted((a, b) => lag(a) - lag(b));
  const sharings = [...keys.map(({ guardians }) => guardians), status.escrow];
  const teams = sharings.map((sharing) =>
    order.filter((id) => sharing?.members.includes(id) === true).slice(0, sharing?.threshold),
  );
  const guardians = [...new Set(teams.flat())];
  const isOnRelay =
    status.pending.some(({ kind }) => kind === "recovery-set") &&
    status.pending.every(({ kind }) => kind !== "guardians" && kind !== "rewrap") &&
    sharings.every((sharing, at) => teams[at]?.length === sharing?.threshold) &&
    guardians.every((id) => life.machines.get(id)?.overrides === model.overrides) &&
    !life.hasFault(witness) &&
    !model.isRelayWiped;
  if (!status.recoverable && !isOnRelay) return undefined;
  return {
    isPromised: status.recoverable,
    keys,
    guardians,
    secrets: model.secrets.filter(({ readers }) => readers.has(witness)),
    isContested: model.isChanging || status.pending.some(({ kind }) => kind === "guardians"),
    // A device with a fault may have told nobody of its last revocation.
    sessionEpoch: life.home(life.hasFault(witness) ? (guardians[0] ?? witness) : witness).account
      .agent.ledger.state.sessionEpoch,
  };
}

interface Recovery {
  readonly prospect: Prospect;
  readonly gone: readonly string[];
  readonly attendance?: Attendance;
}

/** The helpers stay online, are online one at a time, or close the application until they are asked again. */
type Attendance = "together" | "in turns" | "by visits";

/** Follows the advice of a guardian that has not followed the removal of a lost device yet. */
async function followLosses(life: Life, sponsor: string): Promise<void> {
  for (const { lost, confirmed } of (await life.home(sponsor).status()).losses)
    if (confirmed)
      await insist(life, { on: sponsor, what: `lost ${lost}`, run: (home) => home.lost(lost) });
}

function recovering(life: Life, id: string, { prospect, gone, attendance }: Recovery): Call<void> {
  const { guardians, isContested } = prospect;
  const survivors = life.devices.filter((device) => !gone.includes(device));
  const lost = survivors.length === 0 && life.chance.happens(0.5) ? undefined : gone;
  let hasJoined = false;
  return {
    on: guardians[0] ?? assert.fail("status() says recoverable without guardians"),
    what: `recover ${JSON.stringify(lost)} on ${id} with ${guardians.join()} ${attendance}`,
    wants: [allOf([...guardians, ...survivors])],
    ifRefused: ["Aborted", "NotAdmitted"],
    mayFail: isContested ? ["Aborted"] : [],
    helpers: survivors,
    isSlow: true,
    isShown: () => hasJoined,
    run: async (home, options) => {
      hasJoined = false;
      const { code, recovered } = await home.recover(lost, options);
      await life.world.join(id, code).catch((error: unknown) => {
        life.model.failedInviters.add(home.id);
        throw error;
      });
      await life.start(id);
      hasJoined = true;
      if (attendance === "by visits") void openBriefly(life, life.open);
      if (attendance === "together") await recovered;
      if (attendance === "in turns") await inTurns(life, guardians, DAY / 2, recovered);
    },
  };
}

/** Waits while the member's status shows a recovery, and fetches the devices that it names. */
export async function awaitRecovery(life: Life, id: string): Promise<void> {
  // A fault can close a device whose vote is needed for 35 days.
  for (let days = 0; days < 40; days += 1) {
    const { recoveries, pending } = await life.home(id).status();
    const work = pending.filter(({ kind }) => FOLLOW_UPS.includes(kind));
    if (work.length === 0 && recoveries.every(({ state }) => state !== "open")) return;
    const awaited = new Set(work.flatMap(({ waitingFor }) => waitingFor));
    await summon(
      life,
      life.devices.filter((device) => awaited.has(device)),
    );
    await life.world.pass(DAY);
  }
}

/** Recovers on a new device. After a failure that the life has drawn, the owner looks at the sponsor's status and tries again. */
export async function recover(life: Life, recovery: Recovery): Promise<void> {
  const { prospect, gone } = recovery;
  const id = life.newMachine("new");
  const { attendance = life.faults.size === 0 && life.varies(0.6) ? "by visits" : "together" } =
    recovery;
  const survivors = life.devices.filter((device) => !gone.includes(device));
  for (const { keyset } of life.constitution.keys)
    life.model.allowThreshold(keyset, "devices", survivors.length + 1);
  life.note(`status() ${prospect.isPromised ? "said recoverable" : "waited for the guardians"}`);
  await summon(life, prospect.guardians);
  if (attendance !== "together") await outlastFaults(life);
  const sessionEpoch = survivingEpoch(life, prospect, survivors);
  for (let tries = 1; !life.devices.includes(id); tries += 1) {
    assert(tries <= 3, "the recovery fails although the owner follows the advice");
    const request = recovering(life, id, { prospect, gone: life.withUnjoined(gone), attendance });
    if (life.open.includes(id)) await life.world.close(id);
    if (life.open.includes(request.on)) await followLosses(life, request.on);
    const isContested = prospect.isContested && tries === 1;
    const earlier = life.open.includes(request.on) ? await attemptsOn(life, request.on, id) : 0;
    const outcome = await attempt(life, request, true);
    if ("value" in outcome) {
      if (attendance !== "by visits") break;
      if (await awaitOpening(life, id, request.on, earlier))
        await visitUntilOver(life, id, {
          helpers: [...prospect.guardians, ...survivors],
          mayForget: tries === 1,
          isContested,
        });
      if (life.devices.includes(id)) break;
      await summon(life, prospect.guardians);
    } else if (!isContested) requireCause(request, outcome);
    await outlastFaults(life);
    await awaitRecovery(life, request.on);
    if (life.devices.includes(id)) await awaitRecovery(life, id);
  }
  await life.world.settle();
  if (hasUsedReplacedKey(life, id)) life.model.kits.fallBehind();
  for (const { readers } of prospect.secrets) readers.add(id);
  life.model.dropUnreadable();
  await checkRecovered(life, id, { ...prospect, sessionEpoch });
  if (attendance === "in turns") life.world.online(...prospect.guardians);
}

/** Whether the guardians have given the new device a key that the account no longer had. */
function hasUsedReplacedKey(life: Life, id: string): boolean {
  const { recoveries, packages } = deviceOf(life.home(id)).account;
  const last = recoveries.chronological().findLast((one) => recoveries.adopted(one));
  const shared = last && packages.find(last.params.packageHash);
  return shared !== undefined && !packages.isOfCurrentKey(shared);
}

/** A revocation that only the lost devices and a wiped relay knew is gone. Their tickets end with their membership. */
export function survivingEpoch(
  life: Life,
  prospect: Prospect,
  survivors: readonly string[],
): number {
  if (!life.model.isRelayWiped) return prospect.sessionEpoch;
  const known = [...prospect.guardians, ...survivors].map(
    (id) => life.machines.get(id)?.home?.account.agent.ledger.state.sessionEpoch ?? 0,
  );
  return Math.min(prospect.sessionEpoch, Math.max(...known));
}

/** Every entrusted key, secret and document is back, and counters and locks continue. */
export async function checkRecovered(life: Life, id: string, prospect: Prospect): Promise<void> {
  const home = life.home(id);
  const { ledger } = home.account.agent;
  assert(life.devices.includes(id), `${id} has no vote`);
  await checkSecretsOn(life, id);
  if (life.hasDocuments) await checkReturned(life, id);
  assert(ledger.state.sessionEpoch > prospect.sessionEpoch, "the session epoch was not bumped");
  await replaceLostKeys(life, id, prospect);
  const { keys, pending } = await home.status();
  // An interrupted change may have chosen other holders since.
  const entrusted = keys.filter((key) => prospect.keys.some(({ keyset }) => keyset === key.keyset));
  for (const { keyset, usable, hasShare } of prospect.isContested ? [] : entrusted)
    assert(
      !usable || hasShare || pending.some(({ subject }) => subject === keyset),
      `${id} has no share of ${keyset}, and waits for none`,
    );
  for (const { keyset } of prospect.keys) {
    const key = keys.find((one) => one.keyset === keyset);
    assert(key?.usable === true, `${keyset} was not recovered`);
    const holder = holdersOf(key).includes(id) ? id : life.pick(holdersOf(key));
    await summon(life, [holder]);
    if (keyset !== "link") await insist(life, usingKey(life, holder, key));
  }
  await checkNumbers(life, id);
  const session = ledger.state
    .sessions()
    .findLast(({ participants }) => participants["counter"] === id);
  const made = makeReceipt(ledger, session?.id ?? "");
  const { unproved } = checkReceipt(JSON.stringify(made), { keys: keysIn(made) });
  assert(
    life.model.overrides > 0 || unproved.length <= 2 * life.model.recoveriesByReplacedKey,
    `a receipt does not prove the recovery: ${JSON.stringify(unproved)}`,
  );
}

/** Follows the advice for a new key that was lost before it reached the guardians. */
async function replaceLostKeys(life: Life, id: string, prospect: Prospect): Promise<void> {
  const { keys, pending, recoverable } = await life.home(id).status();
  const lost = keys.filter(
    ({ keyset, usable }) => !usable && prospect.replaced?.includes(keyset) === true,
  );
  if (lost.length > 0 && hasUsedReplacedKey(life, id)) life.model.recoveriesByReplacedKey += 1;
  for (const { keyset } of lost) {
    assert(
      !recoverable &&
        pending.some(({ kind, subject }) => kind === "lost-key" && subject === keyset),
      `status() does not say that ${keyset} is lost`,
    );
    await insist(life, replacing(life, id, keyset));
  }
}

/** After a disaster, the counter and the lock's tokens are above all earlier ones. */
export async function checkNumbers(life: Life, id: string): Promise<void> {
  await insist(life, counting(life, id, 1));
  if (life.model.lastToken > 0) await attempt(life, locking(life, id), true);
}

/** A guardian starts a recovery by mistake, and withdraws it during the cooldown. Nothing changes. */
export const cancelRecovery: Operation = {
  weight: 1,
  isUndisturbed: true,
  closesOwnSubject: true,
  plan: (life, { status }) => {
    const named = status.recoverable ? (life.constitution.guardians?.members ?? []) : [];
    const sponsors = status.keys
      .flatMap(({ guardians, recoverable }) => (recoverable ? (guardians?.members ?? []) : []))
      .concat(named)
      .filter((id) => life.healthy.includes(id) && life.isCurrent(id));
    if (sponsors.length === 0 || life.model.isChanging) return undefined;
    return async () => {
      const { world, devices } = life;
      const [home, id] = [life.home(life.pick(sponsors)), life.newName("stray")];
      life.note(`${home.id}: recover on ${id}, and cancelRecovery`);
      const { recovered } = await world.recover(home.id, id);
      life.observer.watchStranger(world.home(id));
      const sleepers = life.healthy.filter((one) => one !== home.id && life.varies(0.4));
      await world.pass(life.pick([0, 5]));
      await leave(life, sleepers);
      await world.pass(life.pick([5, HOUR, DAY / 2]));
      await world.run(life.interrupt(home.id));
      await world.run(life.home(home.id).cancelRecovery());
      await world.run(life.interrupt(home.id));
      await assert.rejects(world.run(recovered, 60), (error) => {
        return error instanceof ProtocolError && error.code === "Aborted";
      });
      await world.settle();
      world.crash(id);
      assert.deepEqual(life.devices, devices);
    };
  },
};
