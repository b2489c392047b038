/** Somebody who has lost devices, the guardians, and the new devices: each on the roster that people put it on. */
import type { Script } from "../../../dsl/projection/script.ts";
import { accepted } from "../../../dsl/index.ts";
import { planRecovery } from "../../../protocols/recovery/plan.ts";
import { recoveringRoster } from "../../../protocols/recovery/account.ts";
import { recoveryScripts } from "../../../protocols/recovery/index.ts";
import type {
  KeyShare,
  RecoveryDevice,
  RecoveryParams,
  RecoveryRequest,
} from "../../../protocols/index.ts";
import { dealTrialKey } from "../../../protocols/trial-dealer.ts";
import { accountRoster } from "../../../runtime/account/authority.ts";
import type { AccountRoster } from "../../../runtime/account/authority.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { makeVotingSecret, votingKeyOf } from "../../../runtime/crypto/voting-key.ts";
import type { VotingSecret } from "../../../runtime/crypto/voting-key.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger, openSession, publicSide } from "../../../runtime/index.ts";
import type { Session } from "../../../runtime/index.ts";
import { announce } from "../../../runtime/session/send/write.ts";
import { deviceNames, found, makeDevice, stageOf } from "../../runtime/stage.ts";
import type { Ending, Stage } from "../../runtime/stage.ts";

interface Cast {
  /** Devices of the account that have a vote. */
  readonly owners: readonly string[];
  readonly guardians: readonly string[];
  /** New devices. */
  readonly seekers: readonly string[];
}

export interface Scene {
  readonly cast: Cast;
  readonly stage: Stage;
  /** Where the owner's devices stand, which nobody has put anywhere else. */
  readonly before: AccountRoster;
  /** The guardians' shares of the key, in their order. */
  readonly shares: readonly KeyShare[];
  /** What the new devices have got, by device id. */
  readonly kept: Record<string, KeyShare>;
  /** What the guardians were asked. */
  readonly asked: RecoveryRequest[];
}

export const cooldown = 48;

/** A voting key for few changes of the account. */
export function votesOf(id: string, from: number): VotingSecret {
  return makeVotingSecret(seededEntropy("votes", id)(32), from, 8);
}

/** @param threshold how many of the guardians it takes */
export function sceneOf(
  threshold: number,
  guardians: number,
  { owners = 1, seekers = 1 } = {},
): Scene {
  const names = deviceNames.slice(0, owners + guardians + seekers);
  const cast = {
    owners: names.slice(0, owners),
    guardians: names.slice(owners, owners + guardians),
    seekers: names.slice(owners + guardians),
  };
  const before = accountRoster([
    ...cast.owners.map((id) => ({
      ...publicSide(makeDevice(id)),
      votingKey: votingKeyOf(votesOf(id, 0)),
    })),
    ...cast.guardians.map((id) => ({
      ...publicSide(makeDevice(id)),
      kind: "guardian" as const,
    })),
  ]);
  const add = cast.seekers.map((id) => publicSide(makeDevice(id)));
  const recovering = recoveringRoster(new MemoryLedger(before), add);
  const stage = stageOf(names.length, "shared", recovering);
  const about = { account: before.account, members: cast.guardians, threshold };
  const key = dealTrialKey(about, seededEntropy("recovery", "key"));
  const shares = cast.guardians.map(key.shareOf);
  return { cast, stage, before, shares, kept: {}, asked: [] };
}

/** What a test has otherwise. */
export interface Changes {
  readonly sponsor?: string;
  readonly params?: Partial<RecoveryParams>;
  readonly participants?: Partial<ReturnType<typeof planRecovery>["participants"]>;
  /** Scripts of those who cheat, under `role of device`. */
  readonly scripts?: Readonly<Record<string, Script>>;
  readonly inputs?: Readonly<Record<string, Partial<RecoveryDevice>>>;
  /** Who takes no part; the owner's devices, where not given. */
  readonly off?: readonly string[];
  /** Cancel parts, by device id. */
  readonly signals?: Readonly<Record<string, AbortSignal>>;
  readonly nonce?: number;
}

export interface Running {
  readonly session: Session;
  readonly params: RecoveryParams;
  /** How each role ended, under `role of device`. */
  readonly endings: Promise<Readonly<Record<string, Ending>>>;
}

/** All that stands on the ledger, in whatever session. */
export function written({ stage }: Scene): readonly SignedEvent[] {
  const ledger = stage.ledger("alice");
  return ledger.sessions().flatMap((session) => ledger.events({ session }));
}

/** Who has dealt shares of a guardian's share. */
export function dealers(scene: Scene): readonly string[] {
  const dealt = written(scene).filter(({ type }) => type === "DistributeSubShare");
  return dealt.map(({ author }) => author).toSorted();
}

/** Plans a recovery of the first owner's device, and starts all roles. */
export function begin(scene: Scene, changes: Changes = {}): Running {
  const { stage, cast, shares, kept, asked } = scene;
  const { guardians, seekers, owners } = cast;
  const { sponsor = found(guardians[0]), scripts = {}, off = owners, nonce = 0 } = changes;
  const ledger = stage.ledger(sponsor);
  const height = ledger.state.constitution.height + 1;
  const votingKeys = Object.fromEntries(
    seekers.map((id) => [id, votingKeyOf(votesOf(id, height))]),
  );
  const planned = planRecovery(sponsor, {
    ledger,
    shared: found(shares[0]).publicPackage,
    cooldown,
    add: votingKeys,
    remove: owners.slice(0, 1),
    threshold: Math.min(2, seekers.length),
  });
  const params = { ...planned.params, ...changes.params };
  const participants = { ...planned.participants, ...changes.participants };
  const session = openSession({
    roster: ledger.state.roster,
    script: recoveryScripts.sponsor,
    params,
    participants,
    nonce: new Uint8Array(16).fill(nonce),
  });
  announce({ session, ledger, device: stage.device(sponsor), time: stage.clock });
  const inputsOf = (id: string): RecoveryDevice => {
    const [key, publicVotingKey] = [shares[guardians.indexOf(id)], votingKeys[id]];
    return {
      account: ledger.account,
      ledger: stage.ledger(id),
      cooldown,
      ...(key === undefined ? {} : { key }),
      ...(publicVotingKey === undefined ? {} : { publicVotingKey }),
      approve: () => accepted,
      confirm: (request) => asked.push(request) > 0,
      save: (share) => void (kept[id] = share),
      ...changes.inputs?.[id],
    };
  };
  const parts = Object.values(recoveryScripts).flatMap((script) =>
    [participants[script.role]]
      .flat()
      .filter((id) => !off.includes(id))
      .map(async (device) => {
        const name = `${script.role} of ${device}`;
        const signal = changes.signals?.[device];
        const part = { session, device, inputs: inputsOf(device), scripts: recoveryScripts };
        const cancelled = signal === undefined ? {} : { signal };
        const played = { ...part, ...cancelled, script: scripts[name] ?? script };
        return [name, await stage.play(played)] as const;
      }),
  );
  return { session, params, endings: Promise.all(parts).then((ends) => Object.fromEntries(ends)) };
}
