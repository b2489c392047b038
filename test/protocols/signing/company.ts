/** Devices of an account whose group signs: each with its share of the key `sig`, which the constitution names. */
import { NonceVault } from "../../../protocols/index.ts";
import { countersigning } from "../../../protocols/signing/countersign.ts";
import { groupKeyOf } from "../../../protocols/shared-key.ts";
import { signingPackage } from "../../../protocols/signing/signing-package.ts";
import type { KeyShare } from "../../../protocols/index.ts";
import type { CountersigningOptions } from "../../../protocols/signing/countersign.ts";
import { dealTrialKey } from "../../../protocols/trial-dealer.ts";
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { DeviceAgent, inProcessChannel, replicate, virtualClock } from "../../../runtime/index.ts";
import { voteEvent } from "../../../runtime/membership/propose.ts";
import type { AccountRoster, Ledger } from "../../../runtime/index.ts";
import type { Group } from "../../../runtime/session/send/group.ts";
import { payment } from "../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { found, stageOf, votesOfAlice } from "../../runtime/stage.ts";
import { vault } from "./scene.ts";

const fail = (error: unknown): never => {
  throw error;
};

export interface Company {
  readonly names: readonly string[];
  readonly roster: AccountRoster;
  readonly agent: (id: string) => DeviceAgent;
  readonly ledger: (id: string) => Ledger;
  /** The Ed25519 key. */
  readonly groupKey: Uint8Array;
  readonly shareOf: (id: string) => KeyShare;
  readonly clock: ReturnType<typeof virtualClock>;
  /** Lets everyone run, and time pass where all wait, until the promise is settled. */
  readonly until: <T>(promise: Promise<T>) => Promise<T>;
}

/**
 * @param signs how some devices sign, where not honestly
 * @param onMade is told by what each device asks the others
 */
export function companyOf(
  size: number,
  threshold: number,
  signs: Readonly<Record<string, Partial<CountersigningOptions>>> = {},
  onMade: (id: string, group: Group) => unknown = () => undefined,
): Company {
  const { devices, roster, ledger } = stageOf(size, "own");
  const names = devices.map(({ id }) => id);
  const about = { account: roster.account, members: names, threshold };
  const { publicPackage, shareOf } = dealTrialKey(about, seededEntropy("company"));
  const keys = [{ ...groupKeyOf(publicPackage, 0), keyset: "sig" }];
  const next = amendConstitution(roster.constitution, { keys }, () => []);
  const vote = { constitution: plainConstitution(next) };
  const alice = { id: "alice", voting: votesOfAlice };
  ledger("alice").append(voteEvent(ledger("alice"), alice, "AdoptConstitution", vote, 0).bytes);
  for (const [at, one] of names.entries()) {
    for (const other of names.slice(at + 1)) {
      const [near, far] = inProcessChannel();
      replicate(ledger(one), near, other);
      replicate(ledger(other), far, one);
    }
  }
  const clock = virtualClock();
  const agents = new Map(
    devices.map((device) => {
      const how = signs[device.id] ?? {};
      const own = { key: () => shareOf(device.id), nonces: vault(), onError: fail };
      const world = { device, ledger: ledger(device.id), time: clock };
      const group = (agent: DeviceAgent): Group => {
        const made = countersigning({ ...own, ...how })(agent);
        onMade(device.id, made);
        return made;
      };
      return [device.id, new DeviceAgent({ ...world, group })];
    }),
  );
  const until = async <T>(promise: Promise<T>): Promise<T> => {
    let isOver = false;
    const over = (): void => void (isOver = true);
    promise.then(over, over);
    for (let idle = 0; !isOver; idle += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      if (idle % 200 === 199 && !clock.jump()) throw new Error("somebody waits, and for nothing");
    }
    return promise;
  };
  const session = { groupKey: signingPackage(publicPackage).groupKey };
  return {
    ...session,
    names,
    roster,
    agent: (id) => found(agents.get(id)),
    ledger,
    shareOf,
    clock,
    until,
  };
}

export const order = { bill: "the roof", amount: 90 };
export const inputs = { limit: 100 };

/** The first device starts, and the others come; how it ends for each. */
export function pay(company: Company, protocol = payment) {
  const [treasurer = "", ...member] = company.names;
  const { session, result } = company.agent(treasurer).start(protocol, {
    participants: { treasurer, member },
    params: order,
    inputs,
  });
  const joined = member.map(async (id) => {
    const agent = company.agent(id);
    return agent.join(await agent.invitations(payment).next(), { inputs }).result;
  });
  return { session, endings: company.until(Promise.allSettled([result, ...joined])) };
}

export const values = (endings: readonly PromiseSettledResult<unknown>[]) =>
  endings.map((ending): unknown => (ending.status === "fulfilled" ? ending.value : ending.reason));

/** Shows commitments, and then nothing. */
export class SilentVault extends NonceVault {
  override spend(): Promise<never> {
    return new Promise(() => undefined);
  }
}

/** Gives the others the time to be first. */
export const slow = async () => {
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  return { accepted: true } as const;
};
