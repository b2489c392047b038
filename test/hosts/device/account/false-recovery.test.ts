/** One member opens a recovery that is none, and casts the others as it likes. One ledger, and a virtual clock. */
import { afterEach, expect, it, vi } from "vitest";
import { AccountDevice } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import { aboutKey, memoryMarks, recoveryProtocol } from "../../../../protocols/index.ts";
import { dealTrialKey } from "../../../../protocols/trial-dealer.ts";
import { votingKeyOf } from "../../../../runtime/crypto/voting-key.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  changedByHand,
  publicSide,
} from "../../../../runtime/index.ts";
import type { AccountRoster } from "../../../../runtime/index.ts";
import { keepSecret } from "../../../../runtime/membership/voting-memory.ts";
import { makeDevice, stageOf, votesOfAlice } from "../../../runtime/stage.ts";

const votingKey = votingKeyOf(votesOfAlice);
const card = (id: string) => publicSide(makeDevice(id));
/** Alice and bob have a vote, carol and dave are guardians, and they have taken erin in to recover the account. */
const before = accountRoster([
  ...["alice", "bob"].map((id) => ({ ...card(id), votingKey })),
  ...["carol", "dave"].map((id) => ({ ...card(id), kind: "guardian" as const })),
]);
const roster = changedByHand(new MemoryLedger(before), { add: [card("erin")] });

let close = (): void => undefined;
afterEach(() => close());

interface Attack {
  readonly by: string;
  readonly victim: string;
  readonly seeker: string;
  readonly guardian: readonly string[];
}

/** Who has a vote wherever the victim goes on from. Its holder does not look at it. */
async function movesAfter({ by, victim, seeker, guardian }: Attack) {
  const stage = stageOf(5, "shared", roster);
  const world = { ledger: stage.ledger(by), time: stage.clock };
  await keepSecret(stage.device(seeker).erasable, votesOfAlice);
  const moves: AccountRoster[] = [];
  const recovery = {
    cooldown: "1000s" as const,
    isWanted: () => new Promise<boolean>(() => undefined),
  };
  const account = new AccountDevice({
    ...world,
    device: stage.device(victim),
    marks: memoryMarks(),
    policy: { change: () => false, derive: () => accepted, reshare: () => accepted, recovery },
    onError: () => undefined,
    onRoster: (next) => void moves.push(next),
  });
  const off = new AbortController();
  close = () => (account.close(), off.abort());
  const device = stage.device(by);
  const about = { account: roster.account, keyset: "dkd", members: [by], threshold: 1 };
  const key = dealTrialKey(about, device.random).shareOf(by);
  const add = [{ device: seeker, signingKey: card(seeker).signingKey, votingKey }];
  const remove = [{ device: "bob", last: [] }];
  // The attacker's own checks go by a ledger in which nobody else can veto.
  const ledger = new MemoryLedger(accountRoster([{ ...card("carol"), votingKey }, card("bob")]));
  const yes = { confirm: () => true, approve: () => accepted, save: () => undefined };
  const { session } = new DeviceAgent({ ...world, device, off: off.signal }).start(
    recoveryProtocol,
    {
      participants: { sponsor: by, guardian, seeker: [seeker], owner: [by] },
      params: {
        ...aboutKey(key.publicPackage),
        nextThreshold: 1,
        add,
        remove,
        cooldown: 1,
        vetoes: 1,
      },
      inputs: { ...yes, account: roster.account, ledger, key, cooldown: 1 },
    },
  );
  await vi.waitFor(
    async () => {
      await stage.settle();
      stage.clock.advance(1);
      expect(world.ledger.events({ session: session.id, authors: [victim] })).not.toEqual([]);
      expect(account.agent.playing.length).toBe(0);
    },
    { interval: 1, timeout: 20_000 },
  );
  await stage.settle();
  return moves.map(({ constitution }) => constitution.voters.map(({ id }) => id));
}

it.each<readonly [string, Attack]>([
  [
    "a guardian has no device leave the others out",
    { by: "carol", victim: "alice", seeker: "alice", guardian: ["carol"] },
  ],
  [
    "a guardian gives a new device no key of its own making",
    { by: "carol", victim: "erin", seeker: "erin", guardian: ["carol"] },
  ],
  [
    "a stolen device does not undo what guardians have begun",
    { by: "bob", victim: "dave", seeker: "erin", guardian: ["dave"] },
  ],
  [
    "a guardian does not undo it either",
    { by: "carol", victim: "dave", seeker: "erin", guardian: ["dave"] },
  ],
])("%s", async (_, attack) => {
  expect(await movesAfter(attack)).toEqual([]);
});
