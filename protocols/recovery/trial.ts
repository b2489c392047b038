/**
 * Simulation fixture for recovery. The first device is the owner's: it is reported as lost, but is
 * online and could veto. The others are guardians, and the last is also the new device.
 */
import { accepted } from "../../dsl/index.ts";
import { accountRoster } from "../../runtime/account/authority.ts";
import { makeVotingSecret, votingKeyOf } from "../../runtime/crypto/voting-key.ts";
import { publicSide } from "../../runtime/event/device.ts";
import { MemoryLedger } from "../../runtime/ledger/memory.ts";
import { trialOf } from "../../runtime/simulator/trial.ts";
import { dealTrialKey } from "../trial-dealer.ts";
import { DistributeSubShare } from "../resharing/index.ts";
import { GuardianApproval, recoveryScripts } from "./index.ts";
import { planRecovery } from "./plan.ts";

const cooldown = 10;

export const trial = trialOf({
  scripts: recoveryScripts,
  // The property to check: a guardian deals only after it has approved and the cooldown has passed.
  holds: (_, events) => {
    const epochOf = (name: string, guardian: string): number | undefined =>
      events.find(({ type, author }) => type === name && author === guardian)?.epoch;
    const prematureDealing = events.find(
      ({ type, author, epoch }) =>
        type === DistributeSubShare.name &&
        epoch < (epochOf(GuardianApproval.name, author) ?? Infinity) + cooldown,
    );
    return (
      prematureDealing &&
      `${prematureDealing.author} dealt its share during the cooldown, or without approving`
    );
  },
  begin: ({ devices, roster: { account }, threshold, random }) => {
    const ids = devices.map(({ id }) => id);
    const others = ids.slice(1);
    // The guardians. If there are too few for the threshold, the owner's device is one too.
    const members = others.length < threshold ? ids : others;
    const [sponsor = ""] = members;
    const key = dealTrialKey({ account, members, threshold }, random);
    // Generates a public voting key that covers 4 membership configurations, starting with number
    // `height`.
    const voteFrom = (height: number) => votingKeyOf(makeVotingSecret(random(32), height, 4));
    // In the simulator's own account the new device is an ordinary member, so the recovery gets a
    // separate ledger on which only the first device votes.
    const votes = { votingKey: voteFrom(0) };
    const people = devices.map(publicSide);
    const roster = accountRoster(people.map((one, at) => (at === 0 ? { ...one, ...votes } : one)));
    const ledger = new MemoryLedger(roster);
    const votingKey = voteFrom(1);
    return {
      ...planRecovery(sponsor, {
        ledger,
        remove: ids.slice(0, 1),
        add: { [ids.at(-1) ?? ""]: votingKey },
        shared: key.publicPackage,
        threshold: 1,
        cooldown,
      }),
      inputs: ({ id }) => ({
        account,
        ledger,
        cooldown,
        publicVotingKey: votingKey,
        ...(members.includes(id) ? { key: key.shareOf(id) } : {}),
        approve: () => accepted,
        confirm: () => true,
        save: () => undefined,
      }),
    };
  },
});
